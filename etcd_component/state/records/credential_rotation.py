"""The record of the logins and certificates that clients may still use."""

from dataclasses import dataclass, field
from functools import reduce
from operator import or_

from etcd_component.model.rbac import Kind
from etcd_component.shared.access.hold import Hold


@dataclass(frozen=True, slots=True)
class CredentialRotation:
    """The unfinished retirement of one client's password, user or certificates."""

    client: str
    """After a rename, this is the former name."""
    kind: Kind
    keys: str
    """The client's prefix or key when the rotation began."""
    hold: Hold
    successors: tuple[str, ...] = ()
    """The clients whose servers must be verified: itself, or those that replace it.

    It has none if they were removed, or lost their `hosts`, after the rotation began.
    """
    passwords: tuple[str, ...] = field(default=(), repr=False)
    """Those that etcd may have for the held user `client`. The first was the last seen to work.

    Empty if that user is not held, or the state's secrets are encrypted.
    """


@dataclass(frozen=True, slots=True)
class CredentialRotations:
    """The unfinished rotations of a cluster.

    An update records them twice under one number: before its steps, and after its delivery.
    """

    unfinished: tuple[CredentialRotation, ...] = ()
    number: int = 0
    """So many updates have had a rotation."""

    @property
    def hold(self) -> Hold:
        """All that they keep valid."""
        return reduce(or_, (each.hold for each in self.unfinished), Hold())

    def of(self, client: str) -> CredentialRotation | None:
        """Return the rotation of what a client has had under this name."""
        return next((each for each in self.unfinished if each.client == client), None)

    def to(self, client: str) -> list[CredentialRotation]:
        """Return those that wait for the servers of a client."""
        return [each for each in self.unfinished if client in each.successors]
