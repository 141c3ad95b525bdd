"""The answer of the command `endpoint`."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Endpoint:
    """The client URL of a member. The defaults describe one that no client can know yet."""

    age: int = 0
    """The cluster has listed it for at least so many seconds. Only its node's clock is used."""
    has_changed: bool = False
    """The member has had another one."""
    serving: tuple[str, ...] = ()
    """Seen from its node, these members have a quorum and sound data at their listed URLs."""
    is_full: bool = False
    """The alarm NOSPACE is raised."""
