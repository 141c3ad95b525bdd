"""Which backup `latest` means. A wrong guess replaces all data, so any doubt is a refusal."""

from collections.abc import Sequence
from dataclasses import dataclass

from etcd_component.advice.text import Text, join
from etcd_component.model.errors import InvalidValue
from etcd_component.shared.backups.backup_names import BackupName
from etcd_component.shared.values.times import format_utc, how_old, is_ahead

_YOUNG = 86400
"""The age in seconds below which a cluster may be a replacement that awaits its restore."""
_RESTORED = 1_000_000_000
"""A revision that every restored cluster exceeds, so a lower one shows no restore yet."""
_LISTED = 3


@dataclass(frozen=True)
class Candidate:
    """A backup in any target of any node, except those taken automatically before a restore."""

    name: BackupName
    found_by: str
    is_empty: bool = False


def choose(
    candidates: Sequence[Candidate],
    unreadable: Sequence[str],
    stack: str,
    now: float,
    *,
    is_formed: bool,
) -> BackupName:
    """Return this stack's newest backup, or for a new cluster that of the only stack found.

    There must be at least one candidate. `unreadable` says why nodes or targets could not be
    searched. `stack` is the ID of the stack that restores, and `is_formed` says whether it already
    has a cluster.

    Raises InvalidValue if a person must choose.
    """
    by_stack: dict[str, list[Candidate]] = {}
    unique = {candidate.name: candidate for candidate in reversed(candidates)}
    # Sort the newest first. A date in the future does not show when a backup was taken, so put such
    # backups last.
    for name in sorted(
        unique, key=lambda name: (not is_ahead(name.taken, now), name), reverse=True
    ):
        by_stack.setdefault(name.stack, []).append(unique[name])
    history = by_stack.get(stack) or next(iter(by_stack.values()))
    others = [each for each in unique.values() if each.name.stack != history[0].name.stack]
    reason = (
        _doubt_search(unreadable)
        or _doubt_backup(history, others, now)
        or _doubt_stack(history, others, stack, now, is_formed=is_formed)
    )
    if not reason:
        return history[0].name
    listed = (_describe(each, stack, now) for own in by_stack.values() for each in _shortlist(own))
    raise InvalidValue(
        Text("`latest` is ambiguous: {reason}", reason=reason),
        f"set `from` to one of these: {', '.join(listed)}",
    )


def _doubt_search(unreadable: Sequence[str]) -> str:
    reasons = join("; ", unreadable)
    return reasons and Text(
        "a place that cannot be read may have a newer backup ({reasons})", reasons=reasons
    )


def _doubt_backup(history: Sequence[Candidate], others: Sequence[Candidate], now: float) -> str:
    newest = history[0]
    if any(
        is_ahead(each.name.taken, now) and each.name.revision > newest.name.revision
        for each in history
    ):
        return (
            "a backup that is dated in the future has a higher revision than the newest; check"
            f" that the time is {format_utc(now)}"
        )
    if newest.is_empty and not all(each.is_empty for each in (*history, *others)):
        return "the newest backup has no keys"
    if any(
        each.name.revision > newest.name.revision and each.name.taken < newest.name.taken
        for each in history
    ):
        return "an older backup has a higher revision than the newest"
    return ""


def _doubt_stack(
    history: Sequence[Candidate],
    others: Sequence[Candidate],
    stack: str,
    now: float,
    *,
    is_formed: bool,
) -> str:
    newest, oldest = history[0].name, min(each.name for each in history)
    if newest.stack != stack:
        if others:
            return "there are backups of several stacks, and none of this one"
        return "all backups are of another stack or an earlier cluster" if is_formed else ""
    is_young = now - oldest.taken < _YOUNG and newest.revision < _RESTORED
    if is_young and any(each.name < oldest and not each.is_empty for each in others):
        return "this cluster's backups began less than a day ago, beside those of an earlier one"
    return ""


def _shortlist(history: Sequence[Candidate]) -> list[Candidate]:
    """Return the newest few backups, and the one with the highest revision."""
    highest = max(history, key=lambda candidate: candidate.name.revision)
    return list(dict.fromkeys([*history[:_LISTED], highest]))


def _describe(candidate: Candidate, stack: str, now: float) -> str:
    name = candidate.name
    owner = "this stack" if name.stack == stack else "another stack"
    age = how_old(now - name.taken)
    empty = ", empty" if candidate.is_empty else ""
    return f"{name} ({owner}, {age}{empty}, found by {candidate.found_by})"
