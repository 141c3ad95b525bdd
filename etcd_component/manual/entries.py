"""The index of the search: the sections of the manual, their words, and the known messages."""

import functools
import re
from collections import Counter, defaultdict
from dataclasses import dataclass
from typing import Final

from etcd_component.manual import index, log_lines, pages, topics, words
from etcd_component.manual.pages import Page, PageSection
from etcd_component.manual.topics import ManualPlace

_MARKUP: Final = re.compile(r"\A.*|<!--.*-->|<a id.*?/a>|```.*|\*\*|\|[-| :]+\|")
_END_OF_PASSAGE: Final = re.compile(r"(?<=[.:])\s(?=[A-Z])|\n[\n|-]")


@dataclass(frozen=True)
class Passage:
    """A heading, a sentence or a row of a table."""

    text: str
    terms: tuple[str, ...]

    @functools.cached_property
    def phrase(self) -> str:
        """Its words, each between blanks."""
        return f" {' '.join(words.words(self.text))} "

    @classmethod
    def of(cls, text: str) -> "Passage":
        """Find the terms of a text."""
        return cls(text, (*words.terms(text), *words.terms_inside_names(text)))


@dataclass(frozen=True)
class ManualEntry:
    """A section without its subsections."""

    place: ManualPlace
    title: str
    topics: frozenset[str]
    """The topics of `etcd-cluster help` that lead to it."""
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

    @functools.cached_property
    def about(self) -> frozenset[str]:
        """The terms that say what it is about."""
        return self.subject.union(self.linked_as, *(name.terms for name in self.names))

    @property
    def is_reference(self) -> bool:
        """Whether its page describes no task."""
        return self.place.page.part == "reference" or self.place.page.path in pages.GENERAL


@dataclass(frozen=True)
class SearchIndex:
    """All that a search reads. The site has the same as JSON."""

    entries: list[ManualEntry]
    messages: list[str]

    @functools.cached_property
    def vocabulary(self) -> list[str]:
        """The words to which a typo may be corrected, the most frequent first."""
        passages = (each.phrase for entry in self.entries for each in (*entry.names, *entry.body))
        counts = Counter(" ".join([*passages, *words.SYNONYMS]).split())
        return [word for word, _ in counts.most_common() if word.isalpha()]

    @functools.cached_property
    def terms(self) -> frozenset[str]:
        """The terms that the manual has, or for which it has a synonym."""
        synonyms = frozenset(words.terms(" ".join(words.SYNONYMS)))
        return synonyms.union(*(entry.counts for entry in self.entries))


def _body(section: PageSection) -> list[Passage]:
    text = _MARKUP.sub("", pages.without_links(section.text))
    passages = (each.strip("| \n") for each in _END_OF_PASSAGE.split(text))
    return [Passage.of(each) for each in passages if each]


def _words_of_links(searched: list[Page]) -> dict[str, str]:
    by_target: dict[str, str] = defaultdict(str)
    for page in searched:
        for text, link in re.findall(r"\[([^][]*)\]\(([^)]*)\)", page.text):
            by_target[page.resolve(link)] += f" {text}"
    return by_target


def read() -> SearchIndex:
    """Return the index of all pages for operators."""
    named = topics.by_link()
    searched = [page for page in pages.by_path().values() if page.is_searched]
    linked_as, questions, found = _words_of_links(searched), index.questions(), []
    for page in searched:
        asked = " ".join(text for text, answer in questions if answer == page.path)
        subject = frozenset(words.terms(f"{page.topic} {page.title} {asked}"))
        for section in page.sections:
            place, link, title = ManualPlace(page), page.path, page.title
            if section.level > 1:
                place, link = ManualPlace(page, section.anchor), f"{link}#{section.anchor}"
                title = f"{title}: {section.title}"
            names = [section.title, *(text for text, answer in questions if answer == link)]
            links = frozenset(words.terms(linked_as[link]))
            own, passages = frozenset(named[link]), [*map(Passage.of, names)]
            found.append(ManualEntry(place, title, own, passages, links, subject, _body(section)))
    return SearchIndex(found, log_lines.messages())
