"""All output of `etcd-cluster`.

Control characters in text for people are escaped, because the text may quote a node. If the reader
of a stream leaves, as `head` does, further output to that stream is discarded. The command finishes
its work, and ends with its usual exit status.
"""

import contextlib
import os
import sys
import threading
from collections.abc import Iterator
from typing import Final, TextIO

from etcd_component.cli import advised_commands
from etcd_component.shared.io.printable import printable, printable_message
from etcd_component.text.line_breaks import wrap

_CODE_INDENT: Final = " " * 4
"""As in Markdown, a line with this indent is meant to be copied, so it is never wrapped."""


class _Screen:
    lock: Final = threading.RLock()
    transient = ""
    discarded: Final[set[TextIO]] = set()


def replace_closed_streams() -> None:
    """Open the null device for each standard stream that was closed at the start, as by `>&-`."""
    for name, mode in (("stdin", "r"), ("stdout", "w"), ("stderr", "w")):
        if getattr(sys, name) is None:
            null = open(os.devnull, mode, encoding="utf-8")  # noqa: PTH123, SIM115 - it stays open
            setattr(sys, name, null)
            _Screen.discarded.add(getattr(sys, name))


def is_dumb() -> bool:
    """Return whether the terminal can neither show colours nor overwrite a line."""
    return os.environ.get("TERM", "").lower() == "dumb"


def has_colours() -> bool:
    """Return whether standard output may have colours."""
    return sys.stdout.isatty() and not (is_dumb() or os.environ.get("NO_COLOR"))


def show(*messages: str) -> None:
    """Print messages on standard output."""
    _write("\n".join(map(_render_and_filter, messages)) + "\n", sys.stdout)


def say(*messages: str, end: str = "\n") -> None:
    """Print messages on standard error, which keeps them out of `eval` and pipes."""
    _write("\n".join(map(_render_and_filter, messages)) + end, sys.stderr)


def verbatim(document: str, *, end: str = "\n", stream: TextIO | None = None) -> None:
    """Print text without filtering, by default on standard output.

    Use this for what a program reads, or for text that is filtered already.
    """
    _write(document + end, stream or sys.stdout)


def pass_on(output: bytes, stream: TextIO) -> None:
    """Print a part of another program's output unchanged."""
    with _writing(stream):
        stream.buffer.write(output)


def paragraphs(*messages: str, stream: TextIO | None = None) -> None:
    """Print messages like `show`, but wrap long lines between words on a terminal."""
    stream = stream or sys.stdout
    lines = "\n".join(map(_render_and_filter, messages)).split("\n")
    if stream.isatty():
        lines = [wrap_line(line, _width(stream)) for line in lines]
    _write("\n".join(lines) + "\n", stream)


def wrap_line(line: str, width: int) -> str:
    """Wrap a filtered line with a hanging indent, without breaking text meant for copying."""
    if len(line) <= width or line.startswith(_CODE_INDENT):
        return line
    return "\n".join(wrap(line, width, indent=len(line) - len(line.lstrip()) + 2))


def agrees(question: str) -> bool:
    """Ask on the terminal, and return whether the answer is yes.

    Return False without reading if the question could not be shown.
    """
    # The question must be seen even if one of the two streams is redirected.
    stream = sys.stdout if sys.stdout.isatty() else sys.stderr
    _write(f"{printable(question)} [y/N] ", stream)
    if stream in _Screen.discarded:
        return False
    return sys.stdin.readline().strip().lower() in {"y", "yes"}


def transient(line: str) -> None:
    """Show a line on the terminal of standard error until the next output; "" erases it."""
    with _Screen.lock:
        line = line and printable(line).expandtabs()[: _width(sys.stderr) - 1]
        if line != _Screen.transient:
            print(f"\r{line:{len(_Screen.transient)}}", end="\r", file=sys.stderr, flush=True)
            _Screen.transient = line


def _render_and_filter(message: str) -> str:
    return printable_message(advised_commands.typed_arguments().render(message))


def _write(text: str, stream: TextIO) -> None:
    with _writing(stream):
        stream.write(text)


@contextlib.contextmanager
def _writing(stream: TextIO) -> Iterator[None]:
    """Flush what the block writes, or discard it and all later output if the reader has left."""
    with _Screen.lock:
        transient("")
        try:
            yield
            stream.flush()
        except ConnectionError:
            # Point the stream at the null device. Python flushes it again at exit, and a failure
            # there would change the exit status.
            with open(os.devnull, "wb") as null:  # noqa: PTH123 - a device
                os.dup2(null.fileno(), stream.fileno())
            _Screen.discarded.add(stream)


def _width(stream: TextIO) -> int:
    try:
        return os.get_terminal_size(stream.fileno()).columns or 80
    except OSError:
        return 80
