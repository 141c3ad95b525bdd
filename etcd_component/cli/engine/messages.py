"""The rules for when the notes, warnings and summaries of a run are printed."""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import IntEnum, auto
from typing import Final

from etcd_component.cli import terminal
from etcd_component.cli.engine.screen import Screen, covers, gist, reference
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
    steps: str | None
    """What is left to do after an update that went well; None if the message holds as it is."""

    def is_open(self, *, went_well: bool) -> bool:
        """Return whether it is a danger that the update has not ended."""
        return self.rank is not _Rank.NOTE and (self.steps is None or not went_well)


class Messages:
    """Each message is printed once, by a preview or by its update.

    A preview ends with its notes and warnings. An update prints a new warning before its next step,
    because that may be a reason to interrupt. It ends with the open dangers and the next steps, and
    only names those that are on the screen. After a failure, or if a summary is a warning, the
    precautions count as open too: one of them may be the cause.
    """

    def __init__(self, screen: Screen, *, is_preview: bool) -> None:
        """A preview and its update have the same `screen`."""
        self._screen, self._is_preview = screen, is_preview
        self._follows_preview = not screen.is_empty()
        self._messages: list[_Message] = []
        self._notes: set[_Message] = set()
        self._summaries: list[str] = []
        self._is_in_doubt = False

    def add(self, text: str, *, is_warning: bool) -> None:
        """Take a message, which may begin with a mark."""
        mark = next((each for each in (MARK, MINOR, URGENT) if text.startswith(each)), "")
        label, text = "warning: " if is_warning else "", text.removeprefix(mark)
        if mark == MARK:
            self._summaries.append(label + text)
            self._is_in_doubt |= is_warning
            if self._is_preview:
                self._screen.remember(text)
            return
        if is_warning and (mark == URGENT or _DEMOTION in text):
            rank = _Rank.URGENT
        else:
            rank = _Rank.WARNING if is_warning and not mark else _Rank.NOTE
        text, has_steps, steps = text.partition(ON_SUCCESS.rstrip())
        message = _Message(rank, label, text, steps.lstrip() if has_steps else None)
        if is_warning and message in self._messages:
            return
        self._messages.append(message)
        can_wait = message.steps == text and (self._follows_preview or not is_warning)
        if not (self._is_preview or message.is_open(went_well=True) or can_wait):
            self._print(message)

    def before_step(self) -> None:
        """Print the new warnings. A summary is no end: removals and other clusters follow it."""
        for each in () if self._is_preview else self._messages:
            if each.is_open(went_well=True):
                self._print(each)

    def _print(self, new: _Message) -> None:
        # What a program prints itself, such as a traceback, may have a line twice.
        if new in self._notes or not self._screen.has(new.text):
            terminal.paragraphs(self._in_full(new))

    def _in_full(self, message: _Message) -> str:
        if message.label:
            self._screen.warnings.add(message.text)
        else:
            self._notes.add(message)
        return message.label + self._once(message.text)

    def _once(self, text: str) -> str:
        shortened = self._screen.shortened(text)
        self._screen.remember(text)
        return shortened

    def count_of_omitted(self, *, has_succeeded: bool) -> str:
        """Return the sentence for the warnings that the closing lines omit, such as of drift."""
        went_well = has_succeeded and not self._is_in_doubt
        named = [e.text for e in self._messages if e.steps or e.is_open(went_well=went_well)]
        count = sum(
            not any(covers(closing, each) for closing in named) for each in self._screen.warnings
        )
        return f"Warnings above: {count}." if count else ""

    def summary(self, *, has_succeeded: bool) -> str:
        """Return what the update will do, or has done."""
        wordings = (each.split(ON_SUCCESS) for each in self._summaries)
        return "\n".join(each[-1 if has_succeeded else 0] for each in wordings)

    def closing(self, errors: str, *, has_succeeded: bool) -> Iterator[str]:
        """Yield the paragraphs between the summary and the `errors`. Some may be empty."""
        messages = [each for each in self._messages if not (each.label and each.text in errors)]
        messages.sort(key=lambda each: (each.rank, each.label))
        if self._is_preview:
            yield "\n".join(map(self._in_full, messages))
            return
        went_well = has_succeeded and not self._is_in_doubt
        dangers = (each for each in messages if each.is_open(went_well=went_well))
        yield "\n".join(self._danger(each.text) for each in dangers if each.steps != each.text)
        # The steps of a precaution are for an update that went well.
        tasks = (e for e in messages if e.steps == e.text or not e.is_open(went_well=went_well))
        yield "\n".join(self._task(each.label, each.steps) for each in tasks if each.steps)

    def _danger(self, text: str) -> str:
        return "warning: " + (reference(text) if self._screen.has(text) else self._once(text))

    def _task(self, label: str, steps: str) -> str:
        if self._screen.has(steps):
            return f'{label}Now take the steps that are listed above for "{gist(steps)}".'
        return label + self._once(steps)
