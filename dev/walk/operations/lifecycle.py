"""The safeguard, repairs, no edit at all, and the end of a cluster."""

from __future__ import annotations

from dataclasses import replace
from random import Random

from dev.walk.model import Cluster
from dev.walk.operations.base import Arguments, Damage, Incident, Operation, Plan
from dev.walk.operations.settings import SETTINGS


class SwitchSafeguard(Operation):
    """Enable or disable the safeguard."""

    weight = 2

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"on": not cluster.guarded}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        return Plan(cluster.using(etcd_safeguard=arguments["on"]))


class SwitchMonitor(Operation):
    """Add or remove the monitor."""

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"on": not cluster.watched} if cluster.watchable else None

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        return Plan(replace(cluster, watched=arguments["on"])) if cluster.watchable else None


class ChangeNothing(Operation):
    """An update without an edit."""

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        return Plan(cluster)


class Repair(Operation):
    """Somebody has changed a machine by hand, and the change is undone."""

    weight = 3
    kinds = ("edited settings", "edited unit", "disabled unit", "deleted agent")

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"seq": random.choice(sorted(cluster.voters)), "kind": random.choice(self.kinds)}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        seq = arguments["seq"]
        if seq not in cluster.voters:
            return None
        host = cluster.hosts[seq]
        after = cluster.changing(seq, repair=host.repair + 1)
        return Plan(
            after, damage=(Damage(arguments["kind"], host.node),), incident=Incident("drift")
        )


class RestoreState(Operation):
    """The stack's state is lost, and that from before the last step is restored."""

    weight = 2

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        before = cluster.before
        if before is None or before.hosts.keys() != cluster.hosts.keys():
            return None
        if before.own_ca != cluster.own_ca:
            return None
        # An older state lacks the identity of a new monitor, so its machine refuses the stack.
        if cluster.watched and not before.watched:
            return None
        differing = {
            name
            for name in {**before.variables, **cluster.variables}
            if before.variables.get(name) != cluster.variables.get(name)
        }
        # Keys, passwords and certificates would be lost with the state.
        if not differing <= {*SETTINGS, "etcd_port", "etcd_peer_port", "etcd_version"}:
            return None
        after = cluster
        for seq, host in cluster.members.items():
            after = after.changing(seq, repair=host.repair + 1)
        return Plan(after, older_state=True)


class LoseState(Operation):
    """The stack's state is lost for good, and a new stack adopts the cluster."""

    weight = 0
    """`Step.draw` chooses it apart from the others."""

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        if cluster.members.keys() != cluster.hosts.keys():
            return None
        after = cluster.using(etcd_restore=None, etcd_ca_trusted=None, etcd_ca_signing=None)
        for seq in cluster.hosts:
            after = after.changing(seq, rejoin=0, repair=0)
        return Plan(replace(after, restores=0, before=None), loses_state=True)


class Destroy(Operation):
    """The cluster is destroyed, and created again with the same inventory, empty or restored."""

    weight = 5

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        keep_data, revive = random.choice(((True, False), (False, False), (False, True)))
        return {"keep_data": keep_data, "revive": revive}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        if cluster.dead or cluster.learners or cluster.has_patroni:
            return None
        return Plan(
            cluster.using(
                etcd_safeguard=cluster.guarded,
                etcd_rm_data=not arguments["keep_data"],
                etcd_restore=None,
            ),
            refused="safeguard" if cluster.guarded else "",
            destroys=True,
            revives=arguments.get("revive", False),
        )
