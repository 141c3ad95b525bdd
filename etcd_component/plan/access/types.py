"""Values for what an update does to users, roles and logins, and what it asks of clients."""

from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from etcd_component.advice.clients import Need
from etcd_component.model import Authority, Client
from etcd_component.shared.access.names import Names
from etcd_component.shared.access.removed import RemovedAccess
from etcd_component.shared.restore.access_rules import AccessRules
from etcd_component.state.records.disconnects import UNTRIED, Disconnects

__all__ = ["UNTRIED", "Disconnects"]


class AccessEntry(NamedTuple):
    """A user, a role or a client. A client stands for both its user and its role."""

    kind: Literal["client", "role", "user"]
    name: str

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"


@dataclass(frozen=True, slots=True)
class RootPasswordPlan:
    """What the update does with root's password, which the state keeps by generation."""

    changes: bool
    is_first: bool
    """The stack has no ID yet, so this is the cluster's first generation, whatever its number."""
    is_recorded: bool
    """The state already has root's password of the declared generation."""
    is_corrected: bool
    """The configured password replaces one that a refused adoption has left in the state."""
    releases_next: bool
    """A change was reverted, and the password of the next generation is still protected.

    This update unprotects that password, and the next update deletes it.
    """


@dataclass(frozen=True, slots=True)
class CertLoginsPlan:
    """How the update changes logins by certificate."""

    turns_on: bool
    turns_off: bool
    unfit_cas: tuple[Authority, ...]
    """The declared CAs that were not made for logins by certificate.

    Empty unless a member already allows such logins.
    """
    beginning: tuple[str, ...]
    """The clients that begin to log in by certificate."""
    ending: tuple[str, ...]
    """The clients that have logged in by certificate, and are removed or get a password."""


@dataclass(frozen=True, slots=True)
class RemovedAccessPlan:
    """The users and roles that the stack has removed, which no restore may bring back."""

    finished: RemovedAccess
    """The removals of earlier updates."""
    deleted: Names
    """The users and roles that are no longer declared, except those that Pulumi retains."""
    pending: Names
    """The users and roles that this update removes, or that a credential rotation still holds."""
    in_restore: AccessRules
    """What a restore applies to the restored data.

    Pending removals are not part of it. They keep their own steps, under the rule for Patroni.
    """


@dataclass(frozen=True, slots=True)
class AccessPlan:
    """What the update does to the users, roles and passwords of a cluster."""

    root: RootPasswordPlan
    cert_logins: CertLoginsPlan
    turns_on_auth: bool
    """The update enables authentication in an adopted cluster that has run without it."""
    created: tuple[AccessEntry, ...]
    changed: tuple[AccessEntry, ...]
    removed: tuple[AccessEntry, ...]
    dropped: tuple[AccessEntry, ...]
    """The users and roles to delete in etcd, with a client's former user if its login changes."""
    removals: RemovedAccessPlan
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
    """`etcd_unmanaged_access` changes, which turns the removal of unmanaged users on or off."""
    has_changes: bool
    """A user, a role, a password's generation or `etcd_unmanaged_access` changes."""


@dataclass(frozen=True, slots=True)
class DisconnectPlan:
    """The closing of the clients' connections that follows the steps, if access was taken away."""

    owed: Disconnects = field(default_factory=Disconnects)
    """What is pending after the steps, from this update's edit or from earlier ones."""
    removed: Names = field(default_factory=Names)
    """The users and roles to delete first."""
    may_take_more: bool = False
    """Whether a step or the delivery may take access away that the edit does not name."""


@dataclass(frozen=True, slots=True)
class ClientNeed:
    """Something that clients must do because of the update, and which clients must do it.

    `need` is a row of the table in `advice.clients`.
    """

    need: Need
    users: tuple[str, ...]
    """The users that the row concerns. Empty means all users."""
    clients: tuple[str, ...]
    """The concerned users that are declared as clients."""
    kinds: frozenset[str]
    """The kinds of program that may log in as the concerned users."""
    delivered: tuple[Client, ...]
    """The clients with `hosts` that are concerned, or that replace a concerned user.

    The update itself writes (delivers) the files of these clients.
    """
    by_hand: frozenset[str]
    """The kinds of the concerned programs whose files the update does not deliver."""
