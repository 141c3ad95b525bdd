"""Retired logins and certificates that the members keep valid during a credential rotation.

Together they are called the hold. etcd has only one password for each user, so while a client's
password changes, the client logs in as a temporary *interim user*, `NAME+interim-N`.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.shared.access.names import Names, excluding

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

_INTERIM = "+interim-"
"""The infix of an interim user's name.

Declared names cannot contain `+`, so an interim user never has the name of a declared user.
"""


def interim_user(user: str, number: int = 1) -> str:
    """Return the name under which a client logs in while its own user's password changes."""
    return f"{user}{_INTERIM}{number}"


def lasting_user(name: str) -> str:
    """Return the user that an interim user stands in for, or any other name unchanged."""
    return re.sub(rf"{re.escape(_INTERIM)}[0-9]+$", "", name)


def interim_users(names: Iterable[str]) -> list[str]:
    """Return the names that belong to interim users."""
    return [name for name in names if lasting_user(name) != name]


@dataclass(frozen=True)
class Hold:
    """The logins and certificates that stay valid until clients use their replacements."""

    users: tuple[str, ...] = ()
    """The names of the held users in etcd.

    A held user keeps its current password, and its interim users are held too.
    """
    roles: tuple[str, ...] = ()
    serials: tuple[str, ...] = ()
    """The serial numbers of the held certificates, in hex.

    A held certificate is not added to the revocation list, but one that is already revoked stays
    so.
    """

    @classmethod
    def from_json(cls, values: Mapping[str, Iterable[str]]) -> Hold:
        """Build a hold from the result of `asdict`. Raises KeyError, TypeError, ValueError."""
        serials = tuple(values["serials"])
        if not all(re.fullmatch("[0-9a-fA-F]+", serial) for serial in serials):
            raise ValueError("a serial number is not in hex")
        return cls(tuple(values["users"]), tuple(values["roles"]), serials)

    def keeps_user(self, name: str) -> bool:
        """Return whether `name` is a held user, or the interim user of a held user."""
        return lasting_user(name) in self.users

    def select_held(self, present: Names) -> Names:
        """Return the users and roles in `present` that are held."""
        roles = (name for name in present.roles if name in self.roles)
        return Names(tuple(filter(self.keeps_user, present.users)), tuple(roles))

    def __or__(self, other: Hold) -> Hold:
        return Hold(
            tuple(sorted({*self.users, *other.users})),
            tuple(sorted({*self.roles, *other.roles})),
            tuple(sorted({*self.serials, *other.serials})),
        )

    def __sub__(self, other: Hold) -> Hold:
        return Hold(
            tuple(excluding(self.users, other.users)),
            tuple(excluding(self.roles, other.roles)),
            tuple(excluding(self.serials, other.serials)),
        )

    def __bool__(self) -> bool:
        return bool(self.users or self.roles or self.serials)

    def __str__(self) -> str:
        serials = f"certificate {', '.join(self.serials)}" if self.serials else ""
        return " and ".join(filter(None, (str(Names(self.users, self.roles)), serials)))
