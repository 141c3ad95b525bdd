"""Updates with `--replace`, `--target` and `--continue-on-error`."""

from __future__ import annotations

from dataclasses import replace
from random import Random

from dev.walk.model import Cluster
from dev.walk.operations.base import Arguments, Incident, Operation, Plan
from dev.walk.operations.members import Replace
from dev.walk.operations.settings import ChangeSetting


def _may_leave_and_return(cluster: Cluster, seq: int) -> bool:
    return seq in cluster.voters and len(cluster.voters) > 1 and not cluster.learners


class ReplaceResource(Operation):
    """`--replace` of one node or all, which is refused, or of a member, which joins again."""

    weight = 8

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {
            "seq": random.choice(sorted(cluster.voters)),
            "resource": random.choice(("node", "all nodes", "member")),
            "reviewed": random.choice((True, False, False)),
        }

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        seq, resource = arguments["seq"], arguments["resource"]
        if seq not in cluster.voters:
            return None
        if resource == "member" and not _may_leave_and_return(cluster, seq):
            return None
        if resource == "all nodes" and cluster.dead:
            return None
        name = "etcd-*-node" if resource == "all nodes" else f"{cluster.name(seq)}-{resource}"
        values = {"urn": f"**::{name}", "reviewed": arguments["reviewed"]}
        return Plan(cluster, incident=Incident("replace", values))


class UpdateTarget(ChangeSetting):
    """A setting reaches one member first."""

    weight = 4

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        setting = super().draw(cluster, random) or {}
        return {**setting, "seq": random.choice(sorted(cluster.voters))}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        plan, seq = super().plan(cluster, arguments), arguments["seq"]
        if plan is None or seq not in cluster.voters:
            return None
        return replace(plan, incident=Incident("update one", {"urn": f"**::{cluster.name(seq)}-*"}))


class DestroyTarget(Operation):
    """One member is destroyed, and the next update brings it back."""

    weight = 8

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"seq": random.choice(sorted(cluster.voters)), "whole": random.choice((True, False))}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        seq = arguments["seq"]
        if not _may_leave_and_return(cluster, seq):
            return None
        name = cluster.name(seq)
        urn = f"**Instance::{name}" if arguments["whole"] else f"**::{name}-member"
        return Plan(cluster, incident=Incident("destroy one", {"seq": seq, "urn": urn}))


class ContinueOnError(Replace):
    """The replacement of a member fails at first."""

    weight = 7

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        plan = super().plan(cluster, arguments)
        if plan is None or plan.refused:
            return None
        return replace(plan, incident=Incident("failed replacement"))
