"""Defragmentation by rule and by command, and a database that is full.

Their weight is 0, because `Step.draw` chooses them apart from the others.
"""

from __future__ import annotations

from random import Random

from dev.walk.model import Cluster
from dev.walk.operations.base import Arguments, Incident, Operation, Plan

RULES = (
    None,
    True,
    {"compact": True},
    {"min_free_percent": 10, "min_free_size": "1MiB"},
    {"compact": True, "window": "22:00-04:00", "time_zone": "UTC"},
)
FAULTS = (
    *("kill etcd", "kill node", "reboot node", "fill disk"),
    *("cut node from peers", "cut node from all", "cut node from this machine"),
)
"""Keys of `dev.walk.faults.OF_MACHINES`."""


class ChangeDefrag(Operation):
    """`etcd_defrag` is set, changed or unset."""

    weight = 0

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"rule": random.choice([rule for rule in RULES if rule != cluster.defrag])}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        return Plan(cluster.using(etcd_defrag=arguments["rule"]))


class Defragment(Operation):
    """`etcd-cluster defrag`, perhaps with a fault while one voter is being defragmented."""

    weight = 0

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        arguments = {"compact": random.choice((True, False))}
        if random.choice((True, False, False)):
            return arguments
        during = random.choice(sorted(cluster.voters))
        fault = {
            "kind": random.choice(FAULTS),
            "during": during,
            "seq": random.choice((during, random.choice(sorted(cluster.members)))),
            "lasting": round(random.uniform(1, 20), 1),
        }
        return {**arguments, "fault": fault}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        fault = arguments.get("fault")
        if fault and not (fault["during"] in cluster.voters and fault["seq"] in cluster.members):
            return None
        return Plan(cluster, incident=Incident("defragment", arguments))


class FillUp(Operation):
    """History or live data raises NOSPACE, which the advice or the timers must cure."""

    weight = 0

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {
            "content": random.choice(("history", "live data")),
            "cure": random.choice(("less data", "more quota", "timers")),
        }

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        compacts = isinstance(cluster.defrag, dict) and cluster.defrag.get("compact")
        if arguments["cure"] == "timers" and not (compacts and arguments["content"] == "history"):
            return None
        return Plan(cluster, incident=Incident("no space", arguments))
