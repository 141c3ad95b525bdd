"""Members that missed a restore return by a rejoin only."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import Edit
from etcd_component.model import Restore
from etcd_component.plan.restore import fencing
from etcd_component.preview.changes.restore import fence_warnings
from etcd_component.state.last_update import RecordedCommand
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import setting
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import record_of, state_after


@pytest.fixture(scope="module")
def previous():
    """etcd-1 and etcd-2 were lost when the cluster was restored from etcd-3."""
    state = state_after(recorded(cluster(3)))
    command = RecordedCommand(
        "", {"update": "join \\\n --restored 1"}, "joined [etcd-node join done]"
    )
    changed = dict.fromkeys(("etcd-1-lost", "etcd-2-lost", "etcd-3-member"), command)
    return replace(state, commands={**state.commands, **changed})


def declared(*hosts):
    model = cluster(len(hosts))
    instances = (replace(old, **host) for old, host in zip(model.instances, hosts, strict=True))
    return replace(model, instances=tuple(instances))


def returning(previous, model, restored):
    record = replace(record_of(previous), restored=restored)
    return fencing.refuse_return_with_former_data(plan_of(record, model))


def test_a_reverted_edit_is_refused_with_the_lines_that_work(previous):
    (error,) = returning(previous, declared({"rejoin": 1}, {}, {}), 1)
    assert error == Code("return-after-missed-restore", names="etcd-1 and etcd-2", number=1)
    assert error.remedy == (
        "to rejoin with the restored data, set 10.10.10.11: { etcd_seq: 2, etcd_rejoin: 1 } (a copy"
        " of the former data is kept); or put etcd_lost: true back"
    )
    assert not list(returning(previous, declared({"rejoin": 1}, {"lost": True}, {}), 1))
    assert not list(returning(previous, declared({}, {}, {}), 0))


def test_a_member_with_the_restored_data_must_stay(previous):
    (error,) = returning(previous, declared({"rejoin": 1}, {"rejoin": 1}), 1)
    assert "keep etcd-3 in the inventory" in str(error)


def test_the_operator_is_told_which_machines_to_fence(previous):
    def warnings(*hosts):
        model = setting(restore=Restore(2, "etcd-3", survivor="etcd-3"))(declared(*hosts))
        return [*fence_warnings(plan_of(replace(record_of(previous), restored=1), model).restore)]

    (warning,) = warnings({"lost": True}, {}, {})
    assert warning.startswith("YOU MUST FENCE etcd-1 (10.10.10.10):")
    assert not warnings({}, {}, {})


def test_returning_members_are_not_told_to_join_a_cluster_that_is_lost(previous):
    model = declared({}, {}, {"lost": True})
    (error,) = returning(previous, model, 1)
    assert error.remedy.steps == (Edit("etcd_restore", {"from": "etcd-1", "number": 2}),)
    assert "etcd_rejoin" not in str(error)
    plan = plan_of(replace(record_of(previous), restored=1), model)
    assert [each.name for each in plan.fencing.returning] == [
        "etcd-1",
        "etcd-2",
    ]
