"""Finds the sections of the manual that are about some words.

The ranking is BM25F (`ManualEntry.frequencies`). A score grows with how much of the question the
section covers, and with how much of its heading the question covers. SQLite's FTS5
and the search of Sphinx find the right section for far fewer questions in an operator's own words.

A browser cannot run Python, so `dev/site/static/ranking.js` takes the same steps, with the index,
the patterns and the weights of this package. A test of the site compares the results of both.
"""

import math
import re
from collections import Counter
from dataclasses import dataclass
from operator import itemgetter
from typing import Final

from etcd_component.manual import log_lines, pages, typos, words
from etcd_component.manual.entries import ManualEntry, SearchIndex
from etcd_component.manual.pages import Page
from etcd_component.manual.passages import Passage
from etcd_component.manual.topics import ManualPlace


@dataclass(frozen=True)
class Weights:
    """The numbers of the ranking."""

    saturation: float = 6
    """BM25's k1: the frequency at which a section earns half of a term's weight."""
    synonym: float = 0.35
    """The weight of a synonym, relative to 1 for the word itself."""
    pair: float = 0.3
    """The extra weight of two terms that are also adjacent in the section."""
    rarest: float = 2.7
    """The cap on a term's weight, so that an incidental rare term does not outweigh the subject."""
    heading: float = 0.5
    """The largest relative increase of a score, for a question with the heading's words."""
    least_coverage: float = 0.3
    """The share of the question that a section must contain to be a hit."""
    quote: int = 6
    """The fewest words for which a question counts as a quotation.

    A section that contains the quotation word for word ranks above those that do not.
    """
    same_page: float = 0.85
    """The factor applied to a score for each better hit on the same page."""
    precision: int = 10**6
    """Scores are rounded to 1/precision, because Python and JavaScript differ in the last digit."""
    hits: int = 5


WEIGHTS: Final = Weights()


@dataclass(frozen=True)
class Hit:
    """A section, and its best-matching sentence, which is empty if it has only tables or code."""

    place: ManualPlace
    title: str
    passage: str


class _Term:
    """A term of the question, or a pair of them."""

    def __init__(self, term: str, index: SearchIndex) -> None:
        self.is_pair, self.forms = " " in term, {term, *words.synonyms(term)}
        self.frequencies = found = [0.0] * len(index.entries)
        for synonym in words.synonyms(term):
            for at, frequency in index.postings.get(synonym, {}).items():
                found[at] = max(found[at], WEIGHTS.synonym * frequency)
        for at, frequency in index.postings.get(term, {}).items():
            found[at] += frequency
        having = sum(min(each, 1) for each in found if each)
        # Give a low weight to a vague word, and to one that the manual lacks, such as a host's name
        # in a log. Otherwise that word would outweigh the rest of the question.
        is_telling = having and not words.VAGUE.fullmatch(term)
        rarity = math.log(1 + len(found) / having) if is_telling else 1
        capped = rarity if words.NAME.fullmatch(term) else min(rarity, WEIGHTS.rarest)
        self.weight = capped * (WEIGHTS.pair if self.is_pair else 1)

    def score(self, at: int) -> float:
        """Return this term's score for the entry at this position."""
        return self.weight * self.frequencies[at] / (self.frequencies[at] + WEIGHTS.saturation)


class _Question:
    """What the reader has typed."""

    def __init__(self, typed: str, index: SearchIndex) -> None:
        line = typed.lower()
        text = typos.correct_text(log_lines.extract_message(line), index.terms, index.vocabulary)
        is_log_line = bool(log_lines.LOG_LINE.search(line))
        message = log_lines.known_message(text, index.messages, is_log_line=is_log_line)
        spelled, terms = words.words(message or text), words.terms(message or text)
        self.key = line if len(spelled) > 1 and " " not in line else ""
        is_quote = message or len(spelled) >= WEIGHTS.quote
        self.topic, self.quote = "-".join(spelled), " ".join(spelled) if is_quote else ""
        self.names = {*filter(words.NAME.fullmatch, spelled)}
        self.terms = [_Term(term, index) for term in dict.fromkeys(words.with_pairs(terms))]
        self.singles = [term for term in self.terms if not term.is_pair]
        self.total = sum(term.weight for term in self.singles)
        self.forms = {form for term in self.singles for form in term.forms}

    def is_topic_of(self, entry: ManualEntry) -> bool:
        """Return whether the question is the section's `help` name, or names its alert."""
        return self.topic == entry.place.topic or entry.place.anchor in self.names

    def is_quoted_in(self, passage: Passage) -> bool:
        """Return whether the passage has the message or the key that the reader pasted."""
        if self.key:
            return self.key in passage.text
        return bool(self.quote) and f" {self.quote} " in passage.phrase

    def coverage(self, at: int) -> float:
        """Return how much of the question the entry at this position has, from 0 to 1."""
        return sum(term.weight / self.total for term in self.singles if term.frequencies[at])

    def score(self, at: int, entry: ManualEntry) -> float:
        """Return how well an entry answers the question."""
        named = max(
            sum(term in self.forms for term in name.terms) / (len(name.terms) + 1)
            for name in entry.names
        )
        bm25 = sum(term.score(at) for term in self.terms)
        return bm25 * math.sqrt(self.coverage(at)) * (1 + WEIGHTS.heading * named) * entry.prior

    def excerpt(self, entry: ManualEntry) -> str:
        """Return the sentence to show for an entry.

        Prefer a sentence that quotes the question, then one with many of the question's terms that
        the headings lack, then the first.
        """
        named = {term for each in entry.context + entry.names for term in each.terms}
        lacking = [term for term in self.singles if not term.forms & named]

        def fit(passage: Passage) -> tuple[bool, float]:
            added = (term for term in lacking if not term.forms.isdisjoint(passage.terms))
            share = _rounded(sum(term.weight / self.total for term in added))
            return self.is_quoted_in(passage), max(share, WEIGHTS.least_coverage)

        whole = [each for each in entry.body if each.excerpt]
        return max(whole, key=fit).excerpt if whole else ""


def _rounded(score: float) -> float:
    return math.floor(score * WEIGHTS.precision + 0.5) / WEIGHTS.precision


def search(typed: str, index: SearchIndex) -> list[Hit]:
    """Return the sections that answer a question.

    A section whose topic is the question comes first, then those that quote it, then the others by
    score.
    """
    question = _Question(typed, index)
    scored = [
        (_rounded(question.score(at, entry)), entry)
        for at, entry in enumerate(index.entries)
        if question.is_topic_of(entry) or _rounded(question.coverage(at)) >= WEIGHTS.least_coverage
    ]
    ranked, better = [], Counter[Page]()
    for score, entry in sorted(scored, key=itemgetter(0), reverse=True):
        is_quoted = any(map(question.is_quoted_in, entry.names + entry.body))
        left = _rounded(score * WEIGHTS.same_page ** better[entry.place.page])
        ranked.append(((question.is_topic_of(entry), is_quoted, left), entry))
        better[entry.place.page] += 1
    best = sorted(ranked, key=itemgetter(0), reverse=True)[: WEIGHTS.hits]
    return [Hit(entry.place, entry.title, question.excerpt(entry)) for _, entry in best]


def definitions(name: str) -> list[tuple[Page, str]]:
    """Return the rows that define a parameter, field or output, as Markdown tables."""
    found = []
    for page in pages.by_path().values():
        if page.is_searched:
            for head, body in re.findall(r"(?m)^(\|.*\n\|.*\n)((?:\|.*\n)+)", page.text):
                if rows := re.findall(rf"(?m)^\| `{re.escape(name)}` \|.*\n", body):
                    found.append((page, head + "".join(rows)))
    return found
