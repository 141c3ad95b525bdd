"""Which backup `latest` means. A wrong guess replaces all data, so any doubt is a refusal."""

from collections.abc import Sequence
from dataclasses import dataclass

from etcd_component.agent.decide.backup_names import BackupName
from etcd_component.agent.system.times import SKEW, described_age

_YOUNG = 86400
"""Seconds for which a new cluster may be a replacement that still waits for its data."""
_RESTORED = 1_000_000_000
"""Every restored cluster has a higher revision."""
_LISTED = 3


@dataclass(frozen=True)
class Candidate:
    """A backup in any target of any node, except those that a restore took."""

    name: BackupName
    found_by: str
    is_empty: bool = False


@dataclass(frozen=True)
class Search:
    """What all nodes have found."""

    candidates: Sequence[Candidate]
    """At least one."""
    unreadable: Sequence[str]
    """Why nodes or targets could not be searched."""
    stack: str
    """The ID of the stack that restores."""
    is_formed: bool
    """Whether that stack has a cluster already."""
    now: float


@dataclass(frozen=True)
class Doubt:
    """Why a person must choose, and among which backups."""

    problem: str
    fix: str


def choose(search: Search) -> BackupName | Doubt:
    """The newest backup of this stack; for a new cluster, that of the only stack there is."""
    by_stack: dict[str, list[Candidate]] = {}
    unique = {candidate.name: candidate for candidate in reversed(search.candidates)}
    for name in sorted(unique, reverse=True):
        by_stack.setdefault(name.stack, []).append(unique[name])
    history = by_stack.get(search.stack) or next(iter(by_stack.values()))
    others = [each for each in unique.values() if each.name.stack != history[0].name.stack]
    reason = (
        _incomplete(search)
        or _doubtful_backup(search, history, others)
        or _doubtful_stack(search, history, others)
    )
    if not reason:
        return history[0].name
    listed = (_described(each, search) for own in by_stack.values() for each in _shortlist(own))
    return Doubt(
        f"`latest` is ambiguous: {reason}", f"set `from` to one of these: {', '.join(listed)}"
    )


def _incomplete(search: Search) -> str:
    reasons = "; ".join(search.unreadable)
    return reasons and f"a place that cannot be read may have a newer backup ({reasons})"


def _doubtful_backup(
    search: Search, history: Sequence[Candidate], others: Sequence[Candidate]
) -> str:
    newest = history[0]
    if newest.name.taken > search.now + SKEW:
        return "the newest backup is dated in the future"
    if newest.is_empty and not all(each.is_empty for each in (*history, *others)):
        return "the newest backup has no keys"
    if any(
        each.name.revision > newest.name.revision and each.name.taken < newest.name.taken
        for each in history
    ):
        return "an older backup has a higher revision than the newest"
    return ""


def _doubtful_stack(
    search: Search, history: Sequence[Candidate], others: Sequence[Candidate]
) -> str:
    newest, oldest = history[0].name, history[-1].name
    if newest.stack != search.stack:
        if others:
            return "there are backups of several stacks, and none of this one"
        return "all backups are of another stack or an earlier cluster" if search.is_formed else ""
    is_young = search.now - oldest.taken < _YOUNG and newest.revision < _RESTORED
    if is_young and any(each.name < oldest and not each.is_empty for each in others):
        return "this cluster's backups began less than a day ago, beside those of an earlier one"
    return ""


def _shortlist(history: Sequence[Candidate]) -> list[Candidate]:
    """The newest few, and the one with the highest revision."""
    highest = max(history, key=lambda candidate: candidate.name.revision)
    return list(dict.fromkeys([*history[:_LISTED], highest]))


def _described(candidate: Candidate, search: Search) -> str:
    name = candidate.name
    owner = "this stack" if name.stack == search.stack else "another stack"
    age = described_age(max(search.now - name.taken, 0))
    empty = ", empty" if candidate.is_empty else ""
    return f"{name} ({owner}, {age} old{empty}, found by {candidate.found_by})"
