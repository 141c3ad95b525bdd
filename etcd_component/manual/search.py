"""Finds the sections of the manual that are about some words."""

import itertools
import math
import re
from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass
from typing import Final

from etcd_component.manual import log_lines, pages, words
from etcd_component.manual.entries import Entry, Passage
from etcd_component.manual.pages import Page
from etcd_component.manual.topics import Place

_SYNONYM: Final = 0.7
"""What a synonym counts, if the word itself counts 1."""
_RAREST: Final = 3.5
"""The most that a word weighs, so that an incidental rare one does not outweigh the subject."""
_LEAST_SHARE: Final = 0.4
"""A section with less of the question is no answer."""
_REFERENCE: Final = 0.65
"""What a page counts that describes no task."""
_ALERTS: Final = 0.8
"""Likewise for the runbooks, which mostly link to a task."""
_HITS_OF_A_PAGE: Final = 3


@dataclass(frozen=True)
class Hit:
    """A section, and its sentence or row that fits best."""

    place: Place
    title: str
    passage: str


class _Question:
    """What the reader has typed. A term weighs more the fewer sections have it."""

    def __init__(self, typed: str, entries: list[Entry]) -> None:
        self.words, terms = words.words(typed), words.terms(typed)
        self.pairs = set(itertools.pairwise(terms))
        rarity = {}
        for term in terms:
            having = sum(_match(term, entry.counts) for entry in entries)
            # A word that the manual lacks, such as a host's name in a log, must not hide the rest.
            rarity[term] = min(math.log(1 + len(entries) / having), _RAREST) if having else 1
        self.weights = {term: each / sum(rarity.values()) for term, each in rarity.items()}
        self.related = {*terms}.union(*map(words.synonyms, terms))

    def share(self, terms: Collection[str]) -> float:
        """How much of the question these terms cover, from 0 to 1."""
        return sum(weight * _match(term, terms) for term, weight in self.weights.items())

    def fit(self, passage: Passage) -> float:
        """Like `share`, and up to half more for terms in the same order."""
        in_order = len(self.pairs.intersection(itertools.pairwise(passage.terms)))
        return self.share(passage.terms) + in_order / (2 * len(self.pairs) or 1)

    def is_quoted_in(self, passage: Passage) -> bool:
        """Whether the passage has the exact phrase."""
        text = f" {' '.join(words.words(passage.text))} "
        return len(self.words) > 1 and f" {' '.join(self.words)} " in text

    def focus(self, name: Passage) -> float:
        """How much of a heading is in the question, from 0 to 1."""
        return sum(term in self.related for term in name.terms) / (len(name.terms) or 1)

    def frequency(self, counts: Counter[str]) -> float:
        """How often a section repeats the terms for its length, from 0 to 1, as in BM25."""
        half = 1 + counts.total() / 100
        return sum(
            weight * counts[term] / (counts[term] + half) for term, weight in self.weights.items()
        )


def _match(term: str, terms: Collection[str]) -> float:
    return 1 if term in terms else _SYNONYM * any(each in terms for each in words.synonyms(term))


def _rank(question: _Question, entry: Entry) -> tuple[bool, float]:
    """Whether a section has the exact phrase or is named by all terms, and its score."""
    page, passages = entry.place.page, [*entry.names, *entry.body]
    about = entry.subject.union(entry.linked_as, *(name.terms for name in entry.names))
    score = question.share({*entry.counts, *about}) * (
        max(question.share(name.terms) * (1 + question.focus(name)) for name in entry.names)
        + question.share(about)
        + 1.5 * question.share(entry.subject)
        + 1.5 * max(map(question.fit, passages))
        + 1.5 * question.frequency(entry.counts)
    )
    is_quoted = any(map(question.is_quoted_in, passages))
    if page.part == "reference" or page.path in pages.GENERAL:
        return is_quoted, score * _REFERENCE
    is_named = all(_match(term, about) for term in question.weights.keys() - {"etcd"})
    return is_quoted or is_named, score * (_ALERTS if page.topic == "alerts" else 1)


def _hit(question: _Question, entry: Entry) -> Hit:
    best = max(
        entry.body, key=lambda each: (question.is_quoted_in(each), question.fit(each)), default=None
    )
    return Hit(entry.place, entry.title, best.text if best else "")


def search(typed: str, entries: list[Entry]) -> list[Hit]:
    """The sections that answer a question, the best first, and only a few of each page."""
    question = _Question(log_lines.known_message(typed) or typed, entries)
    found = [each for each in entries if question.share(each.counts) >= _LEAST_SHARE]
    hits, shown = [], Counter[Page]()
    for entry in sorted(found, key=lambda each: _rank(question, each), reverse=True):
        shown[entry.place.page] += 1
        if shown[entry.place.page] <= _HITS_OF_A_PAGE:
            hits.append(_hit(question, entry))
    return hits


def definitions(name: str) -> list[tuple[Page, str]]:
    """The reference's rows for a parameter, output or finding, each as a table in Markdown."""
    found = []
    for page in pages.by_path().values():
        if page.part == "reference":
            for head, body in re.findall(r"(?m)^(\|.*\n\|.*\n)((?:\|.*\n)+)", page.text):
                if rows := re.findall(rf"(?m)^\| `{re.escape(name)}` \|.*\n", body):
                    found.append((page, head + "".join(rows)))
    return found
