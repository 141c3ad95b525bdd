"""Finds the sections of the manual that are about some words.

A browser cannot run Python, so `dev/site/static/ranking.js` takes the same steps, with the index,
the patterns and the weights of this package. A test of the site compares the results of both.
"""

import itertools
import math
import re
from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass
from typing import Final

from etcd_component.manual import log_lines, pages, typos, words
from etcd_component.manual.entries import ManualEntry, Passage, SearchIndex
from etcd_component.manual.pages import Page
from etcd_component.manual.topics import ManualPlace


@dataclass(frozen=True)
class Weights:
    """The numbers of the ranking."""

    synonym: float = 0.7
    """What a synonym counts, if the word itself counts 1."""
    rarest: float = 3.5
    """The most that a word weighs, so that an incidental rare one does not outweigh the subject."""
    least_share: float = 0.4
    """A section with less of the question is no answer."""
    content: float = 1.5
    """What a section's page, its best passage and its repetitions each count beside its names."""
    usual_length: int = 100
    """A section with so many terms needs twice the repetitions of a very short one."""
    reference: float = 0.65
    """What a page counts that describes no task."""
    alerts: float = 0.8
    """Likewise for the runbooks, which mostly link to a task."""
    precision: int = 10**6
    """Scores are rounded to its inverse, because Python and JavaScript differ in the last digit."""
    hits_of_a_page: int = 3
    hits: int = 7


WEIGHTS: Final = Weights()


@dataclass(frozen=True)
class Hit:
    """A section, and its sentence or row that fits best."""

    place: ManualPlace
    title: str
    passage: str


class _Question:
    """What the reader has typed. A term weighs more the fewer sections have it."""

    def __init__(self, typed: str, index: SearchIndex) -> None:
        line, entries = typed.lower(), index.entries
        text = typos.corrected(log_lines.essence(line), index.terms, index.vocabulary)
        is_log_line = bool(log_lines.LOG_LINE.search(line))
        self.message = log_lines.known_message(text, index.messages, is_log_line=is_log_line)
        self.words, terms = words.words(self.message or text), words.terms(self.message or text)
        self.pairs = set(itertools.pairwise(terms))
        rarity = {}
        for term in terms:
            having = sum(_match(term, entry.counts) for entry in entries)
            # A word that the manual lacks, such as a host's name in a log, must not hide the rest.
            # Nor must a number, which is mostly the reader's version or count of nodes.
            is_telling = having and not term[0].isdigit()
            rarity[term] = (
                min(math.log(1 + len(entries) / having), WEIGHTS.rarest) if is_telling else 1
            )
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
        return len(self.words) > 1 and f" {' '.join(self.words)} " in passage.phrase

    def is_topic_of(self, entry: ManualEntry) -> bool:
        """Whether `etcd-cluster help` has these words as a topic that leads to the section."""
        return "-".join(self.words) in entry.topics

    def focus(self, name: Passage) -> float:
        """How much of a heading is in the question, from 0 to 1."""
        return sum(term in self.related for term in name.terms) / (len(name.terms) or 1)

    def frequency(self, counts: Counter[str]) -> float:
        """How often a section repeats the terms for its length, from 0 to 1, as in BM25."""
        half = 1 + counts.total() / WEIGHTS.usual_length
        return sum(
            weight * counts[term] / (counts[term] + half) for term, weight in self.weights.items()
        )


def _match(term: str, terms: Collection[str]) -> float:
    if term in terms:
        return 1
    return WEIGHTS.synonym * any(each in terms for each in words.synonyms(term))


def _rounded(score: float) -> float:
    return math.floor(score * WEIGHTS.precision + 0.5) / WEIGHTS.precision


def importance(entry: ManualEntry) -> float:
    """Return what a section counts for the kind of its page, from 0 to 1."""
    if entry.is_reference:
        return WEIGHTS.reference
    return WEIGHTS.alerts if entry.place.page.topic == "alerts" else 1


def _rank(question: _Question, entry: ManualEntry) -> tuple[bool, bool, float]:
    """Whether a section is the topic; whether it has the phrase or is named by all terms; score."""
    passages = [*entry.names, *entry.body]
    content = (
        question.share(entry.subject)
        + max(map(question.fit, passages))
        + question.frequency(entry.counts)
    )
    score = question.share({*entry.counts, *entry.about}) * (
        max(question.share(name.terms) * (1 + question.focus(name)) for name in entry.names)
        + question.share(entry.about)
        + WEIGHTS.content * content
    )
    is_quoted = any(map(question.is_quoted_in, passages))
    # Only a section that quotes a message explains it, whatever the names of the others are.
    is_named = not (question.message or entry.is_reference) and all(
        _match(term, entry.about) for term in question.weights.keys() - {"etcd"}
    )
    return question.is_topic_of(entry), is_quoted or is_named, _rounded(score * importance(entry))


def _hit(question: _Question, entry: ManualEntry) -> Hit:
    best = max(
        entry.body,
        key=lambda each: (question.is_quoted_in(each), _rounded(question.fit(each))),
        default=None,
    )
    return Hit(entry.place, entry.title, best.text if best else "")


def search(typed: str, index: SearchIndex) -> list[Hit]:
    """The sections that answer a question, the best first, and only a few of each page."""
    question = _Question(typed, index)
    found = [
        each
        for each in index.entries
        if question.is_topic_of(each)
        or _rounded(question.share(each.counts)) >= WEIGHTS.least_share
    ]
    hits, shown = [], Counter[Page]()
    for entry in sorted(found, key=lambda each: _rank(question, each), reverse=True):
        shown[entry.place.page] += 1
        if shown[entry.place.page] <= WEIGHTS.hits_of_a_page:
            hits.append(_hit(question, entry))
    return hits[: WEIGHTS.hits]


def definitions(name: str) -> list[tuple[Page, str]]:
    """The reference's rows for a parameter, output or finding, each as a table in Markdown."""
    found = []
    for page in pages.by_path().values():
        if page.part == "reference":
            for head, body in re.findall(r"(?m)^(\|.*\n\|.*\n)((?:\|.*\n)+)", page.text):
                if rows := re.findall(rf"(?m)^\| `{re.escape(name)}` \|.*\n", body):
                    found.append((page, head + "".join(rows)))
    return found
