"""The machines that an urgent update leaves out because they are down, called *absent*.

A member's rollout (its restart with new files) waits until all nodes have their files. So one
machine that is down would keep the others from getting the higher quota that brings back writes. It
would also keep the user of a removed client from being deleted. The resources of an absent machine
stay in the state as they are, and the next update that reaches the machine completes them.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import UP, Remedy
from etcd_component.model import Cluster, Instance
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, quorum_troubles
from etcd_component.shared.space import defrag
from etcd_component.text.words import join_words


def instances_to_probe(plan: ClusterPlan) -> list[Instance]:
    """Return the members if the update may raise their quota, and otherwise none."""
    if plan.adopting or plan.restore or plan.moving:
        return []
    if plan.unfinished_destroy:
        return []  # The update must recreate the deleted steps on every machine, so leave none out.
    return [each.instance for each in plan.staying] if may_raise_quota(plan) else []


def may_raise_quota(plan: ClusterPlan, members: Sequence[ObservedMember] = ()) -> bool:
    """Return whether a member may get a higher quota.

    After an interrupted rollout, the state does not show which quota the members have. So assume
    that the quota rises then, unless `members` report their quotas.
    """
    if any(each.quota for each in members):
        return defrag.raises_quota(members, plan.cluster.settings.quota_bytes)
    applied = (plan.previous.instance(each.name) for each in plan.staying)
    is_interrupted = any(each.rollout and not each.is_rolled_out for each in applied)
    return is_interrupted or any(each.raises_quota for each in plan.staying)


def leave_out_silent(
    plan: ClusterPlan,
    silent: Collection[str],
    members: Sequence[ObservedMember],
) -> Cluster:
    """Return the cluster with its silent instances marked as absent, if the quota rises.

    `silent` names the instances that accept no SSH login or lack a disk. `members` is the cluster
    as another instance sees it.
    """
    cluster = plan.cluster
    # Never leave out a member that is still running: with its former quota it would raise NOSPACE
    # again at once.
    running = {each.name for each in members if not each.error}
    absent = [each for each in cluster.present if each.name in set(silent) - running]
    is_raised = defrag.raises_quota(members, cluster.settings.quota_bytes)
    has_missed_it = all(plan.members[each.name].raises_quota for each in absent)
    if not absent or not (is_raised or has_missed_it):
        return cluster
    return mark_absent(cluster, absent)


def mark_absent(cluster: Cluster, absent: Collection[Instance]) -> Cluster:
    """Return the cluster with these instances marked as absent."""
    marked = (replace(each, is_absent=each in absent) for each in cluster.instances)
    return replace(cluster, instances=tuple(marked))


def refuse_without_spare_voter(stack: StackPlan) -> Iterator[Message]:
    """Refuse a higher quota if the other members could not restart without the absent ones."""
    for name, members in stack.observed.beside_absent.items():
        plan = stack.cluster(name)
        if (decision := restart_decision(plan.cluster, members)).is_refused:
            text = Coded(
                "quota-restart-without-spare-voter",
                "no member can restart with a higher {etcd_quota} while {reason} ({down})",
                reason=decision.reason,
                down=defrag.describe_absent_voter(_voters(plan.cluster, members)),
            )
            yield Message.refusal(plan.place, text, decision.append_rule(decision.remedy))


def restart_decision(
    cluster: Cluster, members: Sequence[ObservedMember]
) -> table.OperationDecision:
    """Return whether the running members may restart with a higher quota, and if not, why."""
    voters = _voters(cluster, members)
    troubles = quorum_troubles(len(voters), sum(each.takes_part for each in voters))
    return table.decide_in_trouble(Operation.RAISE_QUOTA, troubles)


def _voters(cluster: Cluster, members: Sequence[ObservedMember]) -> list[ObservedMember]:
    lost = {each.name for each in cluster.instances if each.lost}
    return [each for each in members if each.is_voter and each.name not in lost]


def warn_of_skipped_members(plan: ClusterPlan) -> Iterator[Message]:
    """Warn of the instances that the update leaves out."""
    if not (names := [each.name for each in plan.cluster.instances if each.is_absent]):
        return
    text = Coded(
        "absent-members-skipped",
        "this update leaves out {names}, because a higher {etcd_quota} or the removal of a client"
        " must not wait for a machine without a working login or disk; {etcd-cluster:status}"
        " shows the cause.",
        names=join_words(names),
    )
    remedy = Remedy(
        "Run {up} as soon as a machine is back: its member may raise NOSPACE again with a former"
        " quota, and accepts the certificates that were revoked meanwhile. If it is gone for good,"
        " set {etcd_lost:true} on its {host}",
        up=UP,
    )
    yield Message.warning(plan.place, text, remedy)
