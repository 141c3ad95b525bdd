"""Refusals of changes to the data directory or the role of an instance that has joined."""

from collections.abc import Container, Iterator, Sequence

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import Cluster, Instance
from etcd_component.plan.types import ClusterPlan


def origin(instance: Instance) -> list[str]:
    """Return an instance's origin: the address, data directory and role with which it joins.

    The role is "voter" or "learner". A Pulumi Stash keeps the origin in the state.
    """
    return [instance.node.address, instance.data_dir, "learner" if instance.learner else "voter"]


def refusals(plans: Sequence[ClusterPlan], refused: Container[str]) -> Iterator[Message]:
    """Refuse each member whose recorded origin the inventory contradicts.

    `refused` are the addresses that have an error already.
    """
    for plan in plans:
        for member in plan.staying:
            recorded = plan.previous.instance(member.name).origin
            if not recorded:
                continue
            has_moved = member.move is not None
            error = refusal(plan.cluster, member.instance, recorded, has_moved=has_moved)
            if error and error.place not in refused and recorded[0] not in refused:
                yield error


def removal_advice(cluster: Cluster, instance: Instance) -> str:
    """Return the steps that remove a member, so that its machine can join as a new one."""
    steps = Text("delete the {line} of {location}, run {pulumi:up}", location=instance.node.address)
    if any(voter.name != instance.name for voter in cluster.voters):
        return steps
    return "add a voter on another machine to take over the data, " + steps


def refusal(
    cluster: Cluster, instance: Instance, recorded: Sequence[str] | None, *, has_moved: bool = False
) -> Message | None:
    """Return why a member cannot have this address, data directory or role, or None if it can.

    `recorded` is its origin, which is empty if unknown. If the member `has_moved`, `moves` checks
    the address instead.
    """
    if not recorded:
        return None
    address, data_dir, role = recorded
    name, location = instance.name, instance.node.address
    if address != location and not has_moved:
        return Message.refusal(
            location,
            Coded(
                "move-without-state",
                "according to its record, {name} is a member on {former} and cannot be moved to"
                " {address} while the state is unknown, or has it as lost",
                name=name,
                former=address,
                address=location,
            ),
            by_hand(
                Action.UNDO_EDIT, Text("restore its address, or give this machine a new {etcd_seq}")
            ),
        )
    if data_dir != instance.data_dir:
        return Message.refusal(
            location,
            Coded(
                "data-dir-changed",
                "according to the state, {name} has its data in {data_dir}, and {etcd_data} cannot"
                " move it to {instance_data_dir}",
                name=name,
                data_dir=data_dir,
                instance_data_dir=instance.data_dir,
            ),
            by_hand(
                Action.UNDO_EDIT,
                Text(
                    "restore {etcd_data}; or {remove}, and add it again with a new {etcd_seq} and"
                    " the new {etcd_data} on its {line}",
                    remove=removal_advice(cluster, instance),
                ),
            ),
        )
    if role == "voter" and instance.learner:
        return Message.refusal(
            location,
            Coded(
                "voter-made-learner",
                "according to the state, {name} is a voter, and etcd cannot demote a voter to a"
                " learner",
                name=name,
            ),
            by_hand(
                Action.UNDO_EDIT,
                Text(
                    "remove {etcd_learner} from its {line}; or {remove}, and add it again with a"
                    " new {etcd_seq}",
                    remove=removal_advice(cluster, instance),
                ),
            ),
        )
    return None
