"""The primaries that a walk has seen, and which of their changes have no excuse."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass


@dataclass(frozen=True)
class Primary:
    """A PostgreSQL that takes writes."""

    server: str
    timeline: int
    started: str
    """A demotion restarts PostgreSQL, so this shows one even if the server is elected again."""


class History:
    """Looks at the servers whenever an excuse begins or ends, so none covers an earlier change."""

    def __init__(self, observe: Callable[[], list[Primary]], say: Callable[[str], None]) -> None:
        """`observe` returns all primaries of the moment."""
        self._observe, self._say = observe, say
        self._primaries = observe()
        self._excuses: list[str] = []
        self.unexcused: list[str] = []
        """The changes that violate the invariant."""

    @property
    def has_excuse(self) -> bool:
        """Whether the primary may change now."""
        return bool(self._excuses)

    def look(self) -> None:
        """Judge the change since the last look, if there is one."""
        former, self._primaries = self._primaries, self._observe()
        if self._primaries != former:
            change = f"{former or 'no primary'} became {self._primaries or 'no primary'}"
            self._say(f"    {change}; excuses: {', '.join(self._excuses) or 'none'}")
            if not self._excuses:
                self.unexcused.append(change)

    def excuse(self, reason: str) -> None:
        """Permit changes from now until `end_step`."""
        self.look()
        self._excuses.append(reason)

    @contextmanager
    def excusing(self, reason: str) -> Iterator[None]:
        """Permit changes only in this context."""
        self.excuse(reason)
        yield
        self.look()
        self._excuses.remove(reason)

    def end_step(self) -> None:
        """End all excuses. Call it when PostgreSQL has recovered."""
        self.look()
        self._excuses.clear()
