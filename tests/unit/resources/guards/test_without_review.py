"""What the component itself keeps from being lost, in a program that skips the review."""

from dataclasses import replace

import pulumi
import pytest

from etcd_component.model import resource_types
from etcd_component.state.last_update import Resource
from tests.unit.helpers.program.recording import FAILED, Recording, cluster, record, recorded
from tests.unit.helpers.state.exported import state_after
from tests.unit.helpers.state.stored_by_0_2 import PREVIOUS


def test_cluster_is_not_deleted_when_its_successor_fails():
    before = state_after(recorded(cluster()))
    with pytest.raises(pulumi.RunError, match="nothing is deleted"):
        record(cluster(name="prod"), state={"prod-1-member": FAILED}, before=before)


def test_failure_beside_a_cluster_that_stays_adds_no_error():
    before = state_after(recorded(cluster()))
    record(cluster(name="prod"), cluster(), state={"prod-1-member": FAILED}, before=before)


def test_nothing_is_deleted_when_the_state_has_the_cluster_under_two_parents():
    before = state_after(recorded(cluster()))
    kind = resource_types.CLUSTER
    twin = Resource(f"urn:pulumi:test::etcd::my:index:Site${kind}::etcd", kind, tainted=False)
    before = replace(before, resources=(*before.resources, twin))
    with pytest.raises(pulumi.RunError, match="nothing is deleted"):
        record(cluster(), state={"etcd-1-member": FAILED}, before=before)


@pytest.mark.parametrize(
    ("pattern", "reason"),
    [
        ("**::etcd-*-node", "would uninstall etcd-1"),
        ("**::etcd-ca", "with a new CA at once"),
        ("**::etcd-*-member", "at the same time"),
    ],
)
def test_replacement_that_no_node_would_refuse_is_refused(monkeypatch, pattern, reason):
    monkeypatch.setenv("PULUMI_OPTION_REPLACE", pattern)
    with pytest.raises(pulumi.RunError, match=reason):
        record(cluster(3), before=PREVIOUS, review=True)


def with_third_member(**edit):
    model = cluster(3)
    *others, third = model.instances
    return replace(model, instances=(*others, replace(third, **edit)))


@pytest.mark.parametrize(
    ("address", "edit", "reason"),
    [
        ("10.10.10.99", {}, "cannot be moved to 10.10.10.12"),
        ("10.10.10.12", {"data_dir": "/other"}, "cannot move it to /other"),
        ("10.10.10.12", {"learner": True}, "cannot demote a voter"),
    ],
)
def test_member_that_contradicts_its_origin_is_not_changed(address, edit, reason):
    state, recording = {"etcd-3-origin": {"output": [address, "/data/etcd", "voter"]}}, Recording()
    with pytest.raises(pulumi.RunError, match=f"(?s){reason}.*No changes were made to etcd-3"):
        record(with_third_member(**edit), state=state, recording=recording)
    assert not {"etcd-3-node", "etcd-3-member"} & recording.commands.keys()


def test_lost_member_may_contradict_its_origin():
    state = {"etcd-3-origin": {"output": ["10.10.10.12", "/former", "voter"]}}
    before = state_after(recorded(cluster(3)))
    assert record(with_third_member(lost=True), state=state, before=before).stash("etcd-3-origin")


def test_no_member_leaves_for_a_replaced_record_of_the_founders():
    recording = recorded(cluster())
    assert recording.stash(recording.command("etcd-1-member").deleted_with).delete_before_replace
