"""After `destroy --continue-on-error`, every command names the erased members and the recovery."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import DESTROY, UP, Command, steps
from etcd_component.cli.commands import destroy, inspect
from etcd_component.model import resource_types
from etcd_component.model.errors import InvalidInventory
from etcd_component.model.resource_names import root_password
from etcd_component.observe.existing_etcd import adoption
from etcd_component.plan.checks import CheckStage
from etcd_component.plan.destroy import erased_members
from etcd_component.shared.adoption.found import OURS, Access, Installed
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired, stored_scopes
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.results import Observation
from tests.unit.cli.inspections import on
from tests.unit.helpers.codes import Code
from tests.unit.helpers.etcd.running import declared, found
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import export

STEPS = ("", "-guard", "-removal-check", "-node", "-agent", "-login", "-origin")
SNAPSHOT = "final snapshot with the highest revision from /var/backups/etcd/final"


def failed_at(model, *seqs, also=()):
    """The state after the guards of these members have failed."""
    kept = {"etcd-owner", *also, *(f"etcd-{seq}{step}" for seq in seqs for step in STEPS)}

    def is_deleted(each):
        is_needed = each.name in kept and not each.type.startswith("tls:")
        return not (is_needed or each.type == resource_types.CLUSTER)

    state = export(recorded(model), without=is_deleted, revealed=True)
    for each in state["deployment"]["resources"]:
        if each["type"] != resource_types.CLUSTER:
            each["urn"] = each["urn"].replace("::etcd::", f"::etcd::{resource_types.CLUSTER}$", 1)
    return state


def status(state):
    (wanted,) = desired.read(state["deployment"], "prod")
    (finding,) = analyze(Observation(wanted, {}, ClusterStatus(), {}, 0)).findings
    return finding


@pytest.mark.parametrize(
    ("model", "left", "loss", "way"),
    [
        (cluster(3), [3], "erased 2 of 3 members (10.10.10.10 and 10.10.10.11), after", SNAPSHOT),
        (cluster(3), [2, 3], "erased 1 of 3 members", SNAPSHOT),
        (cluster(5), [1, 4], "erased 3 of 5 members", SNAPSHOT),
        (cluster(3, final_snapshot=False), [3], "without a final snapshot", "final.db; only then"),
        (cluster(3, rm_data=False), [3], "and kept the data", "move any data directories away"),
    ],
)
def test_update_status_and_destroy_say_the_same(model, left, loss, way, monkeypatch, capsys):
    state = failed_at(model, *left)
    (error,) = refused(from_export(state), model, stage=CheckStage.PRECONDITION)
    assert error == Code("destroy-erased-members")
    monkeypatch.setattr(destroy.backend, "export_state", lambda *_, **__: state)
    monkeypatch.setattr(stored_scopes, "read_from", lambda *_: None)
    monkeypatch.setattr(destroy, "recover", lambda _: None)
    with pytest.raises(destroy.ReportedError, match="No changes were made"):
        destroy.run("prod", skip_unreachable=False, everything=False, skip_preview=True)
    asked = "".join(capsys.readouterr())
    destroy.removal("prod")
    for text in (str(error), status(state).message, asked, capsys.readouterr().out):
        assert loss in text
        assert way in text
    assert "to finish it" not in status(state).message
    assert status(state).steps == steps(error.remedy)
    assert [each for each in steps(error.remedy) if isinstance(each, Command)] == [DESTROY, UP]


@pytest.mark.parametrize(("settings", "way"), [({}, SNAPSHOT), ({"rm_data": False}, "to keep the")])
def test_a_plain_destroy_that_has_cost_the_quorum_has_a_data_recovery_too(settings, way):
    finding = status(
        failed_at(cluster(3, **settings), 3, also=[root_password("etcd", 1), "etcd-certified"])
    )
    assert finding.steps == (DESTROY,)
    assert way in finding.alternative


def test_a_whole_cluster_without_credentials_is_to_be_adopted():
    finding = status(failed_at(cluster(3), 1, 2, 3))
    assert "adopt the cluster with a new stack" in finding.message
    assert UP.line not in finding.message


def test_the_other_clusters_of_a_stack_are_not_destroyed_on_the_way():
    record = from_export(failed_at(cluster(3), 3)).cluster("etcd")
    text = erased_members.warning(record, shares_stack=True)
    assert DESTROY.line not in text
    assert "declare the cluster again" in text


def survivor(seq, **fields):
    own = {"origin": OURS, "installed": Installed("etcd", f"etcd-{seq}", "x"), "access": Access()}
    return on(f"10.0.0.{seq}", found(seq, **own | fields))


def erased(seq, **fields):
    own = {"clusters": (), "final_snapshots": (f"etcd-{seq}-20261221T074109Z-r7.db",)}
    return replace(on(f"10.0.0.{seq}"), **own | fields)


def test_inspect_and_an_adoption_do_not_advise_to_start_erased_members(monkeypatch):
    answers = [erased(1), erased(2), survivor(3, unhealthy="no leader")]
    inventory, findings = inspect.report(answers, {})
    assert (inventory, findings.count("\n")) == ("", 1)
    monkeypatch.setattr(adoption, "inspect", lambda *_: answers)
    with pytest.raises(InvalidInventory) as refused:
        adoption.inspect_cluster(plan_of(ClusterRecord("etcd"), declared()), {})
    for text in (findings, str(refused.value)):
        assert "has erased 2 of 3 members (etcd-1 and etcd-2)" in text
        assert "etcd-2-20261221T074109Z-r7.db" in text
        assert SNAPSHOT in text


@pytest.mark.parametrize(
    ("first", "access", "advice"),
    [
        (erased(1), Access(True), SNAPSHOT),
        (erased(1), Access(True, has_backup_login=True), "run `etcdctl member remove a1`, and"),
        (erased(1, final_snapshots=()), Access(True), "member/snap/db from etcd-3"),
        (erased(1, clusters=("etcd",)), Access(True), "start it"),
    ],
)
def test_the_advice_of_inspect_depends_on_what_is_left(first, access, advice):
    answers = [first, survivor(2, access=access), survivor(3, access=access)]
    assert advice in inspect.report(answers, {})[1]


def test_inspect_names_the_final_snapshot_if_no_member_is_left():
    assert "restore its final snapshot" in inspect.report([erased(1)], {})[1]
