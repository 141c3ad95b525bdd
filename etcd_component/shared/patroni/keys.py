"""The rules that tell Patroni's keys from other programs' keys of the same names.

Source: `patroni/dcs/__init__.py`.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from etcd_component.shared.values.json_object import json_object

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

MEMBERS = "members/"
NAMES = (
    *("config", "sync", "initialize", "status", "optime/leader", "history", "failsafe"),
    *("leader", "failover"),
)
"""The keys of a scope, besides those below `MEMBERS`."""
_CANDIDATE = re.compile(r"(/.+/)(?:initialize|members/[^/]+)", re.DOTALL)
_FIELDS = {
    "config": {"loop_wait", "retry_timeout", "postgresql", "pause", "synchronous_mode"},
    "status": {"optime"},
    "sync": {"sync_standby"},
}
_PATTERNS = {
    "initialize": "",
    "optime/leader": r"\d+",
    "history": r'\[\[\d+, ?\d+, ?".*',
    "failsafe": r'\{.*/patroni"\}',
}
_SYSTEM_ID = r"[5-9][0-9]{18}|1[0-9]{19}"
"""A pattern for PostgreSQL's system ID.

The ID's upper 32 bits are the time of `initdb`. That makes it larger than a current timestamp in
any unit, so another program's timestamp does not match.
"""


def decode(content: bytes) -> str:
    """Decode a key or a value so that the same bytes can be encoded again."""
    return content.decode(errors="surrogateescape")


def candidates(keys: Iterable[str]) -> set[str]:
    """Return the prefixes that may be scopes, to judge by the names of the keys alone."""
    return {match[1] for match in map(_CANDIDATE.fullmatch, keys) if match}


def group_by_prefix(values: Mapping[str, str]) -> dict[str, dict[str, str]]:
    """Group the keys that have Patroni's names by their scope's prefix.

    An ambiguous key such as /a/members/sync is listed below both prefixes that it may have.
    """
    found: dict[str, dict[str, str]] = {}
    for key, value in values.items():
        for name in (*NAMES, MEMBERS + key.rpartition("/")[2]):
            if key.startswith("/") and key[1:].endswith(f"/{name}"):
                found.setdefault(key.removesuffix(name), {})[name] = value
    return found


def is_proven(keys: Mapping[str, str]) -> bool:
    """Return whether the keys below a prefix are certainly those of a Patroni scope.

    They must include a member, PostgreSQL's system ID, or two other values in Patroni's format.
    """
    return (
        any(_is_member(value) for name, value in keys.items() if name.startswith(MEMBERS))
        or bool(re.fullmatch(_SYSTEM_ID, keys.get("initialize", "")))
        or count_signs(keys) > 1
    )


def count_signs(keys: Mapping[str, str]) -> int:
    """Count the values in Patroni's format, apart from members and a system ID."""
    fields = [_FIELDS[name] & json_object(keys[name]).keys() for name in _FIELDS.keys() & keys]
    matches = [re.fullmatch(_PATTERNS[name], keys[name]) for name in _PATTERNS.keys() & keys]
    return sum(map(bool, [*fields, *matches]))


def _is_member(value: str) -> bool:
    member = json_object(value)
    has_database = str(member.get("conn_url")).startswith("postgres") and "state" in member
    return has_database or str(member.get("api_url")).endswith("/patroni")
