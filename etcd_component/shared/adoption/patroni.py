"""The clusters of Patroni, which it calls scopes, as their keys in etcd show them.

A value may hold a password, so only names and states are taken from it. Source:
`patroni/dcs/__init__.py`.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.shared.values.json_object import json_object

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

V2, V3 = "v2", "v3"
MEMBERS = "members/"
SINGLE_KEYS = ("initialize", "config", "leader", "status", "failsafe", "sync")
"""The keys of a scope that are read, besides those below `MEMBERS`."""
_SIGN = re.compile(r"(/.+/)(?:initialize|members/[^/]+)", re.DOTALL)


@dataclass(frozen=True)
class Server:
    """A member of a scope. Its key expires `Scope.ttl` seconds after Patroni last renewed it."""

    name: str
    is_primary: bool = False
    is_running: bool = True
    """Whether its PostgreSQL runs."""
    is_paused: bool = False


@dataclass(frozen=True)
class Scope:
    """A scope, or one group of a Citus cluster."""

    prefix: str
    """Such as /service/main/, or /service/main/0/ for a group."""
    api: str = V3
    servers: tuple[Server, ...] = ()
    leader: str = ""
    system_id: str = ""
    """That of PostgreSQL; empty until a leader has written it."""
    is_paused: bool | None = None
    """None until a leader has written the configuration."""
    ttl: int = 30
    roster: tuple[str, ...] = ()
    """The slot names of all members that its last leader knew. They do not expire. Empty before
    Patroni 4 or without replication slots, unless the failsafe mode is on."""
    synchronous: tuple[str, ...] = ()
    """The slot names of the last leader and its synchronous standbys."""
    is_standby: bool = False
    """Whether it replicates from another cluster. It then elects no leader while it is paused."""

    @property
    def known(self) -> set[str]:
        """The slot names of all members of which it has a trace."""
        return {*self.roster, *self.synchronous, *(slot_name(each.name) for each in self.servers)}


def slot_name(member: str) -> str:
    """The name of a member's replication slot, which is all that the key `status` has of it."""
    plain = re.sub("[-.]", "_", member.lower())
    return re.sub("[^a-z0-9_]", lambda match: f"u{ord(match[0]):04d}", plain)[:63]


def candidates(keys: Iterable[str]) -> list[str]:
    """The prefixes that may be scopes, to judge by the names of the keys alone."""
    return sorted({match[1] for match in map(_SIGN.fullmatch, keys) if match})


def scopes(values: Mapping[str, str], api: str) -> list[Scope]:
    """The scopes among these keys, in any namespace."""
    found = (_scope(prefix, values, api) for prefix in candidates(values))
    return [scope for scope in found if scope.servers or scope.system_id]


def client_prefix(prefix: str, prefixes: Collection[str]) -> str:
    """The keys that Patroni needs. With Citus, which has a group 0, those of all groups."""
    match = re.fullmatch(r"(/.+/)\d+/", prefix)
    return match[1] if match and f"{match[1]}0/" in prefixes else prefix


def _scope(prefix: str, values: Mapping[str, str], api: str) -> Scope:
    config, status, failsafe, sync = (
        json_object(values.get(prefix + name, ""))
        for name in ("config", "status", "failsafe", "sync")
    )
    members = {
        key.rpartition("/")[2]: json_object(value)
        for key, value in values.items()
        if f"{key.rpartition('/')[0]}/" == prefix + MEMBERS
    }
    servers = (
        Server(
            name,
            is_primary=data.get("role") in ("primary", "master", "promoted"),
            is_running=data.get("state") == "running",
            is_paused=bool(data.get("pause")),
        )
        for name, data in sorted(members.items())
        if "conn_url" in data or "api_url" in data
    )
    system_id, slots = values.get(f"{prefix}initialize", ""), status.get("retain_slots")
    # The key stays, and becomes outdated, when the failsafe mode is turned off.
    roster = [*failsafe] if config.get("failsafe_mode") else []
    synchronous = f"{sync.get('leader') or ''},{sync.get('sync_standby') or ''}".split(",")
    ttl = str(config.get("ttl"))
    return Scope(
        prefix,
        api,
        tuple(servers),
        values.get(f"{prefix}leader", ""),
        system_id if re.fullmatch(r"\d{10,}", system_id) else "",
        bool(config.get("pause")) if config else None,
        int(ttl) if ttl.isdecimal() else Scope.ttl,
        _slot_names(roster + (slots if isinstance(slots, list) else [])),
        _slot_names(synchronous),
        bool(config.get("standby_cluster")),
    )


def _slot_names(names: Iterable[object]) -> tuple[str, ...]:
    return tuple(sorted(map(slot_name, {str(name).strip() for name in names} - {"", "*"})))
