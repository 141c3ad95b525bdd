"""Warnings of edits that weaken the fence against machines that missed a restore.

A machine that was lost during a restore may come back with the former data. The *fence* is a
service on each node that stops such a member once it finds the restored cluster.
"""

from collections.abc import Iterator, Sequence
from urllib.parse import urlsplit

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import join
from etcd_component.plan.types import ClusterPlan
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.left_behind import LeftBehind
from etcd_component.text.words import join_words

_ADVICE = (
    "Wipe the disks of those machines, or keep them powered off, and take their addresses out of"
    " the configuration of clients"
)


def warn_if_weakened(plan: ClusterPlan) -> Iterator[Message]:
    """Warn if machines have missed a restore, and this update may keep them from being fenced."""
    machines = plan.fencing.left_behind
    if machines and (effects := [*_effects(plan, machines)]):
        text = Coded(
            "fence-weakened",
            "{place} is restored without {machines}, and lost machines that return can form A"
            " SECOND CLUSTER with the former data. {effects}",
            place=plan.place,
            machines=_join_machines(machines),
            effects=join(" ", effects),
        )
        remedy = by_hand(Action.OTHER, _ADVICE)
        remedy += (
            ". To forget a machine that is wiped, see"
            " `etcd-cluster help split-brain/forget-a-machine-that-is-wiped`"
        )
        yield Message.warning("", text, remedy, rank=Rank.URGENT)


def warn_of_destroy(previous: ClusterRecord) -> Iterator[str]:
    """Yield the warning that a destroy ends the fence, as a sentence without its full stop."""
    if machines := previous.left_behind:
        yield (
            f"cluster {previous.name} was restored without {_join_machines(machines)}, and"
            " after the"
            f" destroy nothing stops lost machines from serving the former data. {_ADVICE}"
        )


def _join_machines(machines: Sequence[LeftBehind]) -> str:
    return join_words([str(machine) for machine in machines])


def _effects(plan: ClusterPlan, machines: Sequence[LeftBehind]) -> Iterator[str]:
    if _changes_peer_port(plan):
        yield Coded(
            "fence-lost-by-peer-port", "With another peer port, they CANNOT BE FENCED any more."
        )
    if plan.pki.rotation.takes_step:
        yield Coded(
            "fence-lost-by-ca-rotation", "Once another CA signs, they CANNOT BE FENCED any more."
        )
    if changes := [*_member_changes(plan, machines)]:
        yield (
            Coded(
                "fence-late-after-member-changes",
                "After {changes}, they may not find the restored cluster, and are then fenced late"
                " or NOT FENCED at all.",
                changes=join_words(changes),
            )
        )
    declared = {instance.name for instance in plan.cluster.instances}
    if any(each.name in plan.previous.instances.keys() - declared for each in machines):
        yield Coded(
            "fence-outlasts-removal",
            "Removing them from the stack does not stop them, so the stack remembers them.",
        )


def _changes_peer_port(plan: ClusterPlan) -> bool:
    installed = (
        (plan.previous.instance(each.name).peer_url, each) for each in plan.cluster.present
    )
    return any(url and urlsplit(url).port != each.peer_port for url, each in installed)


def _member_changes(plan: ClusterPlan, machines: Sequence[LeftBehind]) -> Iterator[str]:
    """Yield the changes that remove an address at which lost machines look for their cluster."""
    if moving := [each.name for each in plan.moving]:
        yield f"the move of {join_words(moving)}"
    members, staying = plan.previous.present, {each.name for each in plan.cluster.present}
    missed = {each.name for each in machines}
    if removed := [name for name in members if name not in staying | missed]:
        yield f"the removal of {join_words(removed)}"
    if plan.restore:
        if staying.isdisjoint(members):
            yield "a restore on other machines"
        elif plan.previous.restored:
            yield "another restore"
