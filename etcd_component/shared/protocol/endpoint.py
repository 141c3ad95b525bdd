"""The answer of the agent's command `endpoint`."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Endpoint:
    """The state of a member's client URL. The defaults describe a URL that no client knows yet."""

    age: int = 0
    """A lower bound on the seconds for which the cluster has listed the URL.

    It is measured by the node's own clock, so clock skew does not affect it.
    """
    has_changed: bool = False
    """Whether the member had another client URL before."""
    serving: tuple[str, ...] = ()
    """The members that, seen from this node, have a quorum and sound data at their listed URLs."""
    is_full: bool = False
    """Whether the alarm NOSPACE is raised."""
