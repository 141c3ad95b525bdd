"""The output of one run of a command on a node.

It is limited in size, and its last line proves that the command completed. Messages are worded in
the *reader's terms*: the parameters of an inventory, or the arguments of a Pulumi program.
"""

from __future__ import annotations

import contextlib
import json
import re
import sys
from typing import TYPE_CHECKING, NoReturn, TextIO

from etcd_component.advice import codes, terms
from etcd_component.advice import text as texts
from etcd_component.shared.io.printable import printable, printable_message

if TYPE_CHECKING:
    from collections.abc import Iterator

WARNING = "warning: "
"""The prefix by which the Pulumi program and `etcd-cluster` find the line of a warning."""
ANNOTATION = 'result v1: {"warning": '
"""The prefix of a line that describes the next warning: its urgency, and the members down.

Older releases do not know this line. It starts like a step's result, so they hide it from the user
as they hide results.
"""
PROGRESS = " ..."
"""The suffix of a line that matters only while its step runs, or if the step fails."""
JOURNAL_TAG = "etcd-update"
"""The tag under which a successful step logs its warnings in the journal.

Pulumi keeps no output of a deletion, so the warnings would otherwise be lost.
"""
_LINE = 4000
"""The maximum length of a line; Pulumi's provider hangs at a line of 64 KiB."""
_LINES = 400
"""The maximum number of lines that a run prints. Warnings have a separate limit of this size."""


class Refusal(Exception):
    """The run stops with exit status 1. The text says why, and what to do about it."""

    status = 1

    def __init__(self, reason: str, details: str = "") -> None:
        """Build the refusal. `details` are lines that explain it, such as the end of a log."""
        super().__init__(reason)
        self.details = details

    @property
    def code(self) -> str:
        """The code of a `Coded` reason; empty for any other."""
        return codes.code_of(str(self))


class AskAnother(Refusal):
    """A refusal after which the caller may try another member. The exit status says so."""

    status = 75


class OnlyWaited(Refusal):
    """A refusal whose cause is the step of another node, so the status must not blame this one."""


class _State:
    last = "ready"
    doing = "starting"
    lines = 0
    terms = ""
    warnings: tuple[str, ...] = ()
    is_annotating = False
    annotated: tuple[str, ...] = ()


def use_annotations(*, enabled: bool) -> None:
    """Set whether further warnings are preceded by an `ANNOTATION`, which only a program reads."""
    _State.is_annotating = enabled


def use_terms(name: str) -> None:
    """Set the reader's words for all further output: a value of `Terms`, or "" for the default."""
    _State.terms = name


def render_for_reader(text: str) -> str:
    """Return a message in the reader's terms.

    Printing does this by itself, so call it only for a message that is stored or truncated.
    """
    # Compare with a literal instead of `Terms`, so that most runs need not import that module.
    if _State.terms != "arguments":
        return text
    return texts.render(text, terms.Terms.ARGUMENTS)


def say(text: str) -> None:
    """Print a line, or several, on standard output."""
    # Further lines are indented, so a name with a line break cannot start a message of its own.
    _State.last = re.sub(r"\n(?=\S)", "\n  ", render_for_reader(text))
    _print(_State.last, sys.stdout)


def progress(text: str) -> None:
    """Print a line about a wait or an intermediate stage. Indented lines may follow it."""
    say(_one_line(text) + PROGRESS)


def _one_line(text: str) -> str:
    return re.sub(r"\s*\n\s*", " ", render_for_reader(text).strip())


def print_json(document: object) -> None:
    """Print a document for another program. Its line may be longer than `say` allows."""
    sys.stdout.write(f"{json.dumps(_with_rendered_texts(document))}\n")


def _with_rendered_texts(value: object) -> object:
    if isinstance(value, dict):
        return {key: _with_rendered_texts(each) for key, each in value.items()}
    if isinstance(value, (list, tuple)):
        return [_with_rendered_texts(each) for each in value]
    return render_for_reader(value) if isinstance(value, str) else value


def warn(text: str, *, is_urgent: bool = False, down: tuple[str, ...] = ()) -> None:
    """Print a warning as one line of standard output, however much else was printed.

    The run continues. An update repeats the warning at its end, so the text must be clear without
    the lines around it.

    Set `is_urgent` if the reader must act to keep clients from failing or PostgreSQL from losing
    its primary. `down` names the members whose outage causes the warning. An update omits the
    warning if another one has already reported those members as down.
    """
    _State.last = WARNING + _one_line(text)
    if len(_State.warnings) >= _LINES:
        return
    printed = printable_message(_State.last)[:_LINE]
    _State.warnings += (printed,)
    if _State.is_annotating and (is_urgent or down):
        fields = printable(json.dumps({"urgent": is_urgent, "down": down}))[:_LINE]
        printed = f"{ANNOTATION}{fields}}}\n{printed}"
    _State.annotated += (printed,)
    print(printed, flush=True)


def note_event(line: str) -> None:
    """Print a machine-readable event for the update's summary, if annotations are on."""
    if _State.is_annotating:
        print(line, flush=True)


def annotated_warnings() -> tuple[str, ...]:
    """Return this run's warnings as they were printed."""
    return _State.annotated


def warnings() -> tuple[str, ...]:
    """Return the lines of this run's warnings."""
    return _State.warnings


def complain(text: str) -> None:
    """Print on standard error."""
    _print(text, sys.stderr)


def conclude(text: str, details: str = "") -> None:
    """Print the final error of a run, even if the maximum number of lines was reached.

    Pulumi prints it below the command line. If there are details, the text is printed both before
    and after them.
    """
    if details:
        _State.lines = 0
        complain(text + "\n" + details)
    _State.lines = 0
    complain(text)


def refuse(text: str, details: str = "") -> NoReturn:
    """Stop the run. Raises Refusal."""
    raise Refusal(text, details)


@contextlib.contextmanager
def refusing(kind: type[Exception], problem: str = "", advice: str = "") -> Iterator[None]:
    """Turn errors of a kind into the Refusal `PROBLEM: ERROR. ADVICE`, without empty parts."""
    try:
        yield
    except kind as error:
        reason = problem + ": " + str(error) if problem else str(error)
        raise Refusal(reason + ". " + advice if advice else reason) from None


def describe_error(error: Exception) -> str:
    """Return the text of an error, followed by its details if it is a refusal."""
    details = error.details if isinstance(error, Refusal) else ""
    return f"{render_for_reader(str(error))}\n{render_for_reader(details)}".rstrip()


def doing(text: str) -> None:
    """Record what the run is doing, for the message after an interruption or a timeout."""
    _State.doing = text


def current_activity() -> str:
    """Return what the run is doing, as recorded by `doing`."""
    return _State.doing


def prove(program: str, command: str, result: str = "") -> None:
    """Print the last line of a command that changes something, which proves that it completed.

    The exit status is no proof: an SSH server that runs a different command may also report
    success. The lines of `result` are printed directly before that line, even if the limit of lines
    was reached.
    """
    last = printable_message(_State.last).strip().rpartition("\n")[2].strip() or "done"
    if result:
        # Another program of the login may have printed text without a newline.
        result = f"\n{result}"
    sys.stdout.write(f"{result}{last[:_LINE]} [{program} {command} done]\n")
    sys.stdout.flush()


def _print(text: str, stream: TextIO) -> None:
    for line in printable_message(render_for_reader(text)).split("\n"):
        _State.lines += 1
        if _State.lines < _LINES:
            print(line[:_LINE], file=stream, flush=True)
        elif _State.lines == _LINES:
            print("(more lines omitted)", file=stream, flush=True)
