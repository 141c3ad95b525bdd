"""A removal says what happens on the machines if Pulumi skips the deletions."""

import pytest

from etcd_component.model import Monitor, User, resource_types
from etcd_component.plan.engine.retain_option import warn_if_still_in_effect
from etcd_component.preview.changes import monitor
from etcd_component.preview.removals import describe_leaving
from etcd_component.state import reading
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.steps import REMOTE_COMMAND
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import monitor_plan_of, plan_of, stack_plan_of
from tests.unit.helpers.program.recording import cluster, node, recorded
from tests.unit.helpers.state.exported import export


@pytest.fixture(scope="module")
def recording():
    return recorded(cluster(3, users=(User("bob", ()),)), monitor=Monitor(node("10.10.10.90")))


@pytest.fixture
def having(recording):
    """The record after an update in which the resources with that prefix had these options."""

    def record(prefix, **options):
        state = export(recording)
        for each in state["deployment"]["resources"]:
            if each["urn"].rpartition("::")[2].startswith(prefix):
                each.update(options or {"retainOnDelete": True})
        return from_export(state)

    return record


@pytest.mark.parametrize("prefix", ["etcd", "etcd-3", "etcd-3-"])
def test_a_retained_member_stays_a_voter_and_is_not_lost(having, prefix):
    previous = having(prefix)
    (text,) = describe_leaving(previous, [plan_of(previous, cluster(2))])
    assert "it STAYS IN cluster etcd, and keeps running with its data" in text
    assert "then has 3 voters and needs 2" in text
    assert "run `pulumi up` without retain_on_delete" in text
    assert not plan_of(previous, cluster(2)).leaving


def test_a_member_leaves_with_its_data_if_only_the_uninstall_is_retained(having):
    previous = having("etcd-3-node")
    (text,) = describe_leaving(previous, [plan_of(previous, cluster(2))])
    assert "leaves cluster etcd; its data in /data/etcd is kept" in text
    assert "deleted" not in text


def test_a_retained_cluster_is_not_called_destroyed(having):
    (text,) = describe_leaving(having("etcd"))
    assert "they keep running with their data, and no final snapshot is taken" in text
    assert "destroyed" not in text


def test_a_retained_monitor_is_not_called_lost(having):
    (text,) = monitor.changes(monitor_plan_of(having("monitor"), None, cluster(3)))
    assert "(retain_on_delete): it keeps running" in text


def test_an_uninstall_that_depends_on_another_resource_says_so(having):
    previous = having("", deletedWith="urn:pulumi:test::etcd::cloud:Vm::vm")
    for (text,) in (describe_leaving(previous), monitor.changes(monitor_plan_of(previous, None))):
        assert "if Pulumi deletes vm too, as a destroy does, nothing is uninstalled" in text


def test_a_retained_user_stays_in_effect(having, recording):
    names = {name for _, name in recording.resources if not name.startswith("etcd-3")}
    assert not [
        *warn_if_still_in_effect(in_run(stack_plan_of(having("etcd"), cluster(2)), commands=names))
    ]
    names.remove("etcd-user-bob")
    (warning,) = warn_if_still_in_effect(
        in_run(stack_plan_of(having("etcd"), cluster(2)), commands=names)
    )
    assert str(warning).startswith("cluster etcd: etcd-user-bob is removed from the state only")
    assert not [
        *warn_if_still_in_effect(
            in_run(stack_plan_of(having("monitor"), cluster(2)), commands=names)
        )
    ]


def test_the_option_is_known_without_an_export():
    top = f"urn:pulumi:test::etcd::{resource_types.CLUSTER}"
    instance = f"{top}${resource_types.INSTANCE}"
    options = {"options": {"retainOnDelete": ["etcd"]}}
    answer = {
        f"{top}::etcd": {"type": resource_types.CLUSTER, "outputs": options},
        f"{instance}::etcd-1": {"type": resource_types.INSTANCE},
        f"{instance}${REMOTE_COMMAND}::etcd-1-node": {"type": REMOTE_COMMAND},
    }
    previous, *_ = reading.read("test", lambda _: answer, may_export=False)
    assert previous.instances["etcd-1"].retained
