"""Compares what a preview says with what the update then does. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from dev.driver.run import Outcome

TRUTH = "the preview says what the update does"

_NEW, _REPLACED = "a new cluster of", "ALL DATA IS REPLACED"
_ALL_RESTART = rf"{_NEW}|{_REPLACED}|is adopted|the adoption of|restore"
_ALWAYS_WARNED = (
    "bcrypt-cost|Clients of cluster|lets a user read all keys"
    "|no client can log in by certificate yet"
)
_NEEDS_AN_EDIT = "so restore the data of one|joins only with a higher|the nodes refuse that if"
_JOINS = r"\bjoins?\b"
_CONTINUES = r"continues? the|taken back|rejoin"
_MAY_RESTART = rf"(?<!no member )restart|{_CONTINUES}|\bmoves?\b|reinstalled"
_LEAVES = r"\bleaves?\b|removed from the cluster"


@dataclass(frozen=True)
class Look:
    """A cluster at one moment. Without a quorum, nothing is known."""

    cluster_id: int
    members: frozenset[str]
    processes: Mapping[str, object]
    """Of the members that serve, by name; they differ after a restart."""


def named(text: str, verb: str) -> set[str]:
    """The instances in those clauses of a preview that have this verb, a regular expression."""
    lines = (line for line in text.splitlines() if re.search(r"[Cc]luster etcd\b|Also: ", line))
    clauses = (clause for line in lines for clause in re.split(r"; |\. ", line))
    return {
        name
        for clause in clauses
        if re.search(verb, clause)
        for name in re.findall(r"\betcd-\d+\b", clause)
    }


def about_refusal(preview: Outcome, update: Outcome, *, has_trouble: bool) -> Iterator[str]:
    """A preview need not foresee what a trouble does to the update."""
    # The first update of a stack creates the stack's own resource, whatever happens.
    is_first = re.search(r"^ *\+ +pulumi:pulumi:Stack ", update.text, re.MULTILINE)
    has_changed = update.changed and not (is_first and update.changed == {"created": 1})
    if preview.status and (not update.status or has_changed):
        yield f"it refuses, and the update has changed {update.changed}"
    warns = re.search(f"warning: (?!.*({_ALWAYS_WARNED}))|{_NEEDS_AN_EDIT}", preview.text)
    if update.status and not (preview.status or has_trouble or warns):
        yield "the update fails, and the preview has no error or warning"


def left_out(text: str, before: Look, after: Look) -> Iterator[str]:
    """What a successful update has done without a word in the preview."""
    if before.cluster_id != after.cluster_id and not re.search(f"{_NEW}|{_REPLACED}", text):
        yield "it is silent about another cluster ID"
    if re.search(_ALL_RESTART, text):
        return
    restarted = {
        name
        for name, process in before.processes.items()
        if after.processes.get(name, process) != process
    }
    for what, names, verb in (
        ("restart", restarted, _MAY_RESTART),
        ("join", after.members - before.members, f"{_JOINS}|{_CONTINUES}"),
        ("removal", before.members - after.members, _LEAVES),
    ):
        if silent := sorted(names - named(text, verb)):
            yield f"it is silent about the {what} of {', '.join(silent)}"


def made_up(text: str, before: Look, after: Look, first_id: int) -> Iterator[str]:
    """What the preview has announced, and a successful update has not done.

    `first_id` is that of the cluster before the half-done operation; 0 if there was none. A step
    that was done and not recorded may be announced again.
    """
    for claim in (_NEW, _REPLACED):
        if claim in text and after.cluster_id == first_id:
            yield f"it says `{claim}`, and the cluster is the same"
    if absent := sorted(named(text, _JOINS) - after.members):
        yield f"it says that {', '.join(absent)} joins, which is no member afterwards"
    if staying := sorted(named(text, _LEAVES) & before.members & after.members):
        yield f"it says that {', '.join(staying)} leaves, which is still a member"


def is_empty(preview: Outcome) -> bool:
    """Whether it changes nothing but to forget steps that have removed a member, and run once."""
    forgotten = len(set(re.findall(r" (etcd-\d+-(?:former|leave)) delete\b", preview.text)))
    return not preview.status and preview.changed in ({}, {"delete": forgotten})
