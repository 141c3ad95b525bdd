"""From what a reader types to a place in the manual, and from a link to what a reader can type."""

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
        """Such as `destroy/the-final-snapshot`. With `#`, some shells would need quotes."""
        return f"{self.page.topic}/{self.anchor}" if self.anchor else self.page.topic

    @property
    def text(self) -> str:
        """Its Markdown; empty if the page has no such section."""
        return self.page.excerpt(self.anchor) if self.anchor else self.page.text


def _links() -> dict[str, str]:
    """By the topic of each part and of each present or former page, its link."""
    return {
        **former_pages.TOPICS,
        **{part.topic: f"{pages.INDEX}#{part.topic}" for part in index.parts()},
        **{Page(path).topic: path for path in (*former_pages.moved(), *pages.by_path())},
    }


def names() -> list[str]:
    """The topics that need no section."""
    return list(_links())


def by_link() -> defaultdict[str, list[str]]:
    """Return the topics of each present page or section, by its link."""
    found = defaultdict(list)
    for topic, link in _links().items():
        path, _, anchor = link.partition("#")
        found[former_pages.today(path, anchor)].append(topic)
    return found


def of_link(link: str) -> str:
    """The topic of a page, given as a path in the repository, with or without an anchor."""
    path, _, anchor = posixpath.normpath(link).partition("#")
    return ManualPlace(Page(path), anchor).topic


def _link(name: str) -> str | None:
    """The link to the part, or the present or former page, with this topic, path or URL."""
    if (path := re.sub(r".*/(?=docs/)", "", name)) in pages.by_path():
        return path
    *folders, file = path.removeprefix("docs/").split("/")
    if folders and folders[-1] not in {"..", *(page.part for page in pages.by_path().values())}:
        return None
    topic = pages.anchor_of(file.removesuffix(".md"))
    if topic == "readme" and folders:
        topic = folders[-1]
    return path if path in former_pages.moved() else _links().get(topic)


def _place(name: str, anchor: str) -> ManualPlace | None:
    if not (link := _link(name)):
        return None
    path, _, section = link.partition("#")
    path, _, anchor = former_pages.today(path, pages.anchor_of(anchor) or section).partition("#")
    return ManualPlace(pages.by_path()[path], anchor)


def _trimmed(typed: str) -> str:
    """Drop the punctuation that is copied with a part of a message."""
    return typed.lstrip(" `([./").rstrip(" `)].,;:/")


def find(typed: str) -> ManualPlace | None:
    """The place for a topic, or for a path as messages of any release have it."""
    typed = _trimmed(typed)
    name, _, anchor = typed.partition("#")
    page, _, section = typed.rpartition("/")
    return _place(name, anchor) or _place(page, section)


def attachment(typed: str) -> str | None:
    """The path of the one schema or example whose path ends like this."""
    end = PurePosixPath(_trimmed(typed)).parts
    found = [path for path in pages.attachments() if PurePosixPath(path).parts[-len(end) :] == end]
    return found[0] if len(found) == 1 else None
