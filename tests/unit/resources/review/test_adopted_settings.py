"""Authentication that stays off, a CA without its key, and Pigsty's paths, from edit to preview."""

from datetime import UTC, datetime, timedelta

import pytest

from dev.authority import Authority, unlocked
from etcd_component.model.resource_types import CERTIFICATE
from etcd_component.plan.adoption import adopted_cluster, adopted_settings
from etcd_component.preview.changes.summary import summarize
from etcd_component.remote_agent import mock_run
from tests.unit.helpers.model.models import with_all
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.adopted_states import (
    FORMER,
    KEYLESS,
    RECORD,
    adopted,
    adopting,
    refusal,
)
from tests.unit.helpers.state.exported import record_of, state_after

WITH_KEY = {**KEYLESS, "ca_key": unlocked(FORMER.key)}
BOTH = {"ca_trusted": ("external", 1), "ca_signing": "external"}
NOW = datetime.now(UTC)


def test_a_new_host_joins_although_it_inherits_etcd_repair():
    model = with_all(cluster(3, **WITH_KEY), repair=1)
    join = recorded(model, before=adopted(**WITH_KEY)).command("etcd-3-member").inputs
    first, later = (mock_run.read(join[script]).options for script in ("create", "update"))
    assert (first.repair, first.founders, first.new, later.new) == (1, "", True, False)


def preview(previous, **settings):
    return summarize(
        stack_plan_of(
            previous,
            adopted_cluster.from_record(record_of(previous), cluster(2, **settings)),
            now=NOW.timestamp(),
        )
    ).text


def warnings(previous, days=0, **settings):
    model = adopted_cluster.from_record(record_of(previous), cluster(2, **settings))
    plan = plan_of(previous, model, (NOW + timedelta(days=days)).timestamp())
    checks = adopted_settings.warn_if_auth_is_off, adopted_settings.warn_of_expiring_certificates
    return " ".join(str(each) for check in checks for each in check(plan))


def test_without_the_key_members_get_no_certificate_and_ca_1_issues_the_others():
    recording = adopting(**KEYLESS)
    tls = recording.command("etcd-1-tls")
    assert "--keep-certificate" in tls.script
    assert "--- server." not in str(tls.inputs["stdin"])
    issued = {
        name: each for (kind, name), each in recording.resources.items() if kind == CERTIFICATE
    }
    assert not issued.keys() & {*RECORD.members}
    assert {each.inputs["caCertPem"] for each in issued.values()} == {"certPem of etcd-ca\n"}


@pytest.mark.parametrize(
    ("size", "desired", "problem"),
    [
        (2, KEYLESS, ""),
        (2, KEYLESS | BOTH, ""),
        (2, KEYLESS | {"ca_signing": 1}, ""),
        (3, KEYLESS | {"ca_signing": 1}, ""),
        (3, WITH_KEY | BOTH, ""),
        (3, KEYLESS, "no certificate can be issued for etcd-3"),
        # The members' certificates, and those of declared clients, would be rejected.
        (2, {}, "only CA 1 would be trusted"),
        (2, WITH_KEY, "only CA external would be trusted"),
        (2, {"ca_cert": Authority().pem}, "not exchanged for another in place"),
    ],
)
def test_edits_of_a_cluster_with_kept_certificates(size, desired, problem):
    found = refusal(adopted(**KEYLESS), size, **desired)
    assert problem in found
    assert bool(found) == bool(problem), found


def test_the_key_cannot_go_once_it_has_issued_the_certificates_of_members():
    assert "etcd_ca_key is required" in refusal(adopted(**WITH_KEY), **KEYLESS)


def test_a_preview_says_who_is_cut_off_when_kept_certificates_are_replaced():
    text = preview(adopted(**KEYLESS), **KEYLESS, ca_signing=1)
    assert "issued by CA 1, which CUTS OFF every client that does not trust it" in text
    assert "certificates" not in preview(adopted(**KEYLESS), **KEYLESS).partition("No changes")[0]


@pytest.mark.parametrize(
    ("days", "settings", "text"),
    [
        (34, {}, ""),
        (36, {}, "first expires"),
        (401, {}, "first expired"),
        (36, {"ca_signing": 1}, ""),
    ],
)
def test_kept_certificates_cause_a_warning_in_their_last_year(days, settings, text):
    found = warnings(adopted(**KEYLESS), days, **KEYLESS, auth=True, **settings)
    assert text in found
    assert bool(found) == bool(text)


def test_authentication_stays_off_with_a_warning_until_it_is_turned_on_for_good():
    off, on = adopted(**WITH_KEY), adopted(**WITH_KEY, auth=True)
    assert "--auth-off" in adopting(**WITH_KEY).command("etcd-access").script
    assert "--auth-off" not in adopting(**WITH_KEY, auth=True).command("etcd-access").script
    assert "authentication is off" in warnings(off, **WITH_KEY)
    assert refusal(off, **WITH_KEY, auth=False) == ""
    assert "CUTS OFF every client" in preview(off, **WITH_KEY, auth=True)
    assert warnings(on, **WITH_KEY) == ""
    assert "authentication" not in preview(on, **WITH_KEY)
    assert "etcd_auth is false" in refusal(on, **WITH_KEY, auth=False)


def test_a_cluster_that_was_not_adopted_cannot_turn_authentication_off():
    assert "etcd_auth is false" in refusal(state_after(recorded(cluster(2))), auth=False)


def test_pigstys_paths_are_provided_when_no_former_member_reads_them():
    assert "etcd-1-pigsty-paths" not in recorded(cluster(2)).commands
    step = recorded(cluster(2, pigsty_paths=True)).command("etcd-1-pigsty-paths")
    assert {"etcd-1-rollout", "etcd-2-rollout", "etcd-access"} <= step.depends_on
    assert "stdin" not in step.inputs
    assert "etcd_pigsty_paths" in preview(state_after(recorded(cluster(2))), pigsty_paths=True)
