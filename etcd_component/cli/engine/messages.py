"""The rules for when the notes, warnings and summaries of a run are printed."""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import IntEnum, auto
from typing import Final

from etcd_component.cli import terminal
from etcd_component.model.summary_mark import MARK, MINOR, ON_SUCCESS, URGENT

_DEMOTION: Final = "demote"
"""A warning with this word is urgent, also if it comes from a node or is about the inventory."""


class _Rank(IntEnum):
    """The most important messages are printed last."""

    NOTE = auto()
    WARNING = auto()
    URGENT = auto()


@dataclass(frozen=True, slots=True)
class _Message:
    rank: _Rank
    label: str
    text: str
    afterwards: str
    """What still matters once the update has gone well; empty if nothing does."""

    def at_the_end(self, *, went_well: bool) -> str:
        """Return its words for the closing lines of an update; empty if it has none."""
        text = self.afterwards if went_well or self.rank is _Rank.NOTE else self.text
        return text and self.label + text


class Messages:
    """A preview prints all messages at its end, with the summary last.

    An update prints each at once, because it may be a reason to interrupt. Below the summary, its
    closing lines have what is left to do, and they only count the other warnings. After a failure,
    or if a summary is a warning, the precautions are repeated too: one of them may be the cause.
    """

    def __init__(self, previewed: set[str], *, is_preview: bool) -> None:
        """A preview adds its lines to `previewed`, so that its update does not begin with them."""
        self._previewed, self._is_preview = previewed, is_preview
        self._messages: list[_Message] = []
        self._summaries: list[str] = []
        self._is_in_doubt = False

    def add(self, text: str, *, is_warning: bool) -> None:
        """Take a message, which may begin with a mark."""
        mark = next((each for each in (MARK, MINOR, URGENT) if text.startswith(each)), "")
        label, text = "warning: " if is_warning else "", text.removeprefix(mark)
        if mark == MARK:
            self._summaries.append(label + text)
            self._is_in_doubt |= is_warning
            return
        if is_warning and (mark == URGENT or _DEMOTION in text):
            rank = _Rank.URGENT
        else:
            rank = _Rank.WARNING if is_warning and not mark else _Rank.NOTE
        text, has_steps, steps = text.partition(ON_SUCCESS.rstrip())
        afterwards = steps.lstrip() if has_steps or rank is _Rank.NOTE else text
        message = _Message(rank, label, text, afterwards)
        if is_warning and message in self._messages:
            return
        self._messages.append(message)
        lines = (label + text).split("\n")
        if self._is_preview:
            self._previewed.update(lines)
        elif not self._previewed.issuperset(lines):
            terminal.paragraphs(*lines)

    def count_of_omitted(self, *, has_succeeded: bool) -> str:
        """Return the sentence that stands for the warnings which an update does not repeat."""
        went_well = has_succeeded and not self._is_in_doubt
        count = sum(
            not each.at_the_end(went_well=went_well) for each in self._messages if each.label
        )
        return f"Warnings above: {count}." if count and not self._is_preview else ""

    def closing(self, *, has_succeeded: bool) -> Iterator[str]:
        """Yield the closing paragraphs, of which some may be empty."""
        wordings = (each.split(ON_SUCCESS) for each in self._summaries)
        summaries = [each[-1 if has_succeeded else 0] for each in wordings]
        messages = sorted(self._messages, key=lambda each: each.rank)
        if self._is_preview:
            yield "\n".join(each.label + each.text for each in messages)
            yield from summaries
        else:
            went_well = has_succeeded and not self._is_in_doubt
            yield "\n".join(summaries)
            yield "\n".join(
                filter(None, (each.at_the_end(went_well=went_well) for each in messages))
            )
