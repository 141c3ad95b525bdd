"""Finds the error message in a pasted log line, so that the search ignores the rest of the line."""

import re
from typing import Final

from etcd_component.manual import pages, words

_PAGE: Final = "docs/emergencies/troubleshooting.md"
_QUOTE_OR_HEADING: Final = re.compile(r'(?m)`(.+?)`|"(.+?)"|^##+ (.+)')
_COMMAND_OR_SETTING: Final = re.compile(r"etcd[-_]|\w+ctl |pulumi |make |ss |eval |export |\S*$")

LOG_LINE: Final = re.compile(r'etcdserver|(?:error|panic):|"msg"|(?:\b\w+\W+){8}\w', re.ASCII)
"""Matches lower-case text that looks like a pasted log line.

Such text has a typical word of a log, or more than eight words.
"""
FIELD: Final = re.compile(r'"(?:msg|error)": ?"((?:[^"\\]|\\.)*)')
"""The fields of a JSON log line that say what has happened."""
VALUE: Final = re.compile(
    r"\w+://\S+|\d+(?:\.\d+){3}[:\d]*|\d+[-:/]\d[\d:.,tz/+-]*|\b(?=[a-f]*\d)[\da-f]{8,}\b", re.ASCII
)
"""Matches URLs, addresses, times and IDs.

They are removed from a question, because they could match the manual's examples by chance.
"""


def messages() -> list[str]:
    """Return the messages that the troubleshooting page explains, as words, longest first.

    A message is split into its parts, because values differ and readers omit a prefix such as
    `x509:`.
    """
    page = pages.by_path().get(_PAGE)
    quotes = map("".join, _QUOTE_OR_HEADING.findall(page.text if page else ""))
    whole = (each for each in quotes if not _COMMAND_OR_SETTING.match(each))
    parts = {" ".join(words.words(part)) for each in whole for part in re.split("…|: ", each)}
    return sorted((part for part in parts if " " in part), key=lambda part: (-len(part), part))


def extract_message(line: str) -> str:
    """Return the message of a lower-case log line, without values that differ in each log."""
    return VALUE.sub(" ", " ".join(FIELD.findall(line)) or line)


def known_message(text: str, known: list[str], *, is_log_line: bool) -> str | None:
    """Return the last known message in a text, because a chain of errors ends with its cause.

    A message of two words counts only in a log line: "ssh permission denied" is not about etcd.
    """
    line = f" {' '.join(words.words(text))} "
    found = [each for each in known if f" {each} " in line and (is_log_line or each.count(" ") > 1)]
    return max(found, key=lambda each: line.rindex(f" {each} ") + len(each), default=None)
