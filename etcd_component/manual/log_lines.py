"""Recognises an error message in a pasted log line, whose other words would hide it."""

import re
from typing import Final

from etcd_component.manual import pages, words

_PAGE: Final = "docs/emergencies/troubleshooting.md"
_QUOTE_OR_HEADING: Final = re.compile(r'(?m)`(.+?)`|"(.+?)"|^##+ (.+)')
_COMMAND_OR_SETTING: Final = re.compile(r"etcd[-_]|\w+ctl |pulumi |eval |export |\S*$")
_LONGEST_QUESTION: Final = 8
"""In words. A longer text is taken for a log line."""


def _messages() -> list[list[str]]:
    """The words of each message that the page on troubleshooting explains.

    Its parts count on their own, because values differ and readers omit a prefix such as `x509:`.
    """
    page = pages.by_path().get(_PAGE)
    quotes = map("".join, _QUOTE_OR_HEADING.findall(page.text if page else ""))
    messages = (each for each in quotes if not _COMMAND_OR_SETTING.match(each))
    return [words.words(part) for each in messages for part in re.split("…|: ", each)]


def known_message(typed: str) -> str | None:
    """The last known message in a text, because a chain of errors ends with its cause.

    A message of two words counts only in a log line: "ssh permission denied" is not about etcd.
    """
    line = words.words(typed)
    shortest = 2 if len(line) > _LONGEST_QUESTION else 3
    messages = [each for each in _messages() if len(each) >= shortest]
    for end in range(len(line), 0, -1):
        if found := [each for each in messages if line[:end][-len(each) :] == each]:
            return max(map(" ".join, found), key=len)
    return None
