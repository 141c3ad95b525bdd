"""The sentences of a report, in the reader's words and as wide as the terminal. Pure."""

import re
import textwrap
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import render

_NO_BREAK = "\N{NO-BREAK SPACE}"


@dataclass(frozen=True, slots=True)
class TextLayout:
    """How the report of one cluster is printed."""

    terms: Terms
    width: int
    reworded: Callable[[str], str]
    """It rewrites the commands in backticks, which must happen before lines are broken."""

    def wrapped(self, label: str, sentence: str) -> Iterator[str]:
        """Break a sentence into lines. A command stays on one, so that it can be copied."""
        text = self.reworded(render(sentence, self.terms))
        parts = textwrap.wrap(
            re.sub("`[^`]*`", lambda code: code[0].replace(" ", _NO_BREAK), text),
            self.width,
            initial_indent=label,
            subsequent_indent=" " * len(label),
            break_long_words=False,
            break_on_hyphens=False,
        )
        return (line.replace(_NO_BREAK, " ") for line in parts)
