"""Backups, and the ways to get data back."""

from __future__ import annotations

from dataclasses import replace
from random import Random

from dev.walk.model import Cluster
from dev.walk.operations.base import Arguments, Damage, Incident, Operation, Plan, Source


class SwitchBackups(Operation):
    """Enable or disable backups."""

    weight = 2

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"on": not cluster.variables.get("etcd_backup")}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        return Plan(cluster.using(etcd_backup=arguments["on"], etcd_restore=None))


class RestoreBackup(Operation):
    """The cluster gets the data of a backup or a snapshot, perhaps at the second attempt."""

    weight = 16

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {
            "source": random.choice(("backup", "latest", "file")),
            "mistake": random.choice(("", "", "truncated", "altered")),
        }

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        source, mistake = Source(arguments.get("source", "backup")), arguments.get("mistake")
        if cluster.dead or not (source is Source.FILE or cluster.variables.get("etcd_backup")):
            return None
        return Plan(
            cluster.restoring("latest" if source is Source.LATEST else f"<a new {source}>"),
            restores=source,
            incident=Incident("wrong source", {"mistake": mistake}) if mistake else None,
        )


class RestoreAgain(Operation):
    """The restore of the step before is repeated or undone."""

    weight = 100

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"undo": random.choice((True, False))}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        if not cluster.just_restored or cluster.dead:
            return None
        if arguments["undo"]:
            former = f"member.before-restore-{cluster.restores}"
            return Plan(cluster.restoring(former), restores=Source.FORMER)
        return Plan(cluster.restoring("<the same data>"), restores=Source.SAME)


class RestoreSurvivor(Operation):
    """Too many machines die for good, and one of the others has the data."""

    weight = 14

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        count = (len(cluster.voters) + 1) // 2
        if count == len(cluster.voters):
            return None
        voters = random.sample(sorted(cluster.voters), count + 1)
        return {"seq": voters[0], "dead": sorted(voters[1:])}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        survivor, lost = arguments["seq"], set(arguments["dead"])
        voters = cluster.voters.keys()
        if cluster.learners or not {survivor, *lost} <= voters or cluster.survives(len(lost)):
            return None
        after = cluster.restoring(cluster.name(survivor))
        for seq in lost:
            after = after.changing(seq, lost=True)
        dead = [cluster.hosts[seq].node for seq in sorted(lost)]
        return Plan(
            replace(after, dead=cluster.dead.union(dead)),
            damage=tuple(Damage("off", node) for node in dead),
            restores=Source.SURVIVOR,
        )


class ReturnLost(Operation):
    """The machines that a restore has just given up are powered on, and perhaps taken back."""

    weight = 500
    ways = ("connected", "partitioned", "stopped by hand")
    """In the last two they are cut off from the survivors, and form their former quorum."""

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"how": random.choice(self.ways), "rejoin": random.choice((True, True, False))}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        seqs, how = cluster.left_behind, arguments["how"]
        if not seqs or (how != "connected" and len(seqs) <= len(cluster.voters)):
            return None
        after = cluster
        for seq in seqs if arguments["rejoin"] else ():
            host = cluster.hosts[seq]
            after = after.changing(seq, lost=False, rejoin=host.rejoin + 1)
            after = replace(after, dead=after.dead - {host.node})
        return Plan(after, incident=Incident("return", {"how": how}))
