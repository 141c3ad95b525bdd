"""Lookups from what a reader types to a place in the manual, and from a link to its topic.

A topic is the name of a page or section, as in `etcd-cluster help PAGE/SECTION`.
"""

import posixpath
import re
from collections import defaultdict
from dataclasses import dataclass
from pathlib import PurePosixPath

from etcd_component.manual import former_pages, index, pages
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

    def at(self, anchor: str) -> "ManualPlace":
        """Return this section of the same page, or this place if the anchor is empty."""
        return ManualPlace(self.page, anchor or self.anchor)


def _places() -> dict[str, ManualPlace]:
    """Return the place of each part and of each page, by its topic."""
    all_pages = pages.by_path()
    return {
        **{part.topic: ManualPlace(all_pages[pages.INDEX], part.topic) for part in index.parts()},
        **{page.topic: ManualPlace(page) for page in all_pages.values()},
    }


def names() -> list[str]:
    """Return the present and former topics that need no section."""
    return [*(topic for topic in former_pages.TOPICS if "/" not in topic), *_places()]


def by_link() -> defaultdict[str, list[str]]:
    """Return the topics of each present page or section, by its link."""
    found, places = defaultdict(list), _places()
    for topic in names():
        page, _, anchor = former_pages.current_topic(topic, "").partition("/")
        if page in places:
            found[places[page].at(anchor).link].append(topic)
    return found


def from_link(link: str) -> str:
    """Return the topic for a path in the repository, with or without an anchor."""
    path, _, anchor = posixpath.normpath(link).partition("#")
    return ManualPlace(Page(path), anchor).topic


def _page_topic(name: str) -> str:
    """Return the topic that a name, path or URL stands for; empty for an unknown folder."""
    if (path := re.sub(r".*/(?=docs/)", "", name)) in pages.by_path():
        return Page(path).topic
    *folders, file = path.removeprefix("docs/").split("/")
    if folders and folders[-1] not in {"..", *(page.part for page in pages.by_path().values())}:
        return ""
    topic = pages.anchor_of(file.removesuffix(".md"))
    return folders[-1] if topic == "readme" and folders else topic


def _place(name: str, anchor: str) -> ManualPlace | None:
    page, _, anchor = former_pages.current_topic(
        _page_topic(name), pages.anchor_of(anchor)
    ).partition("/")
    place = _places().get(page)
    return place.at(anchor) if place else None


def _strip_punctuation(typed: str) -> str:
    """Drop the punctuation that is copied with a part of a message."""
    return typed.lstrip(" `([./").rstrip(" `)].,;:/")


def find(typed: str) -> ManualPlace | None:
    """Return the place for a topic, or for a path that any release's messages print."""
    typed = _strip_punctuation(typed)
    name, _, anchor = typed.partition("#")
    page, _, section = typed.rpartition("/")
    return _place(name, anchor) or _place(page, section)


def find_attachment(typed: str) -> str | None:
    """Return the path of the only schema or example that ends with the typed path."""
    end = PurePosixPath(_strip_punctuation(typed)).parts
    found = [path for path in pages.attachments() if PurePosixPath(path).parts[-len(end) :] == end]
    return found[0] if len(found) == 1 else None
