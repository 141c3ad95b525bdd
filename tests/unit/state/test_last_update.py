"""The state after the last update, parsed from Pulumi's export."""

import dataclasses

from etcd_component.model import Cluster
from etcd_component.state import last_update
from tests.unit.exported import export, state_after
from tests.unit.recording import cluster, recorded


def test_instances_are_read_from_the_state() -> None:
    previous = state_after(recorded(cluster(3)))
    assert previous.available
    assert previous.protected == set()
    assert sorted(previous.instances) == ["etcd-1", "etcd-2", "etcd-3"]
    assert previous.instances["etcd-2"] == last_update.RecordedInstance(
        name="etcd-2",
        cluster="etcd",
        address="10.10.10.11",
        data_dir="/data/etcd",
        joined=True,
        bootstrapping=False,
        contacted=True,
        removes_data=True,
        lost=False,
        final_snapshot=True,
        protected=False,
    )


def test_an_instance_whose_update_was_interrupted_has_not_joined() -> None:
    assert not state_after(recorded(cluster(3)), without="-3-member").instances["etcd-3"].joined
    cut_off = state_after(
        recorded(cluster(3)), without=lambda resource: resource.name.endswith(("-member", "-node"))
    )
    assert not cut_off.instances["etcd-3"].contacted
    assert not cut_off.instances["etcd-3"].removes_data


def test_whether_data_is_deleted_follows_from_the_command_in_the_state() -> None:
    assert not state_after(recorded(cluster(1, rm_data=False))).instances["etcd-1"].removes_data


def test_lost_and_protected_instances_are_marked() -> None:
    model = cluster(2, safeguard=True)
    first, second = model.instances
    lost = dataclasses.replace(second, lost=True)
    model = dataclasses.replace(model, instances=(first, lost))
    previous = state_after(recorded(model))
    assert previous.protected == {"etcd"}
    assert previous.instances["etcd-1"].protected
    assert not previous.instances["etcd-2"].protected
    assert previous.instances["etcd-2"].lost
    assert not previous.instances["etcd-1"].lost


def test_instances_belong_to_their_parent_and_not_to_a_name_prefix() -> None:
    previous = state_after(recorded(cluster(2, "etcd"), cluster(1, "etcd-2x")))
    assert [instance.name for instance in previous.of_cluster("etcd")] == ["etcd-1", "etcd-2"]
    assert [instance.name for instance in previous.of_cluster("etcd-2x")] == ["etcd-2x-1"]
    assert {instance.cluster for instance in previous.instances.values()} == {"etcd", "etcd-2x"}


def test_instances_are_ordered_by_number() -> None:
    model = cluster(2)
    tenth = dataclasses.replace(model.instances[0], seq=10)
    model = dataclasses.replace(model, instances=(tenth, model.instances[1]))
    previous = state_after(recorded(model))
    assert [instance.name for instance in previous.of_cluster("etcd")] == ["etcd-2", "etcd-10"]


def test_a_command_is_read_without_its_secrets() -> None:
    stdout = 'etcd-1: runs\nin three\n  lines {with} "signs"\n'
    previous = last_update.parse(export(recorded(cluster(1)), stdout={"etcd-1-member": stdout}))
    member = previous.commands.get("etcd-1-member")
    assert member is not None
    assert member.stdout == stdout
    assert "etcd-node join" in member.text("create")
    assert not {"connection", "stdin"} & set(member.inputs)
    assert member.text("stdin") == ""
    assert previous.commands.get("etcd-9-member") is None


def test_resources_pending_deletion_are_ignored() -> None:
    state = export(recorded(cluster(2)))
    for resource in state["deployment"]["resources"]:
        if resource["urn"].endswith("::etcd-2-member"):
            resource["delete"] = True
    assert not last_update.parse(state).instances["etcd-2"].joined


def test_all_registered_instances_are_read_back() -> None:
    models: list[Cluster] = [cluster(2), cluster(1, "other", rm_data=False)]
    previous = state_after(recorded(*models))
    for model in models:
        assert [
            recorded_instance.name for recorded_instance in previous.of_cluster(model.name)
        ] == [instance.name for instance in model.instances]
        assert {
            recorded_instance.address for recorded_instance in previous.of_cluster(model.name)
        } == {instance.node.address for instance in model.instances}
