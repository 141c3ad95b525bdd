"""Finds the machines that are down, for `plan.absent` and `plan.preferred_leaders`."""

import contextlib
from collections.abc import Sequence
from dataclasses import replace

from etcd_component.agent.decide.defrag import Activity
from etcd_component.agent.system.parallel import for_each
from etcd_component.model import Cluster, Instance
from etcd_component.plan import absent, preferred_leaders
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.record import cluster_record
from etcd_component.status import nodes
from etcd_component.status.facts import document_in

_LOOK_SECONDS = 60
_NO_PASSWORD = b'{"name": "root"}\n'
"""The command `space` does not log in."""


def with_absent_marked(previous: LastUpdate, cluster: Cluster) -> Cluster:
    """The cluster with the instances marked that the update leaves out. Raises InvalidInventory."""
    asked = absent.to_ask(previous, cluster)
    reached = [each for each, is_up in zip(asked, for_each(_is_up, asked), strict=True) if is_up]
    if reached == asked:
        return cluster
    members = _members(cluster_record(previous, cluster.name).owner, reached)
    silent = [each.name for each in asked if each not in reached]
    return absent.left_out(previous, cluster, silent, members) if members else cluster


def with_kept_preferences(previous: LastUpdate, cluster: Cluster) -> Cluster:
    """The cluster with the members marked that cannot be told of other preferred leaders."""
    joined = previous.members(cluster.name)
    members = [each for each in cluster.present if each.name in joined and not each.is_absent]
    outdated = [each for each in members if preferred_leaders.is_outdated(previous, cluster, each)]
    # If none answers, the fault may be in `ssh` here, which the provider does not use.
    if not outdated or not any(answers := for_each(_is_up, members)):
        return cluster
    down = [each for each, is_up in zip(members, answers, strict=True) if not is_up]
    marked = (
        replace(each, keeps_preference=each in down and each in outdated)
        for each in cluster.instances
    )
    return replace(cluster, instances=tuple(marked))


def _is_up(instance: Instance) -> bool:
    try:
        status, _, _ = client.run_once(instance.node.login, "true", b"", nodes.SECONDS)
    except InspectionError:
        return False
    return status != client.UNREACHABLE


def _members(owner: str, instances: Sequence[Instance]) -> list[Activity]:
    """All members, as the first of these instances that runs sees them; none if none does."""
    for instance in instances:
        words = ["space", "--cluster", instance.cluster, "--name", instance.name, "--owner", owner]
        with contextlib.suppress(InspectionError), client.prepared(instance.node.login) as node:
            output = nodes.run_agent(node, words, _LOOK_SECONDS, _NO_PASSWORD)
            return [Activity(**each) for each in document_in(output, "space")["space"]]
    return []
