"""Values for what an update does to users, roles and logins, and what it asks of clients."""

from dataclasses import dataclass
from typing import Literal, NamedTuple

from etcd_component.advice.clients import Need
from etcd_component.model import Authority, Client


class AccessEntry(NamedTuple):
    """An entry names a user, a role, or a client, which stands for its user and its role."""

    kind: Literal["client", "role", "user"]
    name: str

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"


@dataclass(frozen=True, slots=True)
class RootPasswordPlan:
    """The state keeps root's password by generation. The update applies the declared one."""

    changes: bool
    is_first: bool
    """The stack has no ID yet, so no generation comes before this one."""
    is_recorded: bool
    """The state already has a password of this generation."""
    is_corrected: bool
    """The configured password replaces one that a refused adoption has left in the state."""
    releases_next: bool
    """A change was taken back. The update unprotects its password, and the next one deletes it."""


@dataclass(frozen=True, slots=True)
class CertLoginsPlan:
    """The update allows or ends logins by certificate."""

    turns_on: bool
    turns_off: bool
    unfit_cas: tuple[Authority, ...]
    """The declared CAs that are not for logins, although a member allows such logins now."""
    beginning: tuple[str, ...]
    """The clients that begin to log in by certificate."""
    ending: tuple[str, ...]
    """The clients that have logged in by certificate, and are removed or get a password."""


@dataclass(frozen=True, slots=True)
class AccessPlan:
    """The update does this to the users, roles and passwords of a cluster."""

    root: RootPasswordPlan
    cert_logins: CertLoginsPlan
    turns_on_auth: bool
    """An adopted cluster has run without authentication so far."""
    created: tuple[AccessEntry, ...]
    changed: tuple[AccessEntry, ...]
    removed: tuple[AccessEntry, ...]
    dropped: tuple[AccessEntry, ...]
    """etcd deletes these users and roles, including a client's former user if its login changes."""
    switching_clients: tuple[Client, ...]
    """The clients that change from a password to a login by certificate, or back."""
    password_changes: tuple[str, ...]
    """The existing users that get another password. Root is not among them."""
    has_uncompared_passwords: bool
    """The state does not reveal whether a configured password changes."""
    restricted_users: tuple[str, ...]
    """The users that stay, and lose a permission."""
    restricts_roles: bool
    """A role loses a permission or is removed. Unmanaged users may have it too."""
    switches_pruning: bool
    """`etcd_unmanaged_access` changes."""
    has_changes: bool
    """A user, a role, the generation of a password or the pruning changes."""


@dataclass(frozen=True, slots=True)
class ClientNeed:
    """A row of `advice.clients` applies to the update."""

    need: Need
    users: tuple[str, ...]
    """The row concerns these users, or all if there is none."""
    clients: tuple[str, ...]
    """The users among them that are declared as clients."""
    kinds: frozenset[str]
    """The programs behind those users may be of these kinds."""
    delivered: tuple[Client, ...]
    """The clients that have `hosts`, and are among those users or take their place."""
    by_hand: frozenset[str]
    """The programs behind the other users may be of these kinds."""
