"""Splits a section of the manual into passages: sentences, table rows and blocks of code.

A search compares the question with these passages, and shows the best one for each hit.
"""

import functools
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from etcd_component.manual import pages, words

_UNSEEN: Final = re.compile(r"\A.*|<!--(?s:.*?)-->")
_ITEM: Final = r"(?:-|\d+\.) "
# A regular expression is used because a Markdown parser would make a search about 50% slower.
_BLOCK: Final = re.compile(
    r"(?m)^ *(?:```.*(?P<code>(?s:.*?))^ *```|\|(?P<row>.*)\|$"
    rf"|(?:{_ITEM})?(?P<prose>\S.*(?:\n *(?!{_ITEM}|```|\|)\S.*)*)(?=(?P<fence>\s*```))?)"
)
_MARKUP: Final = re.compile(r"(`[^`]*`)|!\[.*\)|<[^>]*>|^\*\*(?:\d+\.|CRIT|WARN|INFO)|\*")
_REFERS_BACK: Final = r"(?:Its?|That|Th[eo]se|They|Their|This|Then|Otherwise|So|But|Both|Either)\b"
_SENTENCES: Final = re.compile(
    rf'(?:`[^`]*`|"[^"]*"|\([^)]*\)|.)+?(?:[.?] (?!{_REFERS_BACK}.*\.)|$)'
)
"""Matches a sentence, plus the next ones if they begin with a word such as "It" or "Then"."""
_WHOLE: Final = re.compile(r'(?:[A-Z\d`"]|etcd|systemd|vip-).* .* .*[.?]')
_LEAD_IN: Final = re.compile(r"(?i)(?!.*\b(?:this|these|follow\w*)\b)((?:\S+ ){6,}\S{5,}):")
"""A sentence before a block of code that is complete without the block."""


@dataclass(frozen=True)
class Passage:
    """A heading, a sentence, a row of a table or a block of code."""

    text: str
    excerpt: str = ""
    """The passage in whole sentences, for display; empty if it has none."""

    @functools.cached_property
    def terms(self) -> list[str]:
        """The passage's search terms, in order."""
        return words.terms(self.text) + words.terms_inside_names(self.text)

    @functools.cached_property
    def phrase(self) -> str:
        """The passage's words, with a blank before and after each."""
        return f" {' '.join(words.words(self.text))} "


def _strip_markup(markdown: str) -> str:
    return " ".join(pages.without_links(_MARKUP.sub(r"\1", markdown)).split())


def _sentence(text: str, *, is_before_code: bool) -> Passage:
    lead_in = is_before_code and _LEAD_IN.fullmatch(text)
    excerpt = f"{lead_in[1]}." if lead_in else text
    return Passage(text, excerpt if _WHOLE.fullmatch(excerpt) else "")


def _row(cells: list[str]) -> Passage:
    """Return a table row as a passage.

    It gets an excerpt only if it explains a message or a name in whole sentences.
    """
    explains = cells[0].startswith(('"', "`")) and _WHOLE.fullmatch(cells[-1])
    return Passage("; ".join(cells), f"{cells[0]}: {cells[-1]}" if explains else "")


def split(markdown: str) -> Iterator[Passage]:
    """Yield the passages of a section, without its heading."""
    for block in _BLOCK.finditer(_UNSEEN.sub("", markdown)):
        if block["prose"]:
            for text in _SENTENCES.findall(_strip_markup(block["prose"])):
                yield _sentence(text.strip(), is_before_code=bool(block["fence"]))
        elif block["row"]:
            yield _row(_strip_markup(block["row"]).split(" | "))
        else:
            yield Passage(block["code"])
