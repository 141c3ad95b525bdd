"""Which keys are Patroni's, and what a restore does with each.

Patroni takes its keys for the present. A replica that `leader` names promotes itself without an
election, an old `config` ends a pause, and an old `sync` admits a replica that lacks commits. So
none of them is taken from the source of a restore. See `patroni/ha.py`.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_component.shared.restore import database_file
from etcd_component.shared.values.json_object import json_object

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping
    from pathlib import Path

    Scopes = Mapping[str, Mapping[str, str]]
    """By prefix, such as /service/main/, the values by the rest of their keys."""

DECISIVE = ("config", "sync", "initialize")
"""These do harm if they lack even the last write."""
LASTING = (*DECISIVE, "status", "optime/leader", "history", "failsafe")
"""These keep their current values."""
_STEERING = ("leader", "failover")
"""Never written, because either would decide an election."""
_NAMES = (*LASTING, *_STEERING)
_MEMBERS = "members/"
_IN_KEY = re.compile(f"/(?:{_MEMBERS}|(?:{'|'.join(_NAMES)})(?![ -~]))".encode())
"""A name ends its key. In a page, a field's tag or a revision follows; neither is printable."""
_FIELDS = {
    "config": {"loop_wait", "retry_timeout", "postgresql", "pause", "synchronous_mode"},
    "status": {"optime"},
    "sync": {"sync_standby"},
}
_MORE_SETTINGS = {"ttl", "failsafe_mode", "maximum_lag_on_failover", "slots", "standby_cluster"}
"""A `config` may have only these, which do not count as proof."""
_PATTERNS = {
    "initialize": "",
    "optime/leader": r"\d+",
    "history": r'\[\[\d+, ?\d+, ?".*',
    "failsafe": r'\{.*/patroni"\}',
}
_SYSTEM_ID = r"[5-9][0-9]{18}|1[0-9]{19}"
"""Its upper 32 bits are the time of `initdb`, so it is larger than a timestamp of any unit."""
_DEFAULT_TTL = 30


@dataclass(frozen=True)
class Change:
    """What becomes of one scope, or one Citus group, in restored data. Names follow the prefix."""

    prefix: str
    deleted: tuple[str, ...]
    lasting: Mapping[str, str] = field(repr=False)
    leased: Mapping[str, str] = field(repr=False)
    """The current members. Without them the primary would drop their replication slots, and a
    replica might not ask the primary before it promotes itself."""
    ttl: int


def read(database: Path) -> dict[str, str]:
    """The keys that are named like Patroni's. Values may hold passwords.

    Raises Damaged, OSError.
    """
    found = database_file.keys(database, _IN_KEY)
    return {text(key): text(value) for key, value in found.items()}


def prefixes_in(database: Path) -> set[str]:
    """The prefixes of the scopes in a file; none if it cannot be read."""
    try:
        return {*proven(scopes(read(database)))}
    except (database_file.Damaged, OSError):
        return set()


def text(content: bytes) -> str:
    """A key or a value as a text, from which the same bytes can be encoded again."""
    return content.decode(errors="surrogateescape")


def scopes(values: Mapping[str, str]) -> dict[str, dict[str, str]]:
    """The scopes, and what may be the remains of one. Only the `proven` ones may be touched."""
    return {
        prefix: keys
        for prefix, keys in _by_prefix(values).items()
        if _is_proven(keys)
        or _signs(keys)
        or _MORE_SETTINGS & json_object(keys.get("config", "")).keys()
    }


def proven(found: Scopes, in_source: Collection[str] = ()) -> Scopes:
    """The scopes that their values prove, or that the source of the restore has proven.

    Other programs have keys of the same names.
    """
    return {
        prefix: keys for prefix, keys in found.items() if prefix in in_source or _is_proven(keys)
    }


def changes(restored: Mapping[str, str], current: Scopes) -> list[Change]:
    """A change for each scope that is in the restored keys or in the current data."""
    past = _by_prefix(restored)
    return [
        _change(prefix, past.get(prefix, {}), current.get(prefix, {}))
        for prefix in sorted({*proven(past), *current})
    ]


def _change(prefix: str, past: Mapping[str, str], current: Mapping[str, str]) -> Change:
    if "initialize" in past and not _is_proven(current):
        # A server with another system ID would exit, and without the key an empty server would
        # create a new database. An empty value causes neither, and the leader fills it in.
        current = {"initialize": "", **current}
    lasting = {name: value for name, value in current.items() if name in LASTING}
    leased = {name: value for name, value in current.items() if name.startswith(_MEMBERS)}
    ttl = str(json_object(current.get("config", "")).get("ttl"))
    return Change(
        prefix,
        tuple(sorted(past.keys() - lasting.keys() - leased.keys())),
        lasting,
        leased,
        int(ttl) if re.fullmatch("[1-9][0-9]{0,5}", ttl) else _DEFAULT_TTL,
    )


def _by_prefix(values: Mapping[str, str]) -> dict[str, dict[str, str]]:
    """A key such as /a/members/sync is listed below both prefixes that it may have."""
    found: dict[str, dict[str, str]] = {}
    for key, value in values.items():
        for name in (*_NAMES, _MEMBERS + key.rpartition("/")[2]):
            if key.startswith("/") and key[1:].endswith(f"/{name}"):
                found.setdefault(key.removesuffix(name), {})[name] = value
    return found


def _is_proven(keys: Mapping[str, str]) -> bool:
    """It takes a member, a system ID of PostgreSQL, or two other values in Patroni's format."""
    return (
        any(_is_member(value) for name, value in keys.items() if name.startswith(_MEMBERS))
        or bool(re.fullmatch(_SYSTEM_ID, keys.get("initialize", "")))
        or _signs(keys) > 1
    )


def _signs(keys: Mapping[str, str]) -> int:
    """The number of values in Patroni's format, apart from members and a system ID."""
    signs = [_FIELDS[name] & json_object(keys[name]).keys() for name in _FIELDS.keys() & keys]
    matches = [re.fullmatch(_PATTERNS[name], keys[name]) for name in _PATTERNS.keys() & keys]
    return sum(map(bool, [*signs, *matches]))


def _is_member(value: str) -> bool:
    member = json_object(value)
    has_database = str(member.get("conn_url")).startswith("postgres") and "state" in member
    return has_database or str(member.get("api_url")).endswith("/patroni")
