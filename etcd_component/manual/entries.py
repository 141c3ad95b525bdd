"""The sections of the manual, prepared for a search."""

import functools
import re
from collections import Counter, defaultdict
from dataclasses import dataclass
from typing import Final

from etcd_component.manual import index, pages, words
from etcd_component.manual.pages import Page, Section
from etcd_component.manual.topics import Place

_MARKUP: Final = re.compile(r"\A.*|<!--.*-->|<a id.*?/a>|```.*|\*\*|\|[-| :]+\|")
_END_OF_PASSAGE: Final = re.compile(r"(?<=[.:])\s(?=[A-Z])|\n[\n|-]")


@dataclass(frozen=True)
class Passage:
    """A heading, a sentence or a row of a table."""

    text: str
    terms: tuple[str, ...]

    @classmethod
    def of(cls, text: str) -> "Passage":
        """Find the terms of a text."""
        return cls(text, (*words.terms(text), *words.terms_inside_names(text)))


@dataclass(frozen=True)
class Entry:
    """A section without its subsections."""

    place: Place
    title: str
    names: list[Passage]
    """Its heading, and the questions for which the index names it."""
    linked_as: frozenset[str]
    """The terms of the links that lead to it."""
    subject: frozenset[str]
    """The terms of its page's topic, title and questions."""
    body: list[Passage]

    @functools.cached_property
    def counts(self) -> Counter[str]:
        """How often it has each term."""
        return Counter(term for each in (*self.names, *self.body) for term in each.terms)


def _body(section: Section) -> list[Passage]:
    text = _MARKUP.sub("", pages.without_links(section.text))
    passages = (each.strip("| \n") for each in _END_OF_PASSAGE.split(text))
    return [Passage.of(each) for each in passages if each]


def _words_of_links(searched: list[Page]) -> dict[str, str]:
    by_target: dict[str, str] = defaultdict(str)
    for page in searched:
        for text, link in re.findall(r"\[([^][]*)\]\(([^)]*)\)", page.text):
            by_target[page.resolve(link)] += f" {text}"
    return by_target


def read() -> list[Entry]:
    """The sections of all pages for operators."""
    searched = [page for page in pages.by_path().values() if page.is_searched]
    linked_as, questions, found = _words_of_links(searched), index.questions(), []
    for page in searched:
        asked = " ".join(text for text, answer in questions if answer == page.path)
        subject = frozenset(words.terms(f"{page.topic} {page.title} {asked}"))
        for section in page.sections:
            place, link, title = Place(page), page.path, page.title
            if section.level > 1:
                place, link = Place(page, section.anchor), f"{link}#{section.anchor}"
                title = f"{title}: {section.title}"
            names = [section.title, *(text for text, answer in questions if answer == link)]
            links = frozenset(words.terms(linked_as[link]))
            found.append(
                Entry(place, title, [*map(Passage.of, names)], links, subject, _body(section))
            )
    return found
