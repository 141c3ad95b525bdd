"""Users, clients and passwords: no member restarts."""

from __future__ import annotations

from random import Random
from typing import Any

from dev.walk.model import GUEST, Cluster
from dev.walk.operations.base import Arguments, Operation, Plan

NAMES = ("app", "next", "old")


def edited(cluster: Cluster, variable: str, name: str, entry: dict[str, Any] | None) -> Cluster:
    """With another entry of a mapping in the inventory; None removes it."""
    entries = {**cluster.variables.get(variable, {}), name: entry}
    return cluster.using(**{variable: {name: value for name, value in entries.items() if value}})


class AddUser(Operation):
    """A user and its role."""

    weight = 2

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"name": random.choice(NAMES)}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        name = arguments["name"]
        if name in cluster.variables.get("etcd_users", {}):
            return None
        permission = {"permission": "readwrite", "prefix": f"/{name}/"}
        after = cluster.using(
            etcd_roles={**cluster.variables.get("etcd_roles", {}), name: [permission]}
        )
        return Plan(edited(after, "etcd_users", name, {"roles": [name]}))


class RemoveUser(Operation):
    """A user leaves, and its role."""

    weight = 2

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        users = sorted(cluster.variables.get("etcd_users", {}))
        return {"name": random.choice(users)} if users else None

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        name = arguments["name"]
        if name not in cluster.variables.get("etcd_users", {}):
            return None
        return Plan(edited(edited(cluster, "etcd_users", name, None), "etcd_roles", name, None))


class ChangeClientPassword(Operation):
    """A client gets another password, which it learns after the update."""

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"name": random.choice(sorted(cluster.variables["etcd_clients"]))}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        client = cluster.variables["etcd_clients"][arguments["name"]]
        generation = client.get("password_generation", 1) + 1
        entry = client | {"password_generation": generation}
        return Plan(edited(cluster, "etcd_clients", arguments["name"], entry))


class RevokeCertificate(Operation):
    """A client gets another certificate, and all former ones are revoked."""

    weight = 2

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        name = arguments.get("name", GUEST)
        client = cluster.variables["etcd_clients"][name]
        old = client.get("cert_generation", 1)
        revoked = [*client.get("revoked", []), old]
        entry = client | {"cert_generation": old + 1, "revoked": revoked}
        return Plan(edited(cluster, "etcd_clients", name, entry))


class ChangeRootPassword(Operation):
    """Another password of root; no generation can be skipped."""

    weight = 2

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {"raise": random.choice((1, 1, 2))}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        old = cluster.variables.get("etcd_root_password_generation", 1)
        after = cluster.using(etcd_root_password_generation=old + arguments["raise"])
        return Plan(after, refused="password" if arguments["raise"] > 1 else "")
