"""The state after the last update, parsed from Pulumi's export."""

import dataclasses

import pytest

from etcd_component.model import Cluster, resource_types
from etcd_component.state import last_update, steps
from etcd_component.state.decoding.stack import from_export, stack_record
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import export, stack_of, state_after


def record_after(recording, **how):
    return stack_of(state_after(recording, **how))


def test_instances_are_read_from_the_state() -> None:
    previous = record_after(recorded(cluster(3)))
    assert previous.available
    assert not previous.cluster("etcd").protected
    assert sorted(previous.instances) == ["etcd-1", "etcd-2", "etcd-3"]
    second = previous.instances["etcd-2"]
    assert (second.name, second.cluster) == ("etcd-2", "etcd")
    assert (second.address, second.data_dir) == ("10.10.10.11", "/data/etcd")
    assert all((second.is_member, second.is_claimed, second.removes_data, second.final_snapshot))
    assert not any((second.bootstrapping, second.lost, second.protected))


def test_an_instance_whose_update_was_interrupted_has_not_joined() -> None:
    assert not record_after(recorded(cluster(3)), without="-3-member").instances["etcd-3"].is_member
    cut_off = record_after(
        recorded(cluster(3)), without=lambda resource: resource.name.endswith(("-member", "-node"))
    )
    assert not cut_off.instances["etcd-3"].is_claimed
    assert not cut_off.instances["etcd-3"].removes_data


def test_whether_data_is_deleted_follows_from_the_command_in_the_state() -> None:
    assert not record_after(recorded(cluster(1, rm_data=False))).instances["etcd-1"].removes_data


def test_lost_and_protected_instances_are_marked() -> None:
    model = cluster(2, safeguard=True)
    first, second = model.instances
    lost = dataclasses.replace(second, lost=True)
    model = dataclasses.replace(model, instances=(first, lost))
    previous = record_after(recorded(model))
    assert previous.cluster("etcd").protected
    assert previous.instances["etcd-1"].protected
    assert not previous.instances["etcd-2"].protected
    assert previous.instances["etcd-2"].lost
    assert not previous.instances["etcd-1"].lost


def test_instances_belong_to_their_parent_and_not_to_a_name_prefix() -> None:
    previous = record_after(recorded(cluster(2, "etcd"), cluster(1, "etcd-2x")))
    assert [*previous.cluster("etcd").instances] == ["etcd-1", "etcd-2"]
    assert [*previous.cluster("etcd-2x").instances] == ["etcd-2x-1"]
    assert {instance.cluster for instance in previous.instances.values()} == {"etcd", "etcd-2x"}


def test_instances_are_ordered_by_number() -> None:
    model = cluster(2)
    tenth = dataclasses.replace(model.instances[0], seq=10)
    model = dataclasses.replace(model, instances=(tenth, model.instances[1]))
    previous = record_after(recorded(model))
    assert [*previous.cluster("etcd").instances] == ["etcd-2", "etcd-10"]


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
    assert not from_export(state).instances["etcd-2"].is_member


def test_all_registered_instances_are_read_back() -> None:
    models: list[Cluster] = [cluster(2), cluster(1, "other", rm_data=False)]
    previous = record_after(recorded(*models))
    for model in models:
        assert [*previous.cluster(model.name).instances] == [
            instance.name for instance in model.instances
        ]
        assert {
            recorded_instance.address
            for recorded_instance in previous.cluster(model.name).instances.values()
        } == {instance.node.address for instance in model.instances}


@pytest.mark.parametrize("kind", [None, *steps.StepKind])
def test_only_a_local_command_that_is_no_step_holds_serial_numbers(monkeypatch, kind):
    monkeypatch.setattr(steps, "kind_of", lambda _: kind)
    local, name = resource_types.LOCAL_COMMAND, "etcd:tool:serials-1"
    resource = {"urn": f"urn:pulumi:s::p::{resource_types.CLIENT}${local}::{name}", "type": local}
    state = last_update.parse({"deployment": {"resources": [resource]}})
    assert [each.holds_serials for each in stack_record(state).resources] == [kind is None]
    assert state.names(local, "etcd:tool:") == ([] if kind else [name])
