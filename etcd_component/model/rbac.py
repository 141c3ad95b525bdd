"""etcd's RBAC: roles with permissions, users, and clients with a role and a user each."""

from dataclasses import dataclass, field
from typing import Final, Literal

from etcd_component.etcd_api.auth import CERT_SUFFIX, key_range
from etcd_component.model.delivery import Delivery

PermissionType = Literal["read", "write", "readwrite"]


Scope = Literal["key", "prefix", "range"]


Kind = Literal["patroni", "vip-manager", "generic", "kubernetes"]


LoginMethod = Literal["password", "certificate"]


@dataclass(frozen=True, slots=True)
class Permission:
    """A permission of a role: a kind of access to a key, a prefix or a range."""

    access: PermissionType
    scope: Scope
    key: str
    """The key, the prefix (empty: all keys), or the first key of the range."""
    range_end: str | None = None
    """The first key after the range; None for other scopes."""

    @property
    def span(self) -> tuple[bytes, bytes]:
        """`key` and `range_end` of etcd's API.

        `range_end` is empty for a single key; both are the byte 0 for all keys.
        """
        return key_range(self.scope, self.key.encode(), (self.range_end or "").encode())


NO_KEYS: Final = Permission("read", "key", "")
"""The stand-in for no permission. It cannot be a real one, because etcd has no empty key."""


@dataclass(frozen=True, slots=True)
class Role:
    """A role. `permissions` are in the order of the inventory."""

    name: str
    permissions: tuple[Permission, ...]


@dataclass(frozen=True, slots=True)
class User:
    """A user. `roles` are sorted."""

    name: str
    roles: tuple[str, ...]
    password: str | None = field(default=None, repr=False)
    """The password; None if it is generated and kept in the state."""
    password_generation: int = 1
    """Counter: a higher value generates a new password."""

    @property
    def has_password(self) -> bool:
        """False for the user of a client that logs in by its certificate."""
        return not self.name.endswith(CERT_SUFFIX)


@dataclass(frozen=True, slots=True)
class Client:
    """A program that uses the cluster. Its user and its role are named after it."""

    name: str
    kind: Kind
    permission: Permission
    """The only permission of its role; `NO_KEYS` if it has all its rights from `roles`."""
    password: str | None = field(default=None, repr=False)
    """The password; None if it is generated and kept in the state."""
    password_generation: int = 1
    """Counter: a higher value generates a new password."""
    cert_generation: int = 1
    """Counter: a higher value issues a new certificate with a new key."""
    revoked: tuple[int, ...] = ()
    """The values of `cert_generation` whose certificates are revoked, sorted."""
    roles: tuple[str, ...] = ()
    """The roles that the client has besides its own, sorted."""
    login: LoginMethod = "password"
    """How the client logs in to etcd. With `certificate`, it has no password."""
    delivery: Delivery | None = None
    """The servers and paths that an update copies the client's files to.

    None if the client has no `hosts`: the user then copies the files.
    """

    @property
    def role(self) -> Role:
        """The client's role."""
        return Role(self.name, () if self.permission == NO_KEYS else (self.permission,))

    @property
    def user(self) -> User:
        """The client's user."""
        name = self.name + (CERT_SUFFIX if self.login == "certificate" else "")
        roles = tuple(sorted({self.name, *self.roles}))
        return User(name, roles, self.password, self.password_generation)
