"""Finds the machines that are down, so that an update can go on without them."""

from collections.abc import Callable, Sequence
from dataclasses import replace

from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model import Cluster, Instance
from etcd_component.plan import operations
from etcd_component.plan.machines import unreachable
from etcd_component.plan.types import ClusterPlan
from etcd_component.remote_agent.calls import Agent, CallError, PublicInput
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.protocol.space import decode_member
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.sudo import sudoers
from etcd_component.status.collect import nodes

_NO_LOGIN = PublicInput('{"name": "root"}\n')
"""A placeholder for the etcd login in the input of `etcd-node space`, which does not log in."""


def mark_absent(plan: ClusterPlan) -> tuple[Cluster, Sequence[ObservedMember]]:
    """Return the cluster, with each instance that the update leaves out marked as absent.

    If the other members must restart without the absent ones, the second value lists all members as
    a reachable member sees them. Otherwise it is empty.
    """
    previous, cluster = plan.previous, plan.cluster
    if operations.only_removes_clients(plan):
        reached = _filter_in_parallel(_is_up, cluster.present)
        down = [each for each in cluster.present if each not in reached]
        # The removed clients' users are deleted through the first voter's node, so that voter
        # cannot be left out. If it seems down, mark no instance, because the fault may be in this
        # machine's `ssh`.
        return (
            unreachable.mark_absent(cluster, down) if cluster.voters[0] in reached else cluster
        ), ()
    asked = unreachable.instances_to_probe(plan)
    reached = _filter_in_parallel(_is_up, asked)
    usable = _filter_in_parallel(_has_its_disks, reached)
    if usable == asked:
        return cluster, ()
    members = _query_members(previous.owner, usable)
    silent = [each.name for each in asked if each not in usable]
    marked = unreachable.leave_out_silent(plan, silent, members) if members else cluster
    if marked is cluster:
        return cluster, ()
    if reached == asked and unreachable.restart_decision(cluster, members).is_refused:
        return cluster, ()  # The node itself will refuse the update, and name the missing mount.
    return marked, members


def mark_kept_preferences(plan: ClusterPlan, cluster: Cluster) -> Cluster:
    """Return the cluster with `keeps_preference` set on members that cannot be updated.

    These members have an outdated list of preferred leaders and are down, so they keep that list.
    Call this after `mark_absent`.
    """
    joined = {each.name for each in plan.staying}
    members = [each for each in cluster.present if each.name in joined and not each.is_absent]
    outdated = [each for each in members if each.name in plan.zones.outdated_nodes]
    # If no member answers, mark none. The fault may be in this machine's `ssh`, which Pulumi's
    # provider does not use.
    if not outdated or not any(answers := for_each(_is_up, members)):
        return cluster
    down = [each for each, is_up in zip(members, answers, strict=True) if not is_up]
    marked = (
        replace(each, keeps_preference=each in down and each in outdated)
        for each in cluster.instances
    )
    return replace(cluster, instances=tuple(marked))


def listed_members(plan: ClusterPlan) -> list[ObservedMember]:
    """Return the members that etcd lists; empty if no node answers."""
    reached = [each.instance for each in plan.staying if not each.instance.is_absent]
    return _query_members(plan.previous.owner, reached)


def _filter_in_parallel(
    passes: Callable[[Instance], bool], instances: Sequence[Instance]
) -> list[Instance]:
    answers = for_each(passes, instances)
    return [each for each, answer in zip(instances, answers, strict=True) if answer]


def _has_its_disks(instance: Instance) -> bool:
    """Return whether the node's disks are mounted; True if unknown.

    A node that lacks a disk refuses a new configuration.
    """
    facts = nodes.inspect(instance.cluster, instance.data_dir, instance.node.login)
    return isinstance(facts, str) or not facts.missing_disk


def _is_up(instance: Instance) -> bool:
    """Return whether a step could run on the instance's machine.

    A wrong sudo password counts as up, so that it does not get a machine left out.
    """
    try:
        reason = nodes.login_failure(instance.node.login)
    except InspectionError:
        log_ignored()
        return False
    return not reason or sudoers.is_password_failure(reason)


def _query_members(owner: str, instances: Sequence[Instance]) -> list[ObservedMember]:
    """Return all members as the first answering instance sees them; empty if none answers."""
    for instance in instances:
        with ignoring(CallError):
            answer = Agent.from_instance(instance, owner).call("space", stdin=_NO_LOGIN)
            return [decode_member(each) for each in answer.document["space"]]
    return []
