"""The record of the former logins and certificates that clients may still use.

A rotation replaces a client's credentials. Its hold lists the former logins and certificates, which
the members keep valid until the client's servers are verified to use the new ones.
"""

from dataclasses import dataclass, field
from functools import reduce
from operator import or_

from etcd_component.model.rbac import Kind
from etcd_component.shared.access.hold import Hold


@dataclass(frozen=True, slots=True)
class CredentialRotation:
    """The unfinished retirement of one client's password, user or certificates."""

    client: str
    """The client's name. After a rename, this is the previous name."""
    kind: Kind
    keys: str
    """The etcd key or key prefix that the client could access when the rotation began."""
    hold: Hold
    successors: tuple[str, ...] = ()
    """The clients whose servers must be verified: this client, or those that replace it.

    Empty if those clients were removed, or lost their `hosts`, after the rotation began.
    """
    passwords: tuple[str, ...] = field(default=(), repr=False)
    """The passwords that etcd may have for the client's user, the last seen to work first.

    Empty if the hold does not include that user, or the state's secrets are encrypted.
    """


@dataclass(frozen=True, slots=True)
class CredentialRotations:
    """The unfinished rotations of a cluster.

    An update records them twice under one number: before its steps, and after it has delivered the
    clients' files.
    """

    unfinished: tuple[CredentialRotation, ...] = ()
    number: int = 0
    """The number of updates that have had a rotation. It shows which of two records is newer."""

    @property
    def hold(self) -> Hold:
        """The union of the rotations' holds: all that they keep valid."""
        return reduce(or_, (each.hold for each in self.unfinished), Hold())

    def for_client(self, client: str) -> CredentialRotation | None:
        """Return the rotation that retires the credentials of this client name, or None."""
        return next((each for each in self.unfinished if each.client == client), None)

    def waiting_for(self, client: str) -> list[CredentialRotation]:
        """Return the rotations that wait for the servers of a client."""
        return [each for each in self.unfinished if client in each.successors]
