"""Formatting of a report's sentences for the terminal's width and the reader's terms.

The terms decide whether a setting is named as an inventory parameter or as an argument of a Pulumi
program.
"""

from collections.abc import Callable
from dataclasses import dataclass

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import flatten
from etcd_component.text.line_breaks import wrap


@dataclass(frozen=True, slots=True)
class TextLayout:
    """How the report of one cluster is printed."""

    terms: Terms
    width: int
    spell: Callable[[str], str]
    """A function that returns a command line as the reader has to type it."""

    def words(self, text: str) -> str:
        """Return a message with the reader's terms and commands."""
        return flatten(text, self.terms, self.spell)

    def wrap(self, label: str, sentence: str) -> list[str]:
        """Break a sentence into lines. A command is never broken, so that it can be copied."""
        return wrap(self.words(sentence), self.width, label=label, indent=len(label))
