"""The report of `etcd-node contents`: who uses a machine's etcds, and what is in use there."""

from __future__ import annotations

from dataclasses import dataclass, field

from etcd_component.etcd_api.members import Member
from etcd_component.shared.patroni.scope import Scope

KEY = "stores"
"""A key that the report's JSON document always has."""
DATA_PARENTS = ("/data", "/var/lib")
"""The directories in which a data directory is proposed for a new cluster."""


@dataclass(frozen=True)
class Query:
    """The request, which the command reads from standard input as JSON."""

    root_passwords: tuple[str, ...] = field(default=(), repr=False)
    """The passwords that are tried in order, and only if etcd asks for a login."""
    cluster: str = ""
    """The name of the cluster to read, which etcd-node has installed.

    If empty, all etcds that etcd-node did not install are read.
    """
    may_read_file: bool = False
    """Whether the scopes come from the database file if no login works. That needs a `cluster`."""


@dataclass(frozen=True)
class ClusterKeys:
    """The keys of a cluster, from a linearizable read on one of its members."""

    pid: int
    cluster_id: int = 0
    """0 if unknown."""
    members: tuple[Member, ...] = ()
    address: str = ""
    """The IP address of this machine that the member advertises.

    Empty if the member advertises only loopback, or an address that no interface of the machine
    has.
    """
    scopes: tuple[Scope, ...] = ()
    others: dict[str, int] = field(default_factory=dict)
    """The number of keys outside Patroni's scopes, for each API that the member serves."""
    error: str = ""
    """Why `scopes` may be incomplete; empty if all keys were read."""
    needs_login: bool = False
    """Whether `error` only says that etcd requires a login, so root's password would help."""


@dataclass(frozen=True)
class Contents:
    """The report of one machine."""

    stores: tuple[ClusterKeys, ...] = ()
    addresses: tuple[str, ...] = ()
    ports: tuple[int, ...] = ()
    """The ports in use: listened on, advertised by an etcd, or reserved for a cluster."""
    names: tuple[str, ...] = ()
    """The cluster names whose unit, configuration or proposed data directory exists."""
