"""A set of etcd users and roles, by name."""

from __future__ import annotations

import shlex
from collections.abc import Iterable
from dataclasses import dataclass


@dataclass(frozen=True)
class Names:
    """Users and roles, by name."""

    users: tuple[str, ...] = ()
    roles: tuple[str, ...] = ()

    def excluding(self, others: Names) -> Names:
        """Return the users and roles that are not in `others`."""
        return Names(
            tuple(excluding(self.users, others.users)), tuple(excluding(self.roles, others.roles))
        )

    def among(self, others: Names) -> Names:
        """Return the users and roles that are in `others` too."""
        return self.excluding(self.excluding(others))

    @property
    def deletion(self) -> str:
        """The commands that delete these users and roles, as the words of a message."""
        kinds = (("user", self.users), ("role", self.roles))
        commands = (f"{kind} delete {shlex.quote(name)}" for kind, each in kinds for name in each)
        return " and ".join(f"`etcdctl {command}`" for command in commands)

    def __bool__(self) -> bool:
        return bool(self.users or self.roles)

    def __str__(self) -> str:
        kinds = (("user", self.users), ("role", self.roles))
        return " and ".join(f"{kind} {', '.join(names)}" for kind, names in kinds if names)


def excluding(names: Iterable[str], others: Iterable[str]) -> list[str]:
    """Return the names that are not in `others`, without duplicates."""
    left_out = set(others)
    return [name for name in dict.fromkeys(names) if name not in left_out]
