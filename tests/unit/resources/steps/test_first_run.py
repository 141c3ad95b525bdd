"""Corrections after a failed first run: what the next run replaces, and what is final."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest

from etcd_component.model import Cluster, Restore
from etcd_component.model.resource_types import STASH
from etcd_component.state import last_update
from tests.unit.helpers.program.recording import Recording, cluster, node, recorded
from tests.unit.helpers.state.exported import export, record_of, state_after

INITIAL = cluster(2, safeguard=True)


def with_second(model: Cluster = INITIAL, **changes: Any) -> Cluster:
    first, second = model.instances
    return dataclasses.replace(model, instances=(first, dataclasses.replace(second, **changes)))


def corrected(model: Cluster, *missing: str, before: Cluster = INITIAL) -> Recording:
    """Registers the model after a run that did not complete the Commands with these suffixes."""
    state = state_after(recorded(before), without=lambda resource: resource.name.endswith(missing))
    return recorded(model, before=state)


def of_all_instances(step: str) -> tuple[str, ...]:
    return tuple(f"-{seq}-{step}" for seq in (1, 2))


def founders(recording: Recording) -> list[str]:
    return list(recording.stash("etcd-bootstrap").inputs["input"][1:])


UNFINISHED = (*of_all_instances("rollout"), "-ready")
"""The ends of the names that a state lacks while a founder waits."""
SECOND_MOVED = with_second(node=node("10.10.10.99"))


def test_an_address_can_be_corrected_before_the_cluster_is_formed() -> None:
    recording = corrected(SECOND_MOVED, *of_all_instances("member"), *of_all_instances("rollout"))
    origin, claim = recording.stash("etcd-2-origin"), recording.command("etcd-2-node")
    assert origin.ignore_changes == ()
    # The former machine is uninstalled first. Then the new one is claimed like any new node.
    assert claim.inputs["triggers"] == ["10.10.10.99"]
    assert claim.delete_before_replace
    assert claim.ignore_changes == ()
    assert recording.command("etcd-1-node").ignore_changes == ("create",)
    # Pulumi does not replace a protected resource.
    bootstrap = recording.stash("etcd-bootstrap")
    assert bootstrap.ignore_changes == ()
    assert not bootstrap.protect
    assert "etcd-2=https://10.10.10.99:2380" in founders(recording)
    (directory,) = (
        resource
        for (kind, name), resource in recording.resources.items()
        if name.startswith("etcd-2: ")
    )
    assert "etcd-2: /data/etcd on 10.10.10.11, deleted with it" in directory.aliases


@pytest.mark.parametrize(
    "changes",
    [{"peer_port": 3380}, {"seq": 3}, {"learner": True}],
    ids=lambda resource: next(iter(resource)),
)
def test_port_number_and_role_of_a_founder_can_be_corrected(changes: dict[str, Any]) -> None:
    recording = corrected(with_second(**changes), *of_all_instances("member"))
    assert recording.stash("etcd-bootstrap").ignore_changes == ()
    assert "etcd-2=https://10.10.10.11:2380" not in founders(recording)


def test_correct_values_are_not_replaced() -> None:
    recording = corrected(INITIAL, *of_all_instances("member"))
    assert recording.stash("etcd-bootstrap").ignore_changes == ("input",)
    assert recording.stash("etcd-bootstrap").protect
    assert recording.command("etcd-2-node").ignore_changes == ("create",)


STARTED = "etcd-2: started as a founder; etcd-1 has not begun yet [etcd-node join done]"


def test_the_origin_of_a_joined_member_is_final() -> None:
    recording = corrected(INITIAL)
    assert recording.stash("etcd-2-origin").ignore_changes == ("input",)
    assert recording.stash("etcd-bootstrap").ignore_changes == ("input",)
    assert not any(name.endswith("-former") for name in recording.commands)


def test_an_instance_that_did_not_join_a_formed_cluster_can_be_corrected() -> None:
    recording = corrected(SECOND_MOVED, "-2-member")
    assert recording.stash("etcd-2-origin").ignore_changes == ()
    assert recording.stash("etcd-1-origin").ignore_changes == ("input",)
    assert recording.stash("etcd-bootstrap").ignore_changes == ("input",)
    # The cluster lists etcd-2 at its former address: it is removed there before the uninstall.
    former = recording.command("etcd-2-former")
    assert "--lost etcd-2=https://10.10.10.11:2380" in former.inputs["create"]
    assert former.parent == "etcd-1"
    assert "etcd-2-former" in recording.command("etcd-2-node").depends_on
    assert "etcd-2-former" in recording.command("etcd-2-member").depends_on


def test_a_founder_that_did_not_join_can_get_another_number() -> None:
    recording = corrected(with_second(seq=3), "-2-member")
    assert "etcd-2-former" in recording.command("etcd-3-member").depends_on


def test_the_address_of_a_new_instance_that_did_not_join_can_be_corrected() -> None:
    state = state_after(recorded(with_second(seq=3)), without="-3-member")
    bootstrap = {"output": ["token", "etcd-1=https://10.10.10.10:2380"]}
    outputs = {**state.outputs, (STASH, "etcd-bootstrap"): bootstrap}
    state = dataclasses.replace(state, outputs=outputs)
    recording = recorded(with_second(seq=3, node=node("10.10.10.99")), before=state)
    former = recording.command("etcd-3-former")
    assert "--lost etcd-3=https://10.10.10.11:2380" in former.inputs["create"]


@pytest.mark.parametrize(
    ("missing", "restore", "asks"),
    [
        (("-2-member",), None, True),
        (("-2-member", "-2-binary"), None, False),
        (("-2-member",), Restore(1, backup="etcd-20260101T000000Z-r2-01234567"), False),
    ],
)
def test_deleted_line_of_an_interrupted_join_leaves_no_member_behind(missing, restore, asks):
    state = state_after(recorded(cluster(2)), without=lambda each: each.name.endswith(missing))
    bootstrap = {"output": ["token", "etcd-1=https://10.10.10.10:2380"]}
    outputs = {**state.outputs, (STASH, "etcd-bootstrap"): bootstrap}
    recording = recorded(
        cluster(restore=restore), before=dataclasses.replace(state, outputs=outputs)
    )
    scripts = "".join(command.script for command in recording.commands.values())
    assert ("--lost etcd-2=https://10.10.10.11:2380" in scripts) is asks


def test_a_founder_that_started_but_did_not_join_can_be_corrected() -> None:
    before = recorded(INITIAL)
    state = state_after(
        before,
        without=lambda resource: resource.name.endswith(("-1-member", *UNFINISHED)),
        stdout={"etcd-2-member": STARTED},
    )
    assert record_of(state).instances["etcd-2"].bootstrapping
    assert not record_of(state).is_formed
    recording = recorded(SECOND_MOVED, before=state)
    assert recording.stash("etcd-2-origin").ignore_changes == ()
    assert "etcd-2=https://10.10.10.99:2380" in founders(recording)
    # It can bootstrap again, with the corrected founders.
    assert "--founders etcd-1=" in recording.command("etcd-2-member").inputs["update"]
    assert "--founders" not in recording.command("etcd-1-member").inputs["update"]
    # An interrupted run may have recorded the corrected founders, so they are not compared.
    assert "--founders" in recorded(INITIAL, before=state).command("etcd-2-member").inputs["update"]


def test_a_founder_that_began_anew_is_not_run_again_for_its_command_line_alone() -> None:
    waiting = state_after(
        recorded(INITIAL),
        without=lambda resource: resource.name.endswith(UNFINISHED),
        stdout={"etcd-2-member": STARTED},
    )
    assert record_of(waiting).instances["etcd-2"].bootstrapping
    finished = recorded(INITIAL, before=waiting)
    state = last_update.parse(export(finished, revealed=True))
    assert not record_of(state).instances["etcd-2"].bootstrapping
    again = recorded(INITIAL, before=state).command("etcd-2-member")
    assert again.inputs == finished.command("etcd-2-member").inputs
    # Whenever it does run, it cannot bootstrap.
    other_port = dataclasses.replace(INITIAL.instances[1].node.login, port=2222)
    elsewhere = dataclasses.replace(INITIAL.instances[1].node, login=other_port)
    for changed in (with_second(repair=1), with_second(node=elsewhere)):
        update = recorded(changed, before=state).command("etcd-2-member").inputs["update"]
        assert "--founders" not in update


def test_a_founder_that_waited_for_others_is_a_member_once_it_is_rolled_out() -> None:
    """The output of its first start stays in the state."""
    state = state_after(recorded(INITIAL), stdout={"etcd-1-member": STARTED})
    assert record_of(state).instances["etcd-1"].is_member
    assert not record_of(state).instances["etcd-1"].bootstrapping
    recording = recorded(
        dataclasses.replace(INITIAL, instances=INITIAL.instances[1:]), before=state
    )
    assert not any(name.endswith("-former") for name in recording.commands)


def test_an_instance_lost_before_the_cluster_is_formed_needs_no_removal() -> None:
    lost = with_second(lost=True)
    assert "etcd-2-lost" not in corrected(lost, *of_all_instances("member")).commands
    assert "etcd-2-lost" in corrected(lost, "-2-member").commands
