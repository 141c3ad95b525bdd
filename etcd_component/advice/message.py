"""A note, warning or refusal as a value, which can be ordered and compared without parsing."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import IntEnum
from typing import TYPE_CHECKING

from etcd_component.advice.codes import code_of
from etcd_component.advice.remedy import NO_REMEDY
from etcd_component.advice.text import join

if TYPE_CHECKING:
    from collections.abc import Callable

MEMBER_DOWN = "member-down"
"""The code of every warning whose cause is that the members in its `subjects` are down."""
DELIVERED = "delivered"
"""The code of the summary of a delivery to the clients' servers."""
FAILS_WHEN_APPLIED = "fails-when-applied"
"""The code of a message after which the update fails, although all its changes are made."""
RECOVERY_OUTCOME = "recovery-outcome"
"""The code of the message that says whether PostgreSQL has a primary after a recovery."""


class Rank(IntEnum):
    """The importance of a message. The closing lines of an update end with the highest."""

    NOTE = 1
    MINOR = 2
    """A warning that needs no action after this update, so the closing lines omit it."""
    WARNING = 3
    URGENT = 4
    """Clients fail, or PostgreSQL may lose its primary, unless the reader acts."""


@dataclass(frozen=True)
class Message:
    """A message. It reads as the place, the text, a line for each detail, and the remedy.

    All fields are printed, so none may hold a secret.
    """

    text: str
    """What is wrong."""
    remedy: str = NO_REMEDY
    place: str = ""
    """A cluster, an instance or an address; empty if `text` names the place."""
    details: tuple[str, ...] = ()
    code: str = ""
    subjects: tuple[str, ...] = ()
    """What the message is about, such as the names of members.

    Messages with the same code and subjects count as repeats. Set subjects only if, together with
    the code, they identify one cause.
    """
    rank: Rank = Rank.WARNING
    afterwards: str | None = None
    """The text that replaces the message once the update has succeeded.

    It is given in advance, because the Pulumi program never learns whether its update succeeded.
    Empty if the message is obsolete after a success; None if the whole message still applies.
    """
    is_summary: bool = False
    """Whether the message says what the update will do or has done."""
    is_refusal: bool = False

    @classmethod
    def refusal(
        cls, place: str, text: str, remedy: str = NO_REMEDY, *, only_warns: bool = False
    ) -> Message:
        """Return the refusal of a check, with the code of `text`."""
        return cls(text, remedy, place, code=code_of(text), is_refusal=not only_warns)

    @classmethod
    def warning(
        cls,
        place: str,
        text: str,
        remedy: str = NO_REMEDY,
        *,
        rank: Rank = Rank.WARNING,
        afterwards: str | None = None,
    ) -> Message:
        """Return the warning of a check, with the code of `text`."""
        return cls(text, remedy, place, code=code_of(text), rank=rank, afterwards=afterwards)

    def __str__(self) -> str:
        """Return the whole message as a `Text`, which can still be rendered for each reader."""
        headline = join(": ", filter(None, (self.place, self.text)))
        return with_fix(join("\n  ", (headline, *self.details)), self.remedy)

    @property
    def is_task(self) -> bool:
        """Whether the message consists of steps to take after the update."""
        return self.afterwards == str(self)

    def map_texts(self, render: Callable[[str], str]) -> Message:
        """Return a copy with `render` applied to each of its texts."""
        return replace(
            self,
            text=render(self.text),
            place=render(self.place),
            details=tuple(map(render, self.details)),
            remedy=render(self.remedy),
            afterwards=self.afterwards and render(self.afterwards),
        )


def with_fix(problem: str, fix: str) -> str:
    """Return a problem and its fix: after a semicolon, or on a new line after a whole sentence."""
    return join("\n  " if problem.endswith((".", ":")) else "; ", filter(None, (problem, fix)))


class ShownMessages:
    """The messages that a reader has seen, to recognize repeats."""

    def __init__(self) -> None:
        """Begin with no message."""
        self._texts: set[str] = set()
        self._causes: dict[tuple[str, str], Rank] = {}

    def add(self, shown: Message) -> None:
        """Record a message."""
        self._texts.add(str(shown))
        for subject in shown.subjects:
            cause = shown.code, subject
            self._causes[cause] = max(shown.rank, self._causes.get(cause, shown.rank))

    def __bool__(self) -> bool:
        return bool(self._texts)

    def __contains__(self, new: Message) -> bool:
        """Return whether the same text was shown, or the same code for all of its subjects.

        A cause that has become more urgent is not a repeat.
        """
        ranks = (self._causes.get((new.code, subject), 0) for subject in new.subjects)
        return min(ranks, default=0) >= new.rank or str(new) in self._texts
