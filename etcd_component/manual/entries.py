"""The search index: the sections of the manual, their terms, and the known messages."""

import functools
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from etcd_component.manual import index, log_lines, pages, passages, topics, words
from etcd_component.manual.aliases import ALIASES
from etcd_component.manual.definition import Definition
from etcd_component.manual.pages import Page
from etcd_component.manual.passages import Passage
from etcd_component.manual.topics import ManualPlace

_LINK_MARKUP: Final = re.compile(r"\[([^][]*)\]\(([^)]*)\)")
_HEADING, _QUESTION, _CONTEXT, _LINK, _OPENING = 3, 5.5, 1, 1.5, 1.5
"""The weight of a term in each field, relative to 1 in a body of the usual length."""
_USUAL_LENGTH: Final = 80
_PRIORS: Final = {"move-in": 0.75, "programs": 0.75, "reference": 0.65, "alerts": 0.55}
"""The factors that lower the score of parts and pages which are not guides to everyday tasks."""


@dataclass(frozen=True)
class ManualEntry:
    """A section without its subsections, or a group of definitions."""

    place: ManualPlace
    title: str
    names: list[Passage]
    """The section's heading, then its line in docs/README.md and its alias, if it has them."""
    context: list[Passage]
    """The page's topic, line in the index and alias, and the headings above the section."""
    links: list[Passage]
    """The text of each link to the section."""
    body: list[Passage]
    has_definitions: bool = False
    """Whether it is a group of definitions, which ranks like the reference on any page."""

    def frequencies(self) -> dict[str, float]:
        """Return the frequency of each term and pair of terms, weighted as in BM25F."""
        length = max(sum(len(each.terms) for each in self.body) / _USUAL_LENGTH, 0.5)
        counts = Counter(term for each in self.body for term in words.with_pairs(each.terms))
        found = {term: round(count * 2 / (1 + length), 2) for term, count in counts.items()}
        for weight, field in (
            (_HEADING, self.names[:1]),
            (_QUESTION, self.names[1:]),
            (_CONTEXT, self.context),
            (_LINK, self.links),
            (_OPENING, self.body[:1]),
        ):
            for term in {term for each in field for term in words.with_pairs(each.terms)}:
                found[term] = found.get(term, 0) + weight
        return found

    @functools.cached_property
    def prior(self) -> float:
        """The factor for the section's score, which is lower for pages such as the reference."""
        page = self.place.page
        part = "reference" if self.has_definitions or page.path in pages.GENERAL else page.part
        return _PRIORS.get(part) or _PRIORS.get(page.topic, 1)


@dataclass(frozen=True)
class SearchIndex:
    """All data that a search reads. The site has the same data as JSON."""

    entries: list[ManualEntry]
    messages: list[str]

    @functools.cached_property
    def postings(self) -> dict[str, dict[int, float]]:
        """The inverted index: each term's frequency, by the position of the entry."""
        found: dict[str, dict[int, float]] = {}
        for position, entry in enumerate(self.entries):
            for term, frequency in entry.frequencies().items():
                found.setdefault(term, {})[position] = frequency
        return found

    @functools.cached_property
    def vocabulary(self) -> list[str]:
        """The words to which a typo may be corrected, the most frequent first."""
        phrases = (each.phrase for entry in self.entries for each in (*entry.names, *entry.body))
        counts = Counter(" ".join([*phrases, *words.SYNONYMS, *words.FORMS]).split())
        return [word for word, _ in counts.most_common() if word.isalpha()]

    @functools.cached_property
    def terms(self) -> frozenset[str]:
        """The terms that the manual has, or for which it has a synonym."""
        return frozenset(words.terms(", ".join(words.SYNONYMS))).union(self.postings)


def _entries(searched: list[Page], defined: Sequence[Definition]) -> Iterator[ManualEntry]:
    questions, links = defaultdict(list), defaultdict(list)
    for text, link in index.subjects():
        questions[link].append(Passage(text))
    for topic, text in ALIASES.items():
        if place := topics.find(topic):
            questions[place.link].append(Passage(text))
            if place.anchor:
                links[place.link].append(Passage(text))
    linking = [(page, page.text) for page in (*searched, pages.by_path()[pages.INDEX])]
    for page, markdown in linking + [(each.place.page, each.meaning) for each in defined]:
        for text, link in _LINK_MARKUP.findall(markdown):
            links[page.resolve(link)].append(Passage(text))
    for page in searched:
        headings = [Passage(page.topic)]
        for section in page.sections:
            headings[section.level :] = [Passage(re.sub(r"^\d+\. ", "", section.title))]
            place = ManualPlace(page, section.anchor if section.level > 1 else "")
            yield ManualEntry(
                place,
                title=f"{page.title}: {section.title}" if place.anchor else page.title,
                names=[headings[-1], *questions[place.link]],
                context=headings[:-1] + questions[page.path],
                links=links[place.link],
                body=[*passages.split(section.text)],
            )


def _definition_entries(defined: Sequence[Definition]) -> Iterator[ManualEntry]:
    """Yield an entry for each group. One for each definition would crowd out the guides."""
    groups = defaultdict(list)
    for each in defined:
        groups[each.place, each.group].append(each.row)
    for (place, title), rows in groups.items():
        yield ManualEntry(
            place,
            title=f"{place.page.title}: {title}",
            names=[Passage(title)],
            context=[Passage(place.page.topic), Passage(place.page.title)],
            links=[],
            body=[*passages.split("".join([f"# {title}\n", *rows]))],
            has_definitions=True,
        )


def read(defined: Sequence[Definition]) -> SearchIndex:
    """Return the index of all pages for operators, and of the definitions that belong to them."""
    searched = [page for page in pages.by_path().values() if page.is_searched]
    defined = [each for each in defined if each.place.page in searched]
    found = [*_entries(searched, defined), *_definition_entries(defined)]
    return SearchIndex(found, log_lines.messages())
