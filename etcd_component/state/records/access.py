"""The record of a cluster's passwords.

A generation is the number that the user increments to replace a password. A user is held while a
hold keeps its former login valid, until the client's servers use the new credentials.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from etcd_component.state.records.credential_rotation import CredentialRotations
from etcd_component.state.records.disconnects import Disconnects

Grants = list[str] | list[list[str]]
"""The roles of a user, or the permissions of a role as `render.access.permission_words`."""


@dataclass(frozen=True, slots=True)
class AccessRecord:
    """A cluster's users and passwords. Passwords are missing or empty if they are encrypted."""

    prunes: bool = False
    """Whether the last update was told to remove the etcd users and roles that are not declared."""
    root_passwords: Mapping[int, str] = field(default_factory=dict, repr=False)
    """Root's passwords by generation.

    A destroy deletes them only after it has uninstalled the nodes.
    """
    protected_generations: frozenset[int] = frozenset()
    """The generations in `root_passwords` that Pulumi refuses to delete."""
    applied_root_password: str = field(default="", repr=False)
    """The password of root that an update last set in etcd."""
    root_generation: int = 0
    """The newest generation of root's password that etcd has or may have; 0 if none is known."""
    is_root_changing: bool = False
    """Whether root has a new password that is recorded, but not set in etcd."""
    generated: frozenset[tuple[str, int]] = frozenset()
    """The user's name and the generation of each password that was generated and not configured."""
    generated_passwords: Mapping[tuple[str, int], str] = field(default_factory=dict, repr=False)
    """The generated passwords, by user and generation."""
    given_passwords: Mapping[str, str] = field(default_factory=dict, repr=False)
    """The passwords that the last update declared, by user."""
    applied_passwords: Mapping[str, str] = field(default_factory=dict, repr=False)
    """The passwords that an update has set in etcd, by user, except root's.

    A hold defers the change, so etcd may still have the previous password of a held user.
    """
    managed: Mapping[str, Mapping[str, Grants | None]] = field(default_factory=dict)
    """The grants of the managed users and roles, by name, under "user" and "role".

    A user or role is managed if the deletion of its step removes it from etcd. Its grants are None
    if they cannot be decrypted. The grants come from those steps, because after an interrupted
    update the cluster's outputs may list other users and roles than etcd has.
    """
    retained: frozenset[tuple[str, str]] = frozenset()
    """The kind and name of each managed user and role that Pulumi retains or protects."""
    rotations: CredentialRotations = field(default_factory=CredentialRotations)
    disconnects: Disconnects = field(default_factory=Disconnects)

    @property
    def working_passwords(self) -> dict[str, str]:
        """The passwords by user, as last set in etcd or, for a held user, as last seen to work."""
        held = {h.client: h.passwords[0] for h in self.rotations.unfinished if h.passwords}
        return {user: held.get(user, each) for user, each in self.applied_passwords.items()}

    def possible_passwords(self, user: str) -> tuple[str, ...]:
        """Return the passwords that etcd may have for a user, the last seen to work first."""
        rotation = self.rotations.for_client(user)
        held = rotation.passwords if rotation else ()
        return tuple(dict.fromkeys(filter(None, (*held, self.applied_passwords.get(user)))))
