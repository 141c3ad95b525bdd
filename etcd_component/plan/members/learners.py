"""etcd limits the number of learners in a cluster."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.model.words import join_words
from etcd_component.plan.problem import Problem
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.members.configuration import max_learners


def no_room_to_join(plan: ClusterPlan) -> Iterator[Problem]:
    """Refuse a new member if learners leave no room for it.

    Each joins as a learner first. Those that leave do so only when all others have joined, but
    lost ones are removed before.
    """
    previous, cluster = plan.previous, plan.cluster
    if plan.restore:
        return
    members = previous.members
    promoted = {instance.name for instance in cluster.voters}
    lost = {each.name for each in plan.lost_removals}
    lost |= {name for name in members if previous.of(name).is_removed_as_lost}
    learners = [name for name in sorted(members - promoted - lost) if previous.of(name).is_learner]
    joining = [each.name for each in plan.joining if members]
    allowed = max_learners(previous.etcd_config(cluster.voters))
    if joining and len(learners) >= allowed:
        yield Problem(
            plan.place,
            Coded(
                "too-many-learners",
                "{joining} cannot join beside the learner {learners}: each member joins as a"
                " learner, and etcd allows {allowed} at a time",
                joining=join_words(joining),
                learners=join_words(learners),
                allowed=allowed,
            ),
            by_hand(
                Action.OTHER,
                f"promote or remove {join_words(learners)} in an update of its own first",
            ),
        )
