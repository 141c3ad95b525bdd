"""What an update does to a cluster with a split brain.

A *side* is one of the groups of members into which the cluster has split.
"""

from collections.abc import Iterator, Sequence

from etcd_component.advice.text import Text
from etcd_component.plan.types import ClusterPlan, names_of
from etcd_component.shared.members import sides
from etcd_component.shared.members.sides import Side
from etcd_component.text.words import join_words


def losses(found: Sequence[Side], plan: ClusterPlan) -> Iterator[str]:
    """Yield a warning for each side that the update gives up."""
    gone = _members_losing_data(plan)
    for side in found:
        if gone.issuperset(side.names):
            yield (
                f"this update gives up the side of {join_words(side.names)}, so the cluster loses"
                " the acknowledged writes that only this side has"
            )


def refusal(found: Sequence[Side], plan: ClusterPlan, *, raises_quota: bool) -> str:
    """Return why the nodes would refuse the update.

    The text is empty if the update ends the split or changes no member.
    """
    remaining = [
        side
        for side in found
        if not ({*side.names} <= {*names_of(plan.rejoining)} and sides.side_to_join(side, found))
        if side.running or not {*side.names} <= _members_losing_data(plan)
    ]
    lost = [name for name in names_of(plan.lost) if sides.side_of(name, found)]
    # Restarts for a higher quota pass the nodes' health check despite the split, so do not count
    # them as a change. That holds only if all sides run, because no update starts a stopped side.
    restarts = plan.restarting and not (raises_quota and all(side.running for side in remaining))
    changes = restarts or plan.joining or plan.rejoining or plan.leaving or lost
    if not changes or len(remaining) <= 1:
        return ""
    return Text(
        "the cluster is split; {etcd-cluster:status} has the steps for the side that you keep"
    )


def _members_losing_data(plan: ClusterPlan) -> set[str]:
    return {*names_of([*plan.rejoining, *plan.leaving, *plan.lost])}
