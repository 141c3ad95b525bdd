"""Lookups from what a reader types to a place in the manual, and from a link to its topic.

A topic is the name of a page or section, as in `etcd-cluster help PAGE/SECTION`.
"""

import posixpath
import re
from dataclasses import dataclass
from pathlib import PurePosixPath

from etcd_component.manual import index, pages
from etcd_component.manual.pages import Page


@dataclass(frozen=True)
class ManualPlace:
    """A page, or one of its sections."""

    page: Page
    anchor: str = ""

    @property
    def topic(self) -> str:
        """A topic such as `destroy/the-final-snapshot`. A `#` would need quotes in some shells."""
        return f"{self.page.topic}/{self.anchor}" if self.anchor else self.page.topic

    @property
    def text(self) -> str:
        """The place's Markdown; empty if the page has no such section."""
        return self.page.excerpt(self.anchor) if self.anchor else self.page.text

    @property
    def link(self) -> str:
        """The place's path in the repository, with its anchor."""
        return f"{self.page.path}#{self.anchor}" if self.anchor else self.page.path


def _places() -> dict[str, ManualPlace]:
    """Return the place of each part and of each page, by its topic."""
    all_pages = pages.by_path()
    return {
        **{part.topic: ManualPlace(all_pages[pages.INDEX], part.topic) for part in index.parts()},
        **{page.topic: ManualPlace(page) for page in all_pages.values()},
    }


def names() -> list[str]:
    """Return the topics that need no section."""
    return [*_places()]


def from_link(link: str) -> str:
    """Return the topic for a path in the repository, with or without an anchor."""
    path, _, anchor = posixpath.normpath(link).partition("#")
    return ManualPlace(Page(path), anchor).topic


def in_part(part: str, topic: str) -> ManualPlace:
    """Return the place for `PAGE/SECTION` in a part of the manual, without reading any page."""
    name, _, anchor = topic.partition("/")
    return ManualPlace(Page(f"docs/{part}/{name}.md"), anchor)


def _place(name: str, anchor: str) -> ManualPlace | None:
    """Return a section of the page that has this topic, path or URL."""
    page = pages.by_path().get(re.sub(r".*/(?=docs/)", "", name))
    place = _places().get(page.topic if page else name.lower().removesuffix(".md"))
    return ManualPlace(place.page, pages.anchor_of(anchor)) if place and anchor else place


def _strip_punctuation(typed: str) -> str:
    """Drop the punctuation that is copied with a part of a message."""
    return typed.lstrip(" `([./").rstrip(" `)].,;:/")


def find(typed: str) -> ManualPlace | None:
    """Return the place for a topic, or for the path or URL of a page."""
    typed = _strip_punctuation(typed)
    name, _, anchor = typed.partition("#")
    page, _, section = typed.rpartition("/")
    return _place(name, anchor) or _place(page, section)


def find_attachment(typed: str) -> str | None:
    """Return the path of the only schema or example that ends with the typed path."""
    end = PurePosixPath(_strip_punctuation(typed)).parts
    found = [path for path in pages.attachments() if PurePosixPath(path).parts[-len(end) :] == end]
    return found[0] if len(found) == 1 else None
