"""The pages of the manual and their sections."""

import functools
import posixpath
import re
from collections import Counter
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import Final

_INSTALLED: Final = Path(__file__).resolve().with_name("files")
ROOT: Final = _INSTALLED if _INSTALLED.is_dir() else _INSTALLED.parents[2]
"""The folder that contains `docs`: `manual/files` in an installed wheel, else the checkout."""

INDEX: Final = "docs/README.md"
GENERAL: Final = {
    "README.md": "readme",
    INDEX: "index",
    "CHANGELOG.md": "changelog",
    "SECURITY.md": "security",
    "CONTRIBUTING.md": "contribute",
}
"""The name for `etcd-cluster help` of each page outside the manual's parts (its folders)."""

_NOT_SEARCHED: Final = (INDEX, "CHANGELOG.md", "CONTRIBUTING.md")

_OUTSIDE_ITS_FOLDER: Final = {"docs/alerts.md": "monitoring"}
"""The part of the manual for each page that is not in that part's folder.

The page of alerts cannot move, because users' alert rules link to its path.
"""

_ATTACHMENTS: Final = ("docs/schema/*.json", "examples/*/*.*", "examples/*.yml", "stacks/*.txt")
# A block of code is matched too, so that its comments are not taken for headings.
_HEADING: Final = re.compile(r"^ *```(?s:.*?)^ *```$|^(#+) (.*)$", re.MULTILINE)


@dataclass(frozen=True)
class PageSection:
    """A heading, and the Markdown from there to the next heading."""

    level: int
    title: str
    anchor: str
    text: str

    def has_anchor(self, anchor: str) -> bool:
        """Return whether an anchor is this section's, now or from an earlier heading."""
        return anchor == self.anchor or f'<a id="{anchor}">' in self.text


@dataclass(frozen=True)
class Page:
    """A file of Markdown, by its path in the repository."""

    path: str

    @property
    def part(self) -> str:
        """The name of the page's folder, which is also the anchor of its section in the index."""
        return _OUTSIDE_ITS_FOLDER.get(self.path, PurePosixPath(self.path).parent.name)

    @property
    def is_searched(self) -> bool:
        """Whether the search includes the page, which it does for operators' pages."""
        return self.part != "contributing" and self.path not in _NOT_SEARCHED

    @property
    def topic(self) -> str:
        """The page's name for `etcd-cluster help`."""
        return GENERAL.get(self.path, PurePosixPath(self.path).stem)

    @property
    def title(self) -> str:
        """The page's first heading."""
        return self.sections[0].title

    @functools.cached_property
    def text(self) -> str:
        """The page's Markdown."""
        return (ROOT / self.path).read_text("utf-8")

    @functools.cached_property
    def sections(self) -> list[PageSection]:
        """The page's sections, with the anchors that GitHub gives them."""
        headings = [found for found in _HEADING.finditer(self.text) if found[1]]
        ends = [*(found.start() for found in headings[1:]), None]
        sections, seen = [], Counter[str]()
        for found, end in zip(headings, ends, strict=False):
            title = without_links(found[2])
            name = anchor_of(title)
            anchor = f"{name}-{seen[name]}" if seen[name] else name
            seen[name] += 1
            sections.append(
                PageSection(len(found[1]), title, anchor, self.text[found.start() : end])
            )
        return sections

    def excerpt(self, anchor: str) -> str:
        """Return the Markdown of a section and its subsections; empty if there is none."""
        taken: list[PageSection] = []
        for section in self.sections:
            if taken and section.level <= taken[0].level:
                break
            if taken or section.has_anchor(anchor):
                taken.append(section)
        return "".join(section.text for section in taken)

    def resolve(self, link: str) -> str:
        """Return a relative link of this page as a path in the repository, with its anchor."""
        if link.startswith("#"):
            return self.path + link
        return posixpath.normpath(posixpath.join(posixpath.dirname(self.path), link))


def anchor_of(title: str) -> str:
    """Return the anchor that GitHub gives a heading."""
    return re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")


def without_links(markdown: str) -> str:
    """Replace each link by its words."""
    return re.sub(r"!?\[([^]]*)\]\([^)]*\)", r"\1", markdown)


def _paths(*patterns: str) -> list[str]:
    files = (file for pattern in patterns for file in sorted(ROOT.glob(pattern)))
    return list(dict.fromkeys(f.relative_to(ROOT).as_posix() for f in files if f.is_file()))


@functools.cache
def by_path() -> dict[str, Page]:
    """Return all pages, by path."""
    return {path: Page(path) for path in _paths(*GENERAL, "docs/**/*.md")}


@functools.cache
def attachments() -> list[str]:
    """Return the paths of the schemas and examples."""
    return _paths(*_ATTACHMENTS)


def general_pages() -> list[Page]:
    """Return the pages that belong to no part, the README first."""
    return [page for page in by_path().values() if page.path in GENERAL]
