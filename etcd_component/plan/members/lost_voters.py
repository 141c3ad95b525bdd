"""The refusal to remove lost voters without a quorum."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.etcd_api import quorum
from etcd_component.plan.types import ClusterPlan
from etcd_component.text.words import join_words


def refuse_removal_without_quorum(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse lost voters that the others cannot remove, because they have no quorum."""
    if plan.restore:
        return  # A restore forms a new quorum, so there is nothing to refuse.
    previous = plan.previous
    members = previous.members
    marked = [instance.name for instance in plan.cluster.instances if instance.lost]
    removed = {name for name in marked if previous.instance(name).is_removed_as_lost}
    voters = [name for name in members - removed if not previous.instance(name).is_learner]
    lost = [name for name in marked if name in voters]
    remaining = len(voters) - len(lost)
    if lost and not quorum.may_remove(len(voters), remaining):
        yield Message.refusal(
            plan.place,
            Coded(
                "removal-loses-quorum",
                "cannot remove {names}: {remaining} of {voters} voters would remain (quorum"
                " {quorum})",
                names=join_words(lost),
                remaining=remaining,
                voters=len(voters),
                quorum=quorum.quorum(len(voters)),
            ),
            by_hand(
                Action.DECIDE,
                Text(
                    "restart one of them, or correct its address if that has changed; if they are"
                    " lost for good, restore the data of a survivor ({etcd_restore})"
                ),
            ),
        )
