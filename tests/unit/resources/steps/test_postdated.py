"""Certificates from a clock that was ahead are reissued once, by the next update."""

import time
from dataclasses import replace

import pytest

from dev.authority import Authority
from etcd_component.model import Client, Monitor, Permission
from etcd_component.model.resource_types import CA_CERTIFICATE, CERTIFICATE
from etcd_component.plan.pki.wrong_clock import refuse_if_valid_on_nodes
from etcd_component.preview.changes.summary import summarize
from tests.support.certificates.expiry import redated
from tests.unit.helpers.pki.external_cas import after, refusal
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, node, record, recorded
from tests.unit.helpers.state.exported import state_after

OWN = Authority()
VALID, POSTDATED = (redated(OWN.pem, OWN.key, age=age, days=400) for age in (1, -2))
MODEL = cluster(1, clients=(Client("app", "generic", Permission("read", "key", "/a")),))
MONITOR = Monitor(node("10.10.10.20"), listen_address="10.10.10.20")


def with_pem(previous, kind, name, pem, *, has_signed=False):
    outputs = {key: dict(value) for key, value in previous.outputs.items()}
    outputs[kind, name]["certPem"] = pem
    for (each, _), value in outputs.items():
        if has_signed and each == CERTIFICATE:
            value["caCertPem"] = pem
    return replace(previous, outputs=outputs)


def validities(recording):
    """Another validity replaces a certificate, unless it is ignored."""
    return {
        key: resource.inputs["validityPeriodHours"]
        for key, resource in recording.resources.items()
        if "validityPeriodHours" in resource.inputs
    }


def summary(previous, model):
    return summarize(stack_plan_of(previous, model)).text


@pytest.mark.parametrize(
    "key",
    [
        *((CA_CERTIFICATE, name) for name in ("etcd-ca", "monitor-ca")),
        *((CERTIFICATE, name) for name in ("etcd-1", "etcd:app", "monitor")),
    ],
    ids=lambda key: key[1],
)
def test_only_the_postdated_certificate_is_replaced_and_only_once(key):
    def update(former, pem):
        previous = with_pem(state_after(former), *key, pem)
        return record(MODEL, monitor=MONITOR, before=previous, now=time.time())

    former = recorded(MODEL, monitor=MONITOR)
    for _ in range(2):
        reissued = update(former, POSTDATED)
        before, now = validities(former), validities(reissued)
        assert [each for each in now if now[each] != before[each]] == [key]
        assert not reissued.resources[key].ignore_changes
        assert validities(update(reissued, VALID)) == now
        former = reissued


def test_preview_names_the_reason_and_afterwards_nothing():
    previous = with_pem(after(), CERTIFICATE, "etcd-2", POSTDATED)
    assert summary(previous, cluster(3)) == (
        "Cluster etcd: the certificates of etcd-2 are reissued, because they are not valid yet by"
        " this machine's clock (no restart)."
    )
    reissued = state_after(record(cluster(3), before=previous))
    assert summary(reissued, cluster(3)).startswith("No changes")


def test_a_postdated_ca_in_use_is_renewed_like_an_expired_one_despite_the_safeguard():
    model = cluster(3, safeguard=True)
    previous = after(safeguard=True)
    previous = with_pem(previous, CA_CERTIFICATE, "etcd-ca", POSTDATED, has_signed=True)
    assert refusal(previous, safeguard=True) == ""
    assert not record(model, before=previous).resources[CA_CERTIFICATE, "etcd-ca"].protect
    for part in ("its CA is not valid yet", "CA 1 is renewed", "restart at the same time"):
        assert part in summary(previous, model)


def test_a_postdated_ca_signs_only_after_members_have_restarted_with_its_renewal():
    trusted = {"ca_trusted": (1, 2), "ca_signing": 1}
    signing = trusted | {"ca_signing": 2}
    previous = with_pem(after(**trusted), CA_CERTIFICATE, "etcd-ca-2", POSTDATED)
    assert "CA 2 cannot sign yet" in refusal(previous, **signing)
    assert refusal(previous, **trusted) == ""
    for part in ("CA 2 is renewed", "restart one after another"):
        assert part in summary(previous, cluster(3, **trusted))
    assert refusal(with_pem(previous, CA_CERTIFICATE, "etcd-ca-2", VALID), **signing) == ""


@pytest.mark.parametrize(("days_ahead", "is_refused"), [(None, False), (0, False), (3, True)])
def test_a_ca_that_is_valid_on_the_nodes_is_not_cured(days_ahead, is_refused):
    former = state_after(recorded(MODEL))
    previous = with_pem(former, CA_CERTIFICATE, "etcd-ca", POSTDATED, has_signed=True)
    clocks = {} if days_ahead is None else {"etcd-1": time.time() + days_ahead * 86400}
    plan = having_seen(stack_plan_of(previous, MODEL), clocks=clocks)
    assert bool([*refuse_if_valid_on_nodes(plan)]) is is_refused
