"""The decision on what a restore does with each of Patroni's keys.

Patroni assumes that its keys are current. A replica that `leader` names promotes itself without an
election, an old `config` ends a pause, and an old `sync` admits a replica that lacks commits. So
none of the keys is taken from the source of a restore. See `patroni/ha.py`.

Without current keys, Patroni cannot tell which replicas lag, so the scope's election is blocked.
A scope that has no database yet looks the same, so its user must delete `initialize` afterwards.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_component.shared.patroni.election_block import STATUS, is_block, with_block
from etcd_component.shared.patroni.keys import (
    MEMBERS,
    NAMES,
    count_signs,
    decode,
    group_by_prefix,
    is_proven,
)
from etcd_component.shared.patroni.parser import parse_positive
from etcd_component.shared.patroni.scope import Scope
from etcd_component.shared.restore import database_file
from etcd_component.shared.values.json_object import json_object

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping
    from pathlib import Path

    Scopes = Mapping[str, Mapping[str, str]]
    """By prefix, such as /service/main/, the values by the rest of their keys."""

DECISIVE = ("config", "sync", "initialize")
"""The keys that do harm if they are out of date by even one write."""
LASTING = (*DECISIVE, "status", "optime/leader", "history", "failsafe")
"""The keys whose current values a restore carries over into the restored data.

`leader` and `failover` are left out, because they would decide Patroni's next election.
"""
_IN_KEY = re.compile(f"/(?:{MEMBERS}|(?:{'|'.join(NAMES)})(?![ -~]))".encode())
"""A pattern that finds the names of Patroni's keys, in a key or in a raw page of the database.

It requires that no printable character follows a name such as `config`. In a key, the name is at
the end. In a page, a field's tag or a revision follows, and neither is printable.
"""
_MORE_SETTINGS = {"ttl", "failsafe_mode", "maximum_lag_on_failover", "slots", "standby_cluster"}
"""Further settings of Patroni, which may be the only ones in a `config` key.

They suggest that the prefix is a scope, but do not prove it.
"""


@dataclass(frozen=True)
class ScopeChange:
    """What a restore does to one scope or Citus group. Key names are relative to the prefix."""

    prefix: str
    deleted: tuple[str, ...]
    lasting: Mapping[str, str] = field(repr=False)
    leased: Mapping[str, str] = field(repr=False)
    """The keys of the current members, which are written with a lease.

    Without them the primary would drop the members' replication slots, and a replica might promote
    itself without asking the primary.
    """
    ttl: int

    @property
    def blocks_election(self) -> bool:
        """Whether it writes a block, which may be that of an earlier restore."""
        return is_block(self.lasting.get(STATUS, ""))


def read(database: Path) -> dict[str, str]:
    """Read the keys that are named like Patroni's. Raises Damaged, OSError.

    The values may hold passwords.
    """
    found = database_file.find_keys(database, _IN_KEY)
    return {decode(key): decode(value) for key, value in found.items()}


def prefixes_in(database: Path) -> set[str]:
    """Return the prefixes of the scopes in a database file; none if it cannot be read."""
    try:
        return {*select_proven(find_scopes(read(database)))}
    except (database_file.Damaged, OSError):
        return set()


def find_scopes(values: Mapping[str, str]) -> dict[str, dict[str, str]]:
    """Return the keys of each scope by prefix, including what may only be a scope's remains.

    A restore may change only the scopes that `select_proven` picks from these.
    """
    return {
        prefix: keys
        for prefix, keys in group_by_prefix(values).items()
        if is_proven(keys)
        or count_signs(keys)
        or _MORE_SETTINGS & json_object(keys.get("config", "")).keys()
    }


def select_proven(found: Scopes, in_source: Collection[str] = ()) -> Scopes:
    """Return the scopes that are certainly Patroni's, by their values or by `in_source`.

    `in_source` has the prefixes of the proven scopes in the restore's source. Proof is needed
    because other programs have keys of the same names.
    """
    return {
        prefix: keys for prefix, keys in found.items() if prefix in in_source or is_proven(keys)
    }


def list_changes(
    restored: Mapping[str, str],
    current: Scopes,
    *,
    uncertain: Collection[str] = (),
    declared: Collection[str] = (),
) -> list[ScopeChange]:
    """Return a change for each scope that is in the restored keys or in the current data.

    `uncertain` has the prefixes whose keys in `current` may be outdated. `declared` has the
    prefixes of clients that may have had a scope in data that is lost.
    """
    past = group_by_prefix(restored)
    found = sorted({*select_proven(past), *current})
    changes = [
        _change(each, past.get(each, {}), current.get(each, {}), is_uncertain=each in uncertain)
        for each in found
    ]
    unseen = (each for each in declared if not any(prefix.startswith(each) for prefix in found))
    return changes + [_change(each, {}, {}, is_uncertain=True) for each in sorted(unseen)]


def _change(
    prefix: str, past: Mapping[str, str], current: Mapping[str, str], *, is_uncertain: bool
) -> ScopeChange:
    # Without `initialize`, an empty server would create a new database and lead. With the source's
    # system ID, a server that has another would exit. An empty value causes neither, and a server
    # with data fills it in.
    current = {"initialize": "", **current}
    if is_uncertain or STATUS not in current:
        current = {**current, STATUS: with_block(current.get(STATUS, ""))}
    lasting = {name: value for name, value in current.items() if name in LASTING}
    leased = {name: value for name, value in current.items() if name.startswith(MEMBERS)}
    return ScopeChange(
        prefix,
        tuple(sorted(past.keys() - lasting.keys() - leased.keys())),
        lasting,
        leased,
        parse_positive(json_object(current.get("config", "")).get("ttl"), Scope.ttl),
    )
