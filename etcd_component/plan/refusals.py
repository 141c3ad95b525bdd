"""Updates that the nodes would refuse, as far as the state shows it. Pure.

It uses the decisions of the agent. The nodes may know more than the state, so `expected_problems`
end a preview only.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.etcd_api import quorum
from etcd_component.model import Cluster
from etcd_component.model.errors import ConfigurationError
from etcd_component.model.words import join_words
from etcd_component.plan import restore
from etcd_component.shared.machine.finding import Finding
from etcd_component.shared.members import version as decide
from etcd_component.shared.members.configuration import max_learners
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord

Rule = Callable[[ClusterRecord, Cluster], Iterable[Finding]]
"""Finds problems in the update of one cluster."""


def refusals(
    previous: StackRecord, clusters: Sequence[Cluster], *rules: Rule
) -> list[ConfigurationError]:
    """An error for each problem that one of the rules finds in one of the clusters."""
    return [
        ConfigurationError(f"cluster {cluster.name}", found.problem, found.fix)
        for cluster in clusters
        for rule in rules
        for found in rule(previous.cluster(cluster.name), cluster)
    ]


def expected_problems(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """The reasons why the nodes would refuse the update."""
    # A restored cluster has a quorum again.
    if restore.pending(previous, cluster) is None:
        yield from _versions(previous, cluster)
        yield from _lost(previous, cluster)


def learner_conflicts(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """A problem if learners leave no room for a new member.

    Each joins as a learner first. Those that leave do so only when all others have joined.
    """
    if restore.pending(previous, cluster):
        return
    members = previous.members
    promoted = {instance.name for instance in cluster.voters}
    learners = [name for name in sorted(members - promoted) if previous.of(name).is_learner]
    joining = [instance.name for instance in previous.joining(cluster) if members]
    allowed = max_learners(previous.etcd_config(cluster.voters))
    if joining and len(learners) >= allowed:
        yield Finding(
            f"{join_words(joining)} cannot join beside the learner {join_words(learners)}: each"
            f" member joins as a learner, and etcd allows {allowed} at a time",
            by_hand(
                Action.OTHER,
                f"promote or remove {join_words(learners)} in an update of its own first",
            ),
        )


def _versions(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """An unsupported change of the minor version."""
    desired = cluster.settings.version
    running = {
        instance: version
        for instance in cluster.present
        if (version := previous.version_of(instance))
    }
    changing = [each for each in running if decide.is_change(running[each], desired)]
    members = (
        ObservedMember(each.name, is_voter=not each.learner, version=version)
        for each, version in running.items()
    )
    survey = decide.Survey(tuple(members))
    changes = (decide.Change(each.name, running[each], desired, survey) for each in changing)
    # One reason is enough: the update stops at the first member that refuses.
    if objection := next(filter(None, map(_objection, changes)), None):
        versions = join_words(sorted({running[each] for each in changing}))
        yield Finding(
            Text(
                "cannot change etcd {versions} to {desired}: {problem}",
                versions=versions,
                desired=desired,
                problem=objection.problem,
            ),
            objection.fix,
        )


def _objection(change: decide.Change) -> Finding | None:
    return decide.skip_objection(change.begin, change.desired) or decide.objection(change)


def _lost(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """Lost voters that the others cannot remove, because they have no quorum."""
    members = previous.members
    marked = [instance.name for instance in cluster.instances if instance.lost]
    removed = {name for name in marked if previous.of(name).is_removed_as_lost}
    voters = [name for name in members - removed if not previous.of(name).is_learner]
    lost = [name for name in marked if name in voters]
    remaining = len(voters) - len(lost)
    if lost and not quorum.may_remove(len(voters), remaining):
        yield Finding(
            f"cannot remove {join_words(lost)}: {remaining} of {len(voters)} voters would remain"
            f" (quorum {quorum.quorum(len(voters))})",
            by_hand(
                Action.DECIDE,
                Text(
                    "restart one of them, or correct its address if that has changed; if they are"
                    " lost for good, restore the data of a survivor ({etcd_restore})"
                ),
            ),
        )
