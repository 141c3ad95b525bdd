"""The sentences of a report, in the reader's words and as wide as the terminal. Pure."""

from collections.abc import Callable
from dataclasses import dataclass

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import render
from etcd_component.model.line_breaks import wrap


@dataclass(frozen=True, slots=True)
class TextLayout:
    """How the report of one cluster is printed."""

    terms: Terms
    width: int
    reworded: Callable[[str], str]
    """It rewrites the commands in backticks, which must happen before lines are broken."""

    def wrapped(self, label: str, sentence: str) -> list[str]:
        """Break a sentence into lines. A command stays on one, so that it can be copied."""
        text = self.reworded(render(sentence, self.terms))
        return wrap(text, self.width, label=label, indent=len(label))
