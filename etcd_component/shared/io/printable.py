"""The one filter for printed text, which may quote journals, names and files of a node.

Apply it where text is printed, and not where it is read. Filtering twice changes nothing.
"""

from __future__ import annotations

import re

RESULT_PREFIX = "result v1: "
"""The start of a line that Pulumi keeps in the state, and that no release shows to the user."""
_IMITATION = r"(?m)^([ \t]*)(?![> \t])(?=Fix:|result v\d+:|.*\[etcd-\w+ [\w-]+ done\]$)"
"""The start of a line that imitates our "Fix:" advice, or a step's result or last line."""


def printable(line: str) -> str:
    """Return a line escaped so that it can control neither a terminal nor Pulumi's display.

    Line breaks, control codes and invisible characters become Python's escapes; tabs stay. The
    output of `json.dumps` keeps its meaning.
    """
    if not line.isprintable():
        line = "".join(c if c.isprintable() or c == "\t" else ascii(c)[1:-1] for c in line)
    # Pulumi turns `<{%fg 1%}>` in any message into a colour.
    return line.replace("<{%", "\\u003c{%")


def printable_message(text: str) -> str:
    """Apply `printable` to each line, and put `> ` before any line that imitates one of ours.

    Our own messages must therefore have "Fix:" after the problem, never at the start of a line.
    """
    lines = text.replace("\r\n", "\n").split("\n")
    return re.sub(_IMITATION, r"\1> ", "\n".join(map(printable, lines)))
