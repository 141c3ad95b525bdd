"""Finds the sections of the manual that are about some words."""

import functools
import re
from dataclasses import dataclass
from typing import Final

from etcd_component.manual import pages
from etcd_component.manual.pages import Page, Section
from etcd_component.manual.topics import Place

_FILLERS: Final = re.compile(
    r"a|an|and|are|by|can|do|does|for|how|i|in|is|it|my|of|on|s|the|to|what|why|with"
    r"|from|get|has|have|our|we"
)
_SYNONYMS: Final = {
    word: usual
    for usual, others in {
        "machine": "node nodes host hosts server servers vm vms",
        "dead": "died dies crashed broken failed",
        "mail": "email emails",
        "lost": "forgot forgotten",
        "backup": "snapshot snapshots",
        "restore": "recover recovery",
        "certificate": "cert certs",
        "postgresql": "postgres",
        "kubernetes": "k8s",
    }.items()
    for word in others.split()
}
"""Words that count as one, because a reader does not know which of them the manual uses."""


@dataclass(frozen=True)
class Hit:
    """A section, and its sentence or row that fits best."""

    place: Place
    title: str
    passage: str


def _stems(text: str) -> list[str]:
    return list(
        filter(None, map(_stem, re.findall(r"\w+", text.lower().replace("e-mail", "mail"))))
    )


@functools.cache
def _stem(word: str) -> str:
    if _FILLERS.fullmatch(word):
        return ""
    return re.sub(r"(?<=...)(ing|ed|es|e|(?<!s)s)$", "", _SYNONYMS.get(word, word))


def _questions(page: Page) -> str:
    """The questions for which the index of its part names the page."""
    if not (index := pages.by_path().get(f"docs/{page.part}/README.md")):
        return ""
    rows = re.findall(r"(?m)^\|(.*)\|.*\]\(([^)#]+)", index.text)
    return " ".join(question for question, link in rows if index.resolve(link) == page.path)


def _rank(wanted: list[str], page: Page, section: Section) -> tuple[int, float]:
    """How many of the words a section has, and how much it is about them."""
    words = set(wanted)
    subject, heading = _stems(f"{page.topic} {page.title}"), _stems(section.title)
    if section.level == 1:
        subject += _stems(_questions(page))
    body = _stems(pages.without_links(section.text))
    score = (
        4 * len(words & {*heading, *subject}) / len(words)
        + 2 * len(words & {*heading}) / len(words | {*heading})
        + 3 * (section.level == 1 and words <= {*subject})
        + (f" {' '.join(wanted)} " in f" {' '.join(body)} ")
        + sum(word in words for word in body) / (len(body) / 10 + 10)
    )
    is_secondary = page.is_index or page.path in pages.GENERAL or page.part == "contributing"
    if section.level > 1 and words.isdisjoint(body):
        return 0, 0
    return len(words & {*body, *subject}), score / 2 if is_secondary else score


def _hit(wanted: list[str], page: Page, section: Section) -> Hit:
    body = re.sub(
        r"\A.*|<!--.*-->|<a id.*?/a>|```.*|\*\*|\|[-| :]+\|", "", pages.without_links(section.text)
    )
    passages = [each.strip("| \n") for each in re.split(r"(?<=[.:])\s(?=[A-Z])|\n[\n|-]", body)]
    best = max(passages, key=lambda each: (len({*wanted} & {*_stems(each)}), bool(each)))
    if section.level == 1:
        return Hit(Place(page), page.title, best)
    return Hit(Place(page, section.anchor), f"{page.title}: {section.title}", best)


def search(words: str, limit: int) -> list[Hit]:
    """The best sections first. Each has more than half of the words."""
    if not (wanted := _stems(words)):
        return []
    ranked = []
    for page in pages.by_path().values():
        for section in page.sections:
            count, score = _rank(wanted, page, section)
            if (share := count / len({*wanted})) > 1 / 2:
                ranked.append((share**3 * (1 + score), page, section))
    ranked.sort(key=lambda each: -each[0])
    return [_hit(wanted, page, section) for _, page, section in ranked[:limit]]


def definitions(name: str) -> list[tuple[Page, str]]:
    """The reference's rows for a parameter, output or finding, each as a table in Markdown."""
    found = []
    for page in pages.by_path().values():
        if page.part == "reference":
            for head, body in re.findall(r"(?m)^(\|.*\n\|.*\n)((?:\|.*\n)+)", page.text):
                if rows := re.findall(rf"(?m)^\| `{re.escape(name)}` \|.*\n", body):
                    found.append((page, head + "".join(rows)))
    return found
