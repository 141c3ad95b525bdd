"""The rules for when the notes, warnings and summaries of a run are printed.

A step is one command that the update runs on a machine. A task is something that the user has to do
after the update.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from etcd_component.advice.message import (
    DELIVERED,
    FAILS_WHEN_APPLIED,
    RECOVERY_OUTCOME,
    Message,
    Rank,
    ShownMessages,
)
from etcd_component.cli import terminal


class Messages:
    """The messages of one run of Pulumi.

    A preview ends with its notes and warnings. If an update gets a warning that its preview did not
    have, it prints the warning before the next step, because the user may want to interrupt. An
    update's closing lines can be read alone: they repeat each open warning and each remaining task
    in full, with the worst last. Only the outcome of a recovery follows that.
    """

    def __init__(self, shown: ShownMessages, *, is_preview: bool) -> None:
        """Start without messages. A preview and its update share `shown`."""
        self._shown, self._is_preview = shown, is_preview
        self._follows_preview = bool(shown)
        self._messages: list[Message] = []
        self._summaries: list[Message] = []
        self._recovery_outcomes: list[Message] = []
        self._printed_notes: set[Message] = set()

    def add(self, new: Message) -> None:
        """Add a message, and print it now unless it is held for the next step or the end."""
        if new.code == RECOVERY_OUTCOME:
            self._recovery_outcomes.append(new)
            return
        if new.is_summary and (self._is_preview or new.rank is Rank.NOTE):
            self._summaries.insert(self._find_place(new), new)
            self._shown.add(new)
            return
        self._messages.append(new)
        # A task can normally wait for the end of the update. But if no preview has run, print a
        # task that is a warning now, because the user has not yet been told that clients may be
        # interrupted.
        can_wait = new.is_task and (self._follows_preview or new.rank is Rank.NOTE)
        if not (self._is_preview or _outlasts_update(new) or can_wait):
            self._print_if_new(new)

    def _find_place(self, summary: Message) -> int:
        """Return the index for a summary, which is the end, except for one about members.

        Only that kind has a wording for a success. It waits for the check of a removal, and a
        delivery that runs meanwhile must not change the order of the lines.
        """
        end = len(self._summaries)
        deliveries = (index for index, each in enumerate(self._summaries) if each.code == DELIVERED)
        return next(deliveries, end) if summary.afterwards else end

    def before_step(self) -> None:
        """Print the held warnings that were not shown yet.

        The user can then still interrupt the update. This includes the warnings that come with a
        cluster's final summary, because removals and the steps of other clusters may still follow.
        """
        if not self._is_preview:
            for each in filter(_outlasts_update, self._messages):
                self._print_if_new(each)

    def _print_if_new(self, new: Message) -> None:
        # Print a repeated note again: the program's own output, such as a traceback, may contain
        # the same line twice.
        if new not in self._shown or new in self._printed_notes:
            terminal.paragraphs(_format(new))
            self._shown.add(new)
            if new.rank is Rank.NOTE:
                self._printed_notes.add(new)

    @property
    def fails_when_applied(self) -> bool:
        """Whether the program has announced that it fails the update after all of its changes."""
        return any(each.code == FAILS_WHEN_APPLIED for each in self._messages)

    def summary(self, *, has_succeeded: bool) -> str:
        """Return what the update will do, or has done."""
        return "\n".join(
            _format(_after_success(each) if has_succeeded else each) for each in self._summaries
        )

    def closing_lines(self, *, has_succeeded: bool) -> str:
        """Return the lines between the summary and the errors; empty if there are none."""
        found = (
            self._messages if self._is_preview else self._still_open(has_succeeded=has_succeeded)
        )
        ordered = sorted(_deduplicate(found), key=lambda each: (each.rank, bool(each.afterwards)))
        ordered += sorted(self._recovery_outcomes, key=lambda each: each.rank)
        for each in ordered:
            self._shown.add(each)
        return "\n".join(map(_format, ordered))

    def _still_open(self, *, has_succeeded: bool) -> Iterator[Message]:
        """Yield the warnings and tasks that still apply after the update.

        If it failed or ended with a warning, include the warnings that a success would have
        settled, because one of them may explain the trouble. The outcome of a recovery names its
        own next step, and so brings none of them back.
        """
        # `add` puts an update's summary into `_messages` only if the summary is a warning, as when
        # a PostgreSQL primary has changed. Any summary there thus means that the update did not go
        # well.
        went_well = has_succeeded and not any(each.is_summary for each in self._messages)
        for each in self._messages:
            if _outlasts_update(each) or (each.rank >= Rank.WARNING and not went_well):
                yield each
            elif each.afterwards:
                yield _after_success(each)


def _outlasts_update(value: Message) -> bool:
    return value.rank >= Rank.WARNING and value.afterwards is None


def _after_success(value: Message) -> Message:
    if not value.afterwards:
        return value
    return replace(value, text=value.afterwards, place="", details=(), remedy="")


def _deduplicate(found: Iterable[Message]) -> list[Message]:
    """Keep all notes and one warning for each cause.

    Prefer the most urgent warning, then one with details, then one with a remedy, then the first.
    """
    candidates, seen = [*enumerate(found)], ShownMessages()
    kept = {}
    for place, each in sorted(candidates, key=lambda e: _preference(e[1]), reverse=True):
        if each.rank is Rank.NOTE or each not in seen:
            kept[place] = each
            seen.add(each)
    return [kept[place] for place in sorted(kept)]


def _preference(value: Message) -> tuple[Rank, bool, bool]:
    return value.rank, bool(value.details), bool(value.remedy)


def _format(value: Message) -> str:
    return str(value) if value.rank is Rank.NOTE else "warning: " + str(value)
