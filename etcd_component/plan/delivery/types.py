"""Which clients get their files from an update, and what stays valid until they use them.

A credential rotation *holds* a client's former login or certificate: it keeps the credential valid
until all of the client's `hosts` use the new one.
"""

from dataclasses import dataclass, field

from etcd_component.advice.message import Message
from etcd_component.model import Client
from etcd_component.shared.access.hold import Hold
from etcd_component.state.records.credential_rotation import CredentialRotation, CredentialRotations

__all__ = ["CredentialRotation", "CredentialRotations", "Deferral", "DeliveryPlan"]


@dataclass(frozen=True, slots=True)
class Deferral:
    """An update that does only its urgent work, and then fails.

    Its other steps would invalidate the auth token of a Patroni that may be unable to log in again.
    """

    serving: frozenset[str]
    """The voters that serve clients. The update only writes their files.

    Their other steps stay pending, as do the changes of users and roles.
    """
    leaving: tuple[str, ...]
    """The members that serve no client, and that the update removes before it fails.

    Pulumi itself would not remove them, because a failed update deletes nothing.
    """
    problem: Message
    """The error with which the update ends."""
    rejoining: frozenset[str] = frozenset()
    """Those of `serving` that rejoin to end the alarm CORRUPT. Only their restart stays pending."""


@dataclass(frozen=True, slots=True)
class DeliveryPlan:
    """What an update does for the clients of a cluster after its steps."""

    clients: tuple[Client, ...] = ()
    """The clients that have `hosts`."""
    rotations: CredentialRotations = field(default_factory=CredentialRotations)
    """The rotations that this update begins, and those that earlier updates left unfinished."""
    revoked: frozenset[str] = frozenset()
    """The held serial numbers that are revoked when their rotation ends.

    Any other held serial number comes from an edit that was reverted, and stays valid.
    """
    users: frozenset[str] = frozenset()
    """The held users that are still declared. Any other is deleted when its rotation ends."""

    @property
    def hold(self) -> Hold:
        """The logins and certificates that the steps must keep valid."""
        return self.rotations.hold

    def former_names(self, client: str) -> tuple[str, ...]:
        """Return the names of the clients that this client replaces."""
        return tuple(
            each.client for each in self.rotations.waiting_for(client) if each.client != client
        )

    def changes_password(self, client: Client) -> bool:
        """Return whether etcd may keep another password for a client than the declared one."""
        return client.user.has_password and client.name in self.hold.users
