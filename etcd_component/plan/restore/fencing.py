"""The machines that miss a restore, and the rule for when they may return."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, Edit, Remedy, by_hand
from etcd_component.advice.text import Text, either, join
from etcd_component.model import Cluster, Instance
from etcd_component.plan.types import ClusterPlan, FencingPlan, RestorePlan
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.left_behind import UNRECORDED, LeftBehind
from etcd_component.text.words import join_words


def build_plan(
    previous: ClusterRecord, cluster: Cluster, restore: RestorePlan | None
) -> FencingPlan:
    """Find the machines that miss a restore, and those that come back after one."""
    last = max(previous.restored, previous.restoring, restore.wanted.number if restore else 0)
    return FencingPlan(
        tuple(_find_left_behind(previous, cluster, last)), tuple(_find_returning(previous, cluster))
    )


def _find_left_behind(previous: ClusterRecord, cluster: Cluster, last: int) -> list[LeftBehind]:
    is_lost = {instance.name: instance.lost for instance in cluster.instances}
    members = previous.may_miss_restore
    found = [
        LeftBehind(
            member.name, member.address, member.declared_peer_url, member.declared_client_url
        )
        for member in previous.instances.values()
        if member.name in members
        and is_lost.get(member.name, member.lost)
        and member.joined_with.restored < last
    ]
    if previous.restored and not (found or previous.tracks_left_behind):
        found.append(UNRECORDED)
    # Prefer an earlier record of the same machine. The URLs in a lost instance's record follow
    # later edits, but its machine still has the former URLs.
    known = {each.address: each for each in (*found, *previous.left_behind)}
    return sorted(each for each in known.values() if not _is_taken_back(previous, cluster, each))


def _is_taken_back(previous: ClusterRecord, cluster: Cluster, machine: LeftBehind) -> bool:
    """Return whether the machine has a member again.

    A member that moved to its address does not count.
    """
    return any(
        instance.node.address == machine.address
        and (instance.name == machine.name or not previous.has_moved(instance))
        for instance in cluster.present
    )


def _find_returning(previous: ClusterRecord, cluster: Cluster) -> list[Instance]:
    return [
        instance
        for instance in cluster.present
        if instance.name in previous.members
        and previous.instance(instance.name).joined_with.restored < previous.restored
        and previous.instance(instance.name).is_removed_as_lost
    ]


def refuse_return_with_former_data(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse members that were lost in the last restore, and would return with their data."""
    restored, missed = plan.previous.restored, [*plan.fencing.returning]
    if missed and (fix := _missing_edits(plan.previous, plan.cluster, restored, missed)):
        yield Message.refusal(
            plan.place,
            Coded(
                "return-after-missed-restore",
                "{names} missed restore {number}, and cannot return with the former data;"
                " reverting the edit does not undo a restore",
                names=join_words([instance.name for instance in missed]),
                number=restored,
            ),
            fix,
        )


def _missing_edits(
    previous: ClusterRecord, cluster: Cluster, restored: int, missed: list[Instance]
) -> Remedy | None:
    """Return the edits that the members need to return, or None if the inventory has them all."""
    current = [
        member.name
        for member in previous.instances.values()
        if member.is_member and member.joined_with.restored >= restored
    ]
    lost = {instance.name for instance in cluster.instances if instance.lost}
    remaining = [name for name in current if name not in lost]
    if current and not remaining:
        return Remedy(
            "all members with the restored data are lost; to go on with the former data, set"
            " {restore}, or restore a newer backup under that number",
            restore=Edit("etcd_restore", {"from": missed[0].name, "number": restored + 1}),
        )
    edits = [
        _format_rejoin(instance, used + 1)
        for instance in missed
        if instance.rejoin <= (used := previous.instance(instance.name).joined_with.rejoin)
    ]
    fixes = [Text("set {edits}", edits=join_words(edits))] if edits else []
    if remaining and not any(instance.name in remaining for instance in cluster.instances):
        fixes.append(
            by_hand(
                Action.OTHER,
                Text(
                    "keep {remaining} in the {inventory} until the rejoin is done",
                    remaining=join_words(remaining),
                ),
            )
        )
    if not fixes:
        return None
    return Remedy(
        "to rejoin with the restored data, {fixes} (a copy of the former data is kept); or put"
        " {etcd_lost:true} back",
        fixes=join(", and ", fixes),
    )


def _format_rejoin(instance: Instance, rejoin: int) -> str:
    """Return the declaration of an instance with a new `etcd_rejoin`."""
    values = Remedy(
        "{etcd_seq:{seq}}, {edit}",
        seq=instance.seq,
        edit=Edit("etcd_rejoin", rejoin, instance.name),
    )
    address = instance.node.address
    return either(f"{address}: {{ " + values + " }", f"{address} with " + values)
