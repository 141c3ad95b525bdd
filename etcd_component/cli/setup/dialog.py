"""The questions of `init`, and whether there is a person to answer them."""

import getpass
import os
import re
import shutil
import subprocess
import sys
import textwrap

from etcd_component.cli import terminal
from etcd_component.model.errors import ReportedError

_SHELL_WITH_FILE = re.compile(r"(\S*/)?(ba|da|k|z|fi)?sh( -[abd-z]+)* [^-]")


def has_person() -> bool:
    """Whether the command was typed on a terminal."""
    return sys.stdin.isatty() and sys.stdout.isatty() and not _is_in_script()


def _is_in_script() -> bool:
    """Whether a shell script runs this command.

    A script inherits the terminal that it was started from. Those written for releases up to 0.4
    expect no question, and go on with `pulumi stack init`, which fails if the stack exists.
    """
    # An interactive shell gives each command a process group of its own.
    if os.getpgrp() == os.getpid() or not shutil.which("ps"):
        return False
    words = ["ps", "-ww", "-o", "args=", "-p", str(os.getppid())]
    parent = subprocess.run(words, capture_output=True, errors="replace", check=False).stdout
    return bool(_SHELL_WITH_FILE.match(parent))


def explain(paragraph: str, *commands: str) -> None:
    """Print a paragraph after an empty line, and below it lines that must not be wrapped."""
    lines = textwrap.wrap(paragraph, 79, break_long_words=False, break_on_hyphens=False)
    terminal.show("", *lines, *(f"  {command}" for command in commands))


def ask(question: str, flag: str, *, secret: bool = False) -> str:
    """The answer. Raises ReportedError, which names `flag`, if nobody can be asked."""
    if not has_person():
        raise ReportedError(f"a script cannot be asked; add {flag}")
    return getpass.getpass(f"{question} ") if secret else input(f"{question} ").strip()


def agrees(question: str, flag: str) -> bool:
    """Whether the answer is yes; an empty one means no. Raises as `ask` does."""
    while (answer := ask(f"{question} [y/N]", flag).lower()) not in ("y", "yes", "n", "no", ""):
        terminal.show("Answer y or n.")
    return answer.startswith("y")
