"""Questions on the terminal, mostly those of `init`, and whether a person can answer them."""

import getpass
import os
import re
import sys
from pathlib import Path

from etcd_component.cli import terminal
from etcd_component.debug_log import children
from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model.errors import ReportedError
from etcd_component.text.line_breaks import wrap

_LAUNCHER = re.compile(
    r"(\S*/)?(uvx?|sudo|doas|time|timeout|mise|pixi) .*"
    r"|-?(\S*/)?(a|ba|da|k|z|fi)?sh( -\S+)*( -[a-z]*c (?!.*\bstack (init|select)\b).*)?",
    re.DOTALL,
)
"""The command line of a parent process that is not a script.

That is a wrapper such as `sudo` or `uv`, or a shell that runs no script file.
"""


def has_person() -> bool:
    """Return whether a person typed the command on a terminal."""
    return sys.stdin.isatty() and sys.stdout.isatty() and not _is_in_script()


def _is_in_script() -> bool:
    """Return whether a shell script, make or another program runs this command.

    A script inherits the terminal that it was started from, so `isatty` cannot tell. Scripts must
    not get the interactive setup: those written for releases up to 0.4 expect no question, and go
    on with `pulumi stack init`, which fails if `init` has already created the stack.
    """
    # An interactive shell gives each command a process group of its own, in the foreground. So a
    # command outside the foreground group counts as part of a script.
    with ignoring(OSError):
        if os.tcgetpgrp(0) != os.getpgrp():
            return True
    process, parent = os.getpid(), os.getppid()
    while process != os.getpgrp() and _shares_input(parent):
        process, (parent, command) = parent, _parent_and_command(parent)
        if not _LAUNCHER.fullmatch(command):
            return True
    return False


def _shares_input(process: int) -> bool:
    """Return whether a process has the same standard input as this one; True if unknown.

    A parent with a different input has created a terminal just for this command. Such a parent
    expects questions, so it does not count as a script.
    """
    try:
        return os.path.samestat(Path(f"/proc/{process}/fd/0").stat(), os.fstat(0))
    except OSError:
        log_ignored()
        return True


def _parent_and_command(process: int) -> tuple[int, str]:
    words = ["ps", "-ww", "-o", "ppid=", "-o", "args=", "-p", str(process)]
    try:
        line = children.run(words, capture_output=True, errors="replace", check=False).stdout
        parent, command = line.strip().split(maxsplit=1)
        return int(parent), command
    except (OSError, ValueError):
        log_ignored()
        return 0, ""


def explain(paragraph: str, *commands: str) -> None:
    """Print a paragraph after an empty line, and below it lines that must not be wrapped."""
    lines = wrap(paragraph, 79)
    terminal.show("", *lines, *(f"  {command}" for command in commands))


def ask(question: str, flag: str, *, secret: bool = False) -> str:
    """Ask a question, and return the answer.

    Raises ReportedError, which advises `flag`, if no person can be asked.
    """
    if not has_person():
        raise ReportedError(f"a script cannot be asked; add {flag}")
    return getpass.getpass(f"{question} ") if secret else input(f"{question} ").strip()


def agrees(question: str, flag: str) -> bool:
    """Ask a question, and return whether the answer is yes. Raises as `ask` does.

    An empty answer means no.
    """
    while (answer := ask(f"{question} [y/N]", flag).lower()) not in ("y", "yes", "n", "no", ""):
        terminal.show("Answer y or n.")
    return answer.startswith("y")
