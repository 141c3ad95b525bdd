"""The users and roles that a stack has removed from etcd, which a restore removes again."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from etcd_component.shared.access.names import Names
from etcd_component.shared.io.printable import RESULT_PREFIX
from etcd_component.shared.values.json_object import json_object

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

UNKNOWN_TIME = 0
_DOUBT = 24 * 3600
"""The seconds after a recorded removal in which a backup may still have the removed user.

The time is that of the update's start, and the clock that names a backup may differ.
"""
_PRUNED = RESULT_PREFIX + '{"event": "pruned", '


@dataclass(frozen=True)
class RemovedAccess:
    """The time of each name's last removal, in seconds since 1970, or `UNKNOWN_TIME`."""

    users: Mapping[str, int] = field(default_factory=dict)
    roles: Mapping[str, int] = field(default_factory=dict)

    @classmethod
    def from_json(cls, values: Mapping[str, Any]) -> RemovedAccess:
        """Build the record from the result of `asdict`, whose numbers Pulumi may make floats."""
        users, roles = (values.get(kind) or {} for kind in ("users", "roles"))
        return cls(*({name: int(at) for name, at in each.items()} for each in (users, roles)))

    @classmethod
    def at(cls, time: float, names: Names) -> RemovedAccess:
        """Build the record of names that were removed at one time."""
        return cls(dict.fromkeys(names.users, int(time)), dict.fromkeys(names.roles, int(time)))

    @classmethod
    def from_events(cls, output: str) -> RemovedAccess:
        """Build the record from the lines of `as_events` in a step's output."""
        found = cls()
        for line in output.splitlines():
            if line.startswith(_PRUNED):
                found |= cls.from_json(json_object(line[len(RESULT_PREFIX) :]))
        return found

    def as_events(self) -> Iterator[str]:
        """Yield a line for each name. It starts like a step's result, so no release shows it."""
        for kind, times in (("users", self.users), ("roles", self.roles)):
            for name, time in times.items():
                yield RESULT_PREFIX + json.dumps({"event": "pruned", kind: {name: time}})

    @property
    def names(self) -> Names:
        """All names, sorted."""
        return self.removed_since(UNKNOWN_TIME)

    def removed_since(self, taken: float) -> Names:
        """Return the names that may have been removed after a backup was `taken`.

        In a later backup, such a name belongs to a user or role that was created by hand.
        """

        def select(times: Mapping[str, int]) -> tuple[str, ...]:
            return tuple(
                name
                for name, time in sorted(times.items())
                if time == UNKNOWN_TIME or taken <= time + _DOUBT
            )

        return Names(select(self.users), select(self.roles))

    def excluding(self, names: Names) -> RemovedAccess:
        """Return the record without these names."""
        left = self.names.excluding(names)
        return RemovedAccess(
            {name: self.users[name] for name in left.users},
            {name: self.roles[name] for name in left.roles},
        )

    def __or__(self, other: RemovedAccess) -> RemovedAccess:
        return RemovedAccess(_latest(self.users, other.users), _latest(self.roles, other.roles))

    def __bool__(self) -> bool:
        return bool(self.users or self.roles)


def _latest(one: Mapping[str, int], other: Mapping[str, int]) -> dict[str, int]:
    return {name: max(one.get(name, 0), other.get(name, 0)) for name in sorted({*one, *other})}
