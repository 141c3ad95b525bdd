"""What a stack tells a restore about users and roles, so that no removed access comes back."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from etcd_component.shared.access.removed import RemovedAccess

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence


@dataclass(frozen=True)
class AccessRules:
    """The declared and the removed users and roles. They hold no password."""

    users: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """The roles of each declared user."""
    roles: Mapping[str, Sequence[Mapping[str, str]]] = field(default_factory=dict)
    """The permissions of each declared role, as etcd's API takes them."""
    removed: RemovedAccess = field(default_factory=RemovedAccess)
    """The finished removals. Those that are held, or that this update makes, are not included."""
    former_clients: Sequence[str] = ()
    """The removed users that were clients, and whose certificates are therefore revoked."""
    timer_users: Sequence[str] = ()
    """The users of the nodes' timers, as which no Patroni logs in."""
    has_hosts: Mapping[str, bool] = field(default_factory=dict)
    """For the prefix of each Patroni client, whether updates write its login on its servers."""
    prunes: bool = False
    """Whether the update removes all undeclared users and roles anyway."""

    @classmethod
    def from_json(cls, values: Mapping[str, Any]) -> AccessRules:
        """Build the rules from the result of `asdict`."""
        return cls(**{**values, "removed": RemovedAccess.from_json(values.get("removed", {}))})

    def has_declared_login(self, scope: str) -> bool:
        """Return whether the Patroni of a scope is known to log in as a declared user."""
        covering = [prefix for prefix in self.has_hosts if scope.startswith(prefix)]
        return self.prunes or (bool(covering) and self.has_hosts[max(covering, key=len)])
