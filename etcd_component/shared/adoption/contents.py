"""What `etcd-node contents` reports: who uses the etcds of a machine, and what is taken there."""

from __future__ import annotations

from dataclasses import dataclass, field

from etcd_component.etcd_api.members import Member
from etcd_component.shared.patroni.scope import Scope

KEY = "stores"
"""A key that the printed document always has."""
DATA_PARENTS = ("/data", "/var/lib")
"""Where the data directory of a new cluster is proposed."""


@dataclass(frozen=True)
class Query:
    """What to read, which goes to standard input as JSON."""

    root_passwords: tuple[str, ...] = field(default=(), repr=False)
    """The passwords that are tried in order, and only if etcd asks for a login."""
    cluster: str = ""
    """The cluster of etcd-node to read; empty for all etcds that etcd-node did not install."""


@dataclass(frozen=True)
class ClusterKeys:
    """The keys of a cluster, as one of its members returns them with the consent of a quorum."""

    pid: int
    cluster_id: int = 0
    """0 if unknown."""
    members: tuple[Member, ...] = ()
    address: str = ""
    """The machine's own IP address that the member advertises; empty if it advertises another."""
    scopes: tuple[Scope, ...] = ()
    others: dict[str, int] = field(default_factory=dict)
    """The number of keys outside the scopes, for each API that it serves."""
    error: str = ""
    """Why there may be more scopes; empty if all keys were read."""
    needs_login: bool = False
    """Whether root's password would end that error."""


@dataclass(frozen=True)
class Contents:
    """The answer of a machine."""

    stores: tuple[ClusterKeys, ...] = ()
    addresses: tuple[str, ...] = ()
    ports: tuple[int, ...] = ()
    """Those that a program listens on, that an etcd advertises, or that a cluster has claimed."""
    names: tuple[str, ...] = ()
    """The cluster names whose unit, configuration or proposed data directory exists."""
