"""The parts of the manual and the order of its pages, as docs/README.md lists them."""

import re
from dataclasses import dataclass
from typing import Final

from etcd_component.manual import pages
from etcd_component.manual.pages import Page

_ROW: Final = re.compile(r"^\| (.*) \| \[.*\]\((.*)\) \|$", re.MULTILINE)


@dataclass(frozen=True)
class IndexPart:
    """A section of the index, and the pages that its table lists."""

    topic: str
    title: str
    pages: list[Page]


def _rows(markdown: str) -> list[tuple[str, str]]:
    index = Page(pages.INDEX)
    return [(subject, index.resolve(link)) for subject, link in _ROW.findall(markdown)]


def subjects() -> list[tuple[str, str]]:
    """Return each line of the index, with the path and any anchor of its page."""
    return _rows(pages.by_path()[pages.INDEX].text)


def parts() -> list[IndexPart]:
    """Return the parts of the manual, in the order of the index."""
    known, found = pages.by_path(), []
    for section in known[pages.INDEX].sections:
        paths = dict.fromkeys(link.partition("#")[0] for _, link in _rows(section.text))
        if listed := [known[path] for path in paths if path in known]:
            found.append(IndexPart(section.anchor, section.title, listed))
    return found
