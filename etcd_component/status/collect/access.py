"""Users and roles: as declared in the stack, as etcd has them, and how the two differ."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from etcd_component import model
from etcd_component.etcd_api.auth import prefix_end
from etcd_component.etcd_api.caller import call_each
from etcd_component.model import ROOT
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.access.names import Names
from etcd_component.shared.access.permissions import RangePermission, covers, parse_permissions

Call = Callable[[str, Mapping[str, Any]], Mapping[str, Any]]
"""A function that calls etcd's gateway as root.

It takes a path and a body, and returns the answer.
"""


@dataclass(frozen=True, slots=True)
class UsersAndRoles:
    """Users and roles, without root and its role."""

    users: Mapping[str, frozenset[str]] = field(default_factory=dict)
    """Role names by user."""
    roles: Mapping[str, frozenset[RangePermission]] = field(default_factory=dict)

    def writers(self, prefix: str) -> list[str]:
        """Return the users whose roles allow writing all keys below a prefix.

        The role root is not taken into account.
        """
        first = prefix.encode(errors="surrogateescape")
        span = first, prefix_end(first)
        return [
            user
            for user, roles in self.users.items()
            if covers((each for role in roles for each in self.roles.get(role, ())), "write", *span)
        ]


def parse_declared(document: Mapping[str, Any]) -> UsersAndRoles | None:
    """Parse the users and roles in a cluster's `desired` output; None if the output is empty.

    `render.desired_state` defines the format.
    """
    if not document:
        return None
    return UsersAndRoles(
        {name: frozenset(roles) for name, roles in document["users"].items()},
        {
            name: frozenset(
                RangePermission.from_bytes(entry[0], *model.Permission(*entry).span)
                for entry in permissions
            )
            for name, permissions in document["roles"].items()
        },
    )


def fetch(call: Call) -> UsersAndRoles:
    """Return the users and roles that etcd has. Raises what `call` raises."""

    def fetch_each(kind: str, field_name: str) -> Iterator[tuple[str, Mapping[str, Any]]]:
        names = [each for each in call(f"auth/{kind}/list", {}).get(f"{kind}s", []) if each != ROOT]
        answers = call_each(call, f"auth/{kind}/get", [{field_name: each} for each in names])
        return zip(names, answers, strict=True)

    return UsersAndRoles(
        {name: frozenset(user.get("roles", [])) for name, user in fetch_each("user", "name")},
        {name: frozenset(parse_permissions(role)) for name, role in fetch_each("role", "role")},
    )


def find_unmanaged(desired: UsersAndRoles, actual: UsersAndRoles, hold: Hold) -> Names:
    """Return the users and roles that are neither declared nor kept by a credential rotation."""
    present = Names(tuple(sorted(actual.users)), tuple(sorted(actual.roles)))
    present = present.excluding(hold.select_held(present))
    return present.excluding(Names(tuple(desired.users), tuple(desired.roles)))


def describe_differences(desired: UsersAndRoles, actual: UsersAndRoles) -> Iterator[str]:
    """Yield a message for each declared role and user that is missing or differs."""
    for role, grants in sorted(desired.roles.items()):
        if role not in actual.roles:
            yield f"role {role} is missing"
        elif actual.roles[role] != grants:
            yield f"role {role} has other permissions than declared"
    for user, roles in sorted(desired.users.items()):
        if user not in actual.users:
            yield f"user {user} is missing"
        elif actual.users[user] != roles:
            names = ", ".join(sorted(actual.users[user])) or "none"
            yield f"user {user} has other roles than declared: {names}"
