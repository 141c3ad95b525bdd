"""Settings, ports and versions: each a rolling restart."""

from __future__ import annotations

from random import Random

from dev.lab.releases import ASCENDING
from dev.walk.model import Cluster
from dev.walk.operations.base import Arguments, Operation, Plan

SETTINGS = {
    "etcd_snapshot_count": (500, 10000, 20000),
    "etcd_heartbeat_interval": (100, 150),
    "etcd_log_level": ("info", "warn"),
    "etcd_compaction_retention": ("24h", "1h"),
    "etcd_auth_token": ("simple", "jwt"),
}
PORTS = ((2379, 2380), (2479, 2480), (2579, 2480))


class ChangeSetting(Operation):
    """One setting of etcd."""

    weight = 3

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        name = random.choice(sorted(SETTINGS))
        return {"name": name, "value": random.choice(SETTINGS[name])}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        return Plan(cluster.using(**{arguments["name"]: arguments["value"]}))


class ChangePorts(Operation):
    """The ports for clients and peers."""

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        client, peer = random.choice(PORTS)
        return {"client": client, "peer": peer}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        return Plan(cluster.using(etcd_port=arguments["client"], etcd_peer_port=arguments["peer"]))


class ChangeVersion(Operation):
    """Another release, up or down; a minor version cannot be skipped."""

    weight = 3

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        others = [version for version in ASCENDING if version != cluster.variables["etcd_version"]]
        return {"version": random.choice(others)}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        old = ASCENDING.index(cluster.variables["etcd_version"])
        skipped = abs(ASCENDING.index(arguments["version"]) - old) > 1
        after = cluster.using(etcd_version=arguments["version"])
        return Plan(after, refused="minor" if skipped else "")
