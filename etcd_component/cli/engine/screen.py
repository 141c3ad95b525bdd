"""What one command has said so far, so that it says nothing twice. Pure."""

import re
from typing import Final

_SHORT: Final = 60
"""A reference would be no shorter than a line of this length."""
_FIRST_CLAUSE: Final = re.compile(r"(?:`[^`]*`|\([^()]*\)|(?![.;](?: |$)|, so |(?<=[^:]{60}): ).)*")
_AGE: Final = re.compile(r"\b\d+ (s|min|h|d) (?=old\b|ago\b)")
"""It grows between a preview and its update, and the message is still the same."""
_COSTS_PRIMARY: Final = re.compile(r"(demote|lose)s? (its|the|their) primar")


class Screen:
    """The messages of a preview and of its update."""

    def __init__(self) -> None:
        """Begin with an empty screen."""
        self._text = ""
        self.warnings: set[str] = set()
        """The warnings that were printed before the closing lines of the update."""

    def remember(self, text: str) -> None:
        """Take a text that is printed."""
        self._text += _AGE.sub("", text) + "\n"

    def is_empty(self) -> bool:
        """Return whether no message was printed yet."""
        return not self._text

    def has(self, text: str) -> bool:
        """Return whether each line was printed, also as a sentence or clause of another line."""
        text = _AGE.sub("", text)
        lines = (re.escape(line.strip().removesuffix(".")) for line in text.split("\n"))
        start = r"(?m)(^ *|[.;:] )(Then )?"
        return all(re.search(rf"{start}{each}([.;] |\.?$)", self._text) for each in lines)

    def shortened(self, text: str) -> str:
        """Return a message in which a reference replaces each long line that was printed."""
        head, *details = text.split("\n")
        if details and self.has(head):
            head = reference(head)
        return "\n".join(
            [head, *(_of_detail(each) if self._repeats(each) else each for each in details)]
        )

    def _repeats(self, line: str) -> bool:
        return len(line) > _SHORT and not line.endswith(":") and self.has(line)


def _of_detail(line: str) -> str:
    """Below a message's first line, the name of a server or a program is reference enough."""
    subject = re.match(r" *\S+: ", line)
    if subject and not _COSTS_PRIMARY.search(line):
        return f"{subject[0]}see above for what to do."
    return reference(line)


def gist(text: str) -> str:
    """Return the first clause of a message, which names its subject and what is wrong."""
    clause: str = _FIRST_CLAUSE.findall(text.partition("\n")[0])[0]
    return re.sub(r" \([^()]{30,}\)", "", clause).removesuffix(":")


def covers(later: str, earlier: str) -> bool:
    """Return whether a message is about the same as an earlier one, or has all of its causes."""
    causes = {*earlier.split("\n")[1:]}
    return gist(later) == gist(earlier) or (bool(causes) and causes <= {*later.split("\n")})


def reference(text: str) -> str:
    """Return the line that reminds of a message on the screen."""
    short = re.sub(r" \([^()]*\)$", "", gist(text))
    if _COSTS_PRIMARY.search(text) and not _COSTS_PRIMARY.search(short):
        return f"{short} (see above for the danger to PostgreSQL's primary)."
    return f"{short} (see above)."
