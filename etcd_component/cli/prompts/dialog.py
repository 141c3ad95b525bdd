"""Questions on the terminal, mostly those of `init`, and whether a person can answer them."""

import getpass
import sys

from etcd_component.cli import terminal
from etcd_component.model.errors import ReportedError
from etcd_component.text.line_breaks import wrap


def has_person() -> bool:
    """Return whether the command runs on a terminal, where a person can answer."""
    return sys.stdin.isatty() and sys.stdout.isatty()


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
