"""The model of the cluster in a walk. It shares no code with the product."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Self

from dev.clients.patroni_layouts import DEBIAN

WRITER = "writer"
"""The client whose reads and writes are checked."""
GUEST = "guest"
"""The client whose certificates are revoked."""
PATRONI = "pg-main"
"""The client of the database servers, if the walk has them."""

MONITOR = -1
"""Position of the monitor's machine."""
SERVERS = (11, 12)
"""Positions of the database servers."""

Variables = Mapping[str, Any]


@dataclass(frozen=True)
class Host:
    """A line of the inventory."""

    node: int
    """Position of its machine in the lab, counted from 0."""
    learner: bool = False
    lost: bool = False
    rejoin: int = 0
    repair: int = 0

    def parameters(self, seq: int) -> dict[str, Any]:
        """Its variables in the inventory."""
        variables = {
            "etcd_learner": self.learner,
            "etcd_lost": self.lost,
            "etcd_rejoin": self.rejoin,
            "etcd_repair": self.repair,
        }
        return {"etcd_seq": seq} | {name: value for name, value in variables.items() if value}


def initial_variables(version: str, *, patroni: bool = False) -> dict[str, Any]:
    """Settings of a new cluster, with the clients that every walk has, and perhaps Patroni."""
    database = {"kind": "patroni", "prefix": "/pg/main/", "config": DEBIAN.argument}
    return {
        "etcd_cluster": "etcd",
        "etcd_version": version,
        # Less than the disks have.
        "etcd_quota": "1GiB",
        "etcd_clients": {
            WRITER: {"kind": "generic", "prefix": "/walk/"},
            GUEST: {"kind": "generic", "prefix": "/guest/"},
            **({PATRONI: database} if patroni else {}),
        },
    }


@dataclass(frozen=True)
class Cluster:
    """The inventory, and facts that it does not contain."""

    hosts: Mapping[int, Host]
    """By number (`etcd_seq`)."""
    variables: Variables = field(default_factory=dict)
    nodes: int = 5
    """How many machines the lab has."""
    last: int = 0
    """The highest number that was ever used."""
    restores: int = 0
    """Number of restores so far."""
    dead: frozenset[int] = frozenset()
    """Machines that were lost and are not yet replaced by new ones."""
    watchable: bool = False
    """Whether the lab has a machine for a monitor."""
    watched: bool = False
    """Whether the stack has a monitor."""
    own_ca: int = 0
    """The number of the certificate in `etcd_ca_cert`; 0 with generated CAs."""
    before: Cluster | None = field(default=None, compare=False)
    """The inventory of the step before."""

    @property
    def members(self) -> dict[int, Host]:
        """Hosts that are members at rest."""
        return {seq: host for seq, host in self.hosts.items() if not host.lost}

    @property
    def voters(self) -> dict[int, Host]:
        """Members that vote."""
        return {seq: host for seq, host in self.members.items() if not host.learner}

    @property
    def learners(self) -> dict[int, Host]:
        """Members that do not vote."""
        return {seq: host for seq, host in self.members.items() if host.learner}

    @property
    def free(self) -> list[int]:
        """Machines on which nothing runs."""
        taken = {host.node for host in self.hosts.values()} | self.dead
        return [node for node in range(self.nodes) if node not in taken]

    @property
    def guarded(self) -> bool:
        """Whether the safeguard is on."""
        return bool(self.variables.get("etcd_safeguard"))

    @property
    def is_guarded_by_default(self) -> bool:
        """Whether a destroy is refused only because the cluster has clients."""
        return "etcd_safeguard" not in self.variables

    @property
    def has_patroni(self) -> bool:
        """Whether it serves Patroni on `SERVERS`, and is managed over OpenSSH with sudo."""
        return PATRONI in self.variables.get("etcd_clients", {})

    @property
    def keeps_data(self) -> bool:
        """Whether a member that is uninstalled leaves its data on its machine."""
        return not self.variables.get("etcd_rm_data", True)

    @property
    def defrag(self) -> Any:
        """The value of `etcd_defrag`; None without timers."""
        return self.variables.get("etcd_defrag")

    @property
    def users(self) -> set[str]:
        """The users in etcd, with those of clients and timers."""
        declared = {*self.variables["etcd_clients"], *self.variables.get("etcd_users", {})}
        timers = {"etcd-backup": self.variables.get("etcd_backup"), "etcd-defrag": self.defrag}
        return {"root", *declared, *(user for user, is_on in timers.items() if is_on)}

    @property
    def just_restored(self) -> bool:
        """Whether the step before was a restore."""
        return self.before is not None and self.before.restores < self.restores

    @property
    def left_behind(self) -> list[int]:
        """The members that a restore in the step before has given up."""
        if self.before is None or not self.just_restored:
            return []
        return sorted(self.before.members.keys() - self.members.keys())

    def survives(self, failed: int) -> bool:
        """Whether the voters keep a majority when so many of them fail."""
        return 2 * (len(self.voters) - failed) > len(self.voters)

    def using(self, **variables: Any) -> Self:
        """With other variables; None removes one."""
        merged = {**self.variables, **variables}
        kept = {name: value for name, value in merged.items() if value is not None}
        return replace(self, variables=kept)

    def restoring(self, source: str, number: int = 0) -> Self:
        """With a restore that was not done yet, by default under the next number."""
        number = number or self.restores + 1
        return replace(self.using(etcd_restore={"from": source, "number": number}), restores=number)

    def restoring_from(self, source: str) -> Self:
        """With another source for the same restore."""
        return self.restoring(source, self.restores)

    def changing(self, seq: int, **parameters: Any) -> Self:
        """With another line for a host."""
        return replace(self, hosts={**self.hosts, seq: replace(self.hosts[seq], **parameters)})

    def adding(self, *nodes: int, learner: bool = False) -> Self:
        """With new hosts on these machines, under numbers that were never used."""
        added = {
            self.last + offset: Host(node, learner) for offset, node in enumerate(nodes, start=1)
        }
        return replace(self, hosts={**self.hosts, **added}, last=self.last + len(nodes))

    def without(self, *seqs: int) -> Self:
        """With these lines deleted."""
        return replace(
            self, hosts={seq: host for seq, host in self.hosts.items() if seq not in seqs}
        )

    def name(self, seq: int) -> str:
        """An instance's name."""
        return f"{self.variables['etcd_cluster']}-{seq}"

    def config(self, addresses: Mapping[int, str]) -> dict[str, Any]:
        """The stack's configuration, given the address of each machine."""
        hosts = {addresses[host.node]: host.parameters(seq) for seq, host in self.hosts.items()}
        # An update refuses to take these defaults in place of a recorded choice.
        stated = {"etcd_clients": {}, "etcd_users": {}, "etcd_roles": {}, "etcd_rm_data": True}
        variables: dict[str, Any] = {**stated, **self.variables}
        config: dict[str, Any] = {"inventory": {"etcd": {"hosts": hosts, "vars": variables}}}
        if self.has_patroni:
            clients, servers = variables["etcd_clients"], [addresses[each] for each in SERVERS]
            variables["etcd_clients"] = clients | {PATRONI: clients[PATRONI] | {"hosts": servers}}
            config |= {"sshTransport": "openssh", "sshUser": "admin"}
        if self.own_ca:
            config["etcd_ca_cert"] = f"<certificate {self.own_ca} for etcd_ca_key>"
        if self.watched:
            host = addresses[MONITOR]
            config["etcd_monitor"] = {"host": host, "listen": f"{host}:8428"}
        return config
