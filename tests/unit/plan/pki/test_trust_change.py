"""The plan names the voters whose change may fail handshakes, also after an interruption."""

from dataclasses import replace

import pytest

from dev.authority import Authority
from etcd_component.model import Restore
from etcd_component.plan.pki import trust_change
from etcd_component.state.last_update import parse
from tests.unit.helpers.pki.external_cas import EXPIRED, OTHER
from tests.unit.helpers.plan.demotions import PG
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.half_done import exported, interrupted

ALL = ("etcd-1", "etcd-2", "etcd-3")
BOTH, SIGNED = ({"ca_trusted": (1, 2), "ca_signing": number} for number in (1, 2))
REMOVED = {"ca_trusted": (2,)}
NARROW = {"options": {"tls-min-version": "TLS1.3"}}


def change(state, settings):
    found = plan_of(state, cluster(3, **settings)).trust_change
    return found.at_install, found.at_restart


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ({}, {"log_level": "debug"}),
        ({}, {"cert_generation": 2}),
        ({}, BOTH),
        (NARROW, {}),
        (NARROW, {**NARROW, "log_level": "debug"}),
        (SIGNED, {**REMOVED, "restore": Restore(1, file="/old.db")}),
        (EXPIRED, {**OTHER, **NARROW}),
    ],
)
def test_an_ordinary_edit_or_a_recovery_is_not_watched(before, after):
    assert change(parse(exported(cluster(3, **before))), after) == ((), ())


@pytest.mark.parametrize(
    ("before", "after", "step"),
    [
        (SIGNED, REMOVED, "rollout"),
        ({}, NARROW, "rollout"),
        ({}, {"revoked": ("1f",)}, "tls"),
    ],
)
def test_a_stopped_change_is_watched_again_but_its_revert_is_not(before, after, step):
    old = exported(cluster(3, **before))
    stopped = dict(interrupted(old, exported(cluster(3, **after), old)))[f"after etcd-2-{step}"]
    for state, pending in ((parse(old), ALL), (stopped, ALL[2:])):
        assert change(state, after) == ((pending, ()) if step == "tls" else ((), pending))
    assert change(stopped, before) == ((), ())


@pytest.mark.parametrize(
    ("settings", "issuers", "names", "pending"),
    [
        (BOTH, (1, 1, 1), (), ()),
        (BOTH, (1, 1, 1), ("former.example",), ALL),
        (SIGNED, (1, 1, 1), (), ALL),
        (SIGNED, (2, 1, 2), (), ("etcd-2",)),
        (BOTH, (2, 2, 1), (), ()),
    ],
)
def test_installed_certificates_show_who_changes_signer_or_names(settings, issuers, names, pending):
    cas = {number: Authority(name=f"CA {number}") for number in (1, 2)}
    plan = plan_of(parse(exported(cluster(3, **BOTH))), cluster(3, **settings))
    plan.pki.trust.pems.update({number: ca.pem for number, ca in cas.items()})
    for each, issuer in zip(plan.cluster.instances, issuers, strict=True):
        pem, _ = cas[issuer].issue_member(replace(each, cert_names=names))
        plan.previous.instance(each.name).pki["server.crt"] = pem
    assert trust_change.build_plan(plan).at_install == pending


@pytest.mark.parametrize(
    ("kind", "holder", "pending"),
    [("patroni", "pg", ALL), ("patroni", "app", ()), ("generic", "app", ALL)],
)
def test_the_revocation_of_another_program_leaves_patroni_alone(kind, holder, pending):
    model = cluster(3, clients=(replace(PG, kind=kind), replace(PG, name="app", kind="generic")))
    plan = plan_of(parse(exported(model)), model)
    revocations = replace(plan.pki.revocations, labels=(f"{holder}:1",))
    plan = replace(plan, pki=replace(plan.pki, revocations=revocations))
    assert trust_change.build_plan(plan).at_install == pending
