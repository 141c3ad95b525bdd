"""Edits that are impossible, and refused before anything changes."""

from __future__ import annotations

from dataclasses import replace
from random import Random

from dev.walk.model import Cluster
from dev.walk.operations.base import Arguments, Operation, Plan


class MemberMistake(Operation):
    """A mistake in the line of any voter."""

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"seq": random.choice(sorted(cluster.voters))}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        return (
            self.mistake(cluster, arguments["seq"]) if arguments["seq"] in cluster.voters else None
        )

    def mistake(self, cluster: Cluster, seq: int) -> Plan | None:
        """The edit."""
        raise NotImplementedError


class Renumber(MemberMistake):
    """Another number on the same machine."""

    def mistake(self, cluster: Cluster, seq: int) -> Plan | None:
        hosts = {**cluster.without(seq).hosts, cluster.last + 1: cluster.hosts[seq]}
        return Plan(replace(cluster, hosts=hosts), refused="number")


class Move(MemberMistake):
    """Another machine under the same number."""

    def mistake(self, cluster: Cluster, seq: int) -> Plan | None:
        if not cluster.free:
            return None
        return Plan(cluster.changing(seq, node=cluster.free[0]), refused="moved")


class Demote(MemberMistake):
    """A voter becomes a learner."""

    def mistake(self, cluster: Cluster, seq: int) -> Plan | None:
        refused = "learners" if cluster.learners and len(cluster.voters) > 1 else "demote"
        return Plan(cluster.changing(seq, learner=True), refused=refused)


class DeclareLost(MemberMistake):
    """A machine that answers is declared lost."""

    def mistake(self, cluster: Cluster, seq: int) -> Plan | None:
        if not cluster.survives(1):
            return None
        return Plan(cluster.changing(seq, lost=True), refused="answers")


class Rename(Operation):
    """Another name for the cluster."""

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        return Plan(cluster.using(etcd_cluster="prod"), refused="rename")


class MoveData(Operation):
    """Another data directory."""

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        return Plan(cluster.using(etcd_data="/data/elsewhere"), refused="data")
