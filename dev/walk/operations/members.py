"""Members come, go and change their role."""

from __future__ import annotations

from dataclasses import replace
from random import Random

from dev.walk.model import Cluster
from dev.walk.operations.base import Arguments, Damage, Incident, Operation, Plan


def removal(cluster: Cluster, after: Cluster) -> Plan:
    """Lines are deleted, which the safeguard forbids."""
    return Plan(after, refused="safeguard" if cluster.guarded else "")


class Grow(Operation):
    """One or two new members."""

    weight = 4

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        if not cluster.free or cluster.learners:
            return None
        count = random.randint(1, min(2, len(cluster.free)))
        return {"nodes": random.sample(cluster.free, count)}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        if not set(arguments["nodes"]) <= set(cluster.free) or cluster.learners:
            return None
        return Plan(cluster.adding(*arguments["nodes"]))


class Shrink(Operation):
    """Any members leave, founders and the leader included; at least one voter stays."""

    weight = 3

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        others = len(cluster.voters) - 1
        if not others:
            return None
        count = random.randint(1, others)
        return {"seqs": sorted(random.sample(sorted(cluster.voters), count))}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        leaving = set(arguments["seqs"])
        if not leaving < set(cluster.voters):
            return None
        return removal(cluster, cluster.without(*leaving))


class Replace(Operation):
    """A member moves to another machine: its line is deleted, another is added in the same edit."""

    weight = 3

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        if not cluster.free or cluster.learners:
            return None
        return {"seq": random.choice(sorted(cluster.voters)), "node": random.choice(cluster.free)}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        seq, node = arguments["seq"], arguments["node"]
        if seq not in cluster.voters or node not in cluster.free or cluster.learners:
            return None
        return removal(cluster, cluster.without(seq).adding(node))


class AddLearner(Operation):
    """A member without a vote."""

    weight = 2

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        if not cluster.free or cluster.learners:
            return None
        return {"node": random.choice(cluster.free)}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        if arguments["node"] not in cluster.free or cluster.learners:
            return None
        return Plan(cluster.adding(arguments["node"], learner=True))


class EndLearner(Operation):
    """A learner is promoted, or leaves."""

    weight = 6

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"promote": random.choice((True, True, False))} if cluster.learners else None

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        if not cluster.learners:
            return None
        (seq,) = cluster.learners
        if arguments["promote"]:
            return Plan(cluster.changing(seq, learner=False))
        return removal(cluster, cluster.without(seq))


class Lose(Operation):
    """A machine dies for good, and another takes its place in the same edit."""

    weight = 3

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        if not cluster.free or cluster.learners:
            return None
        return {"seq": random.choice(sorted(cluster.voters)), "node": random.choice(cluster.free)}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        seq, node = arguments["seq"], arguments["node"]
        if (
            seq not in cluster.voters
            or node not in cluster.free
            or cluster.learners
            or not cluster.survives(1)
        ):
            return None
        dead = cluster.hosts[seq].node
        after = cluster.changing(seq, lost=True).adding(node)
        return Plan(replace(after, dead=cluster.dead | {dead}), damage=(Damage("off", dead),))


class LoseMajority(Operation):
    """Too many machines are off. They cannot be given up, and come back."""

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        count = (len(cluster.voters) + 1) // 2
        if count == len(cluster.voters):
            return None
        return {"seqs": sorted(random.sample(sorted(cluster.voters), count))}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        seqs = arguments["seqs"]
        if not set(seqs) < cluster.voters.keys() or cluster.survives(len(seqs)):
            return None
        after = cluster
        for seq in seqs:
            after = after.changing(seq, lost=True)
        nodes = tuple(cluster.hosts[seq].node for seq in seqs)
        damage = tuple(Damage("off", node) for node in nodes)
        return Plan(after, refused="quorum", damage=damage, returning=nodes)


class ForgetLost(Operation):
    """The lines of lost machines are deleted, and the machines come back with an empty disk."""

    weight = 5

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {} if cluster.dead else None

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        lost = [seq for seq, host in cluster.hosts.items() if host.lost]
        if not lost:
            return None
        after = replace(cluster.without(*lost), dead=frozenset())
        return Plan(after, renewed=tuple(sorted(cluster.dead)))


class LoseData(Operation):
    """A member's data is gone, incomplete or old; it joins again with the data of the others."""

    weight = 4
    kinds = ("wiped", "emptied", "halved", "rolled back")

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"seq": random.choice(sorted(cluster.voters)), "kind": random.choice(self.kinds)}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        seq = arguments["seq"]
        if seq not in cluster.voters or not cluster.survives(1):
            return None
        host = cluster.hosts[seq]
        after = cluster.changing(seq, rejoin=host.rejoin + 1)
        return Plan(
            after, damage=(Damage(arguments["kind"], host.node),), incident=Incident("drift")
        )


class LoseWrites(Operation):
    """One of three voters is left with acknowledged writes that the others have lost."""

    weight = 6
    voters = 3

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"seq": random.choice(sorted(cluster.voters))}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        seq = arguments["seq"]
        if seq not in cluster.voters or len(cluster.voters) != self.voters or cluster.learners:
            return None
        after = cluster.changing(seq, rejoin=cluster.hosts[seq].rejoin + 1)
        return Plan(after, incident=Incident("lost writes", {"seq": seq}), loses_writes=True)
