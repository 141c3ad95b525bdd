"""The refusal of changes of the minor version that etcd does not support."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.members import version as decide
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.text.words import join_words


def refuse_unsupported_change(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse a change that the agent's rule would refuse, given the versions in the state."""
    if plan.restore:
        return  # A restore starts all members with the declared version, so any change is possible.
    desired = plan.cluster.settings.version
    running = {
        instance: version
        for instance in plan.cluster.present
        if (version := plan.previous.version_of(instance))
    }
    changing = [each for each in running if decide.is_change(running[each], desired)]
    members = (
        ObservedMember(each.name, is_voter=not each.learner, version=version)
        for each, version in running.items()
    )
    survey = decide.Survey(tuple(members))
    changes = (decide.VersionChange(each.name, running[each], desired, survey) for each in changing)
    # Report only the first reason, because the update would stop at the first member that refuses.
    if objection := next(filter(None, map(_objection, changes)), None):
        versions = join_words(sorted({running[each] for each in changing}))
        yield Message.refusal(
            plan.place,
            Coded(
                "version-change-unsupported",
                "cannot change etcd {versions} to {desired}: {problem}",
                versions=versions,
                desired=desired,
                problem=objection.problem,
            ),
            objection.fix,
        )


def _objection(change: decide.VersionChange) -> MachineFinding | None:
    return decide.skip_objection(change.begin, change.desired) or decide.objection(change)
