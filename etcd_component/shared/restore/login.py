"""A login that must work as soon as a restored cluster starts."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_component.etcd_api.auth import NO_END, ROOT
from etcd_component.shared.access.permissions import parse_permissions

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from etcd_component.shared.access.permissions import RangePermission


@dataclass(frozen=True)
class EtcdLogin:
    """A user with its secret and roles, which restored data must accept at once.

    Patroni demotes its primary as soon as its login fails, before release 5 even in failsafe mode.
    """

    name: str
    secret: Mapping[str, str] = field(repr=False)
    """`password` or `hashedPassword`, as etcd's API takes it; empty without a password."""
    roles: Mapping[str, Sequence[Mapping[str, str]]]
    """The permissions of each role, as etcd's API takes them."""


def writers(logins: Iterable[EtcdLogin], prefixes: Collection[str]) -> Iterator[EtcdLogin]:
    """Yield the logins that may write to one of these scopes, with only the roles that allow it."""
    keys = [f"{prefix}leader".encode(errors="surrogateescape") for prefix in prefixes]
    for login in logins:
        roles = {
            role: granted
            for role, granted in login.roles.items()
            # Always keep the role root: it permits everything, although it lists no permissions.
            if role == ROOT
            or any(
                _may_write(each, key)
                for each in parse_permissions({"perm": granted})
                for key in keys
            )
        }
        if roles:
            yield EtcdLogin(login.name, login.secret, roles)


def _may_write(permission: RangePermission, key: bytes) -> bool:
    first, end = permission.span
    return permission.access != "read" and first <= key and (end == NO_END or key < end)
