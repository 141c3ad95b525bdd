"""Plays and shrinks histories.

A history is a line such as `openssh plain grow@40 3.7+quota revert~1`: a transport, a start, and
a word for each `pulumi up`. That has its edits, after `@` the percentage of its steps at which it
is interrupted, and after `~` which of several refusals and remedies the reader takes.
"""

import functools
import re
from dataclasses import dataclass

from dev.walk.shrink import shrink
from tests.unit.plan.histories.advice import Reader
from tests.unit.plan.histories.stack import BrokenRuleError, Stack

_PARTS = r"[+@~]?[^+@~]+"


@dataclass(frozen=True)
class Outcome:
    history: str
    stack: Stack
    error: Exception | None = None

    @property
    def fault(self):
        if isinstance(self.error, BrokenRuleError):
            return self.error.args[0]
        return self.error and type(self.error).__name__

    def __str__(self):
        replay = f"HISTORY='{self.history}' pytest tests/unit/plan/histories -k replay_of_a_history"
        return "\n".join([repr(self.error), *self.stack.log, f"Replay: {replay}"])


def replay(history):
    transport, start, *words = history.split()
    return play(Stack(transport, start), words)


def play(stack, words):
    """Take each word only after the one before it, so that it can be drawn from the state."""
    played = [stack.transport, stack.start]
    try:
        for word in words:
            played.append(word)
            _take(stack, word)
        stack.log.append("without an edit")
        if not stack.is_finished:
            Reader(stack).up()
        stack.require_empty_plan()
    except Exception as error:  # noqa: BLE001 - a crash of the program shrinks too
        return Outcome(" ".join(played), stack, error)
    return Outcome(" ".join(played), stack)


def _take(stack, word):
    stack.log.append(word)
    names, stop, choice = re.fullmatch(r"([^@~]*)(?:@(\d+))?(?:~(\d+))?", word).groups()
    if names == "destroy":
        stack.begin_destroy(int(stop or 0))
    else:
        stack.edit(filter(None, names.split("+")))
        Reader(stack, int(choice or 0)).up(stop and int(stop))


def shrunk(failure):
    """Leave out updates, and then parts of each, as long as the same kind of fault remains."""
    transport, start, *words = failure.history.split()

    @functools.cache
    def outcome(*words):
        return replay(" ".join([transport, start, *(each.lstrip("+") for each in words if each)]))

    def fails(words):
        return outcome(*words).fault == failure.fault

    words = shrink(words, fails)
    for at, word in enumerate(words):

        def fails_with(parts, at=at):
            return fails([*words[:at], "".join(parts), *words[at + 1 :]])

        words[at] = "".join(shrink(re.findall(_PARTS, word), fails_with))
    # A fault that does not come again must still be reported.
    return outcome(*words) if fails(words) else failure
