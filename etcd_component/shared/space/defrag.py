"""Whether a member needs a defragmentation, when it may start, and when NOSPACE is disarmed.

*The timer* is the systemd timer on each node that defragments its member by the rule in
`etcd_defrag`.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import DEFRAG, UP, Remedy
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations import operations, table
from etcd_component.shared.values.sizes import MIB, format_size
from etcd_component.shared.values.times import DAY, MINUTE

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

SAFE_PERCENT = 90
"""NOSPACE is disarmed once no member's file uses more than this share of its quota."""
TIGHT_PERCENT = 80
"""A file that uses this percentage of the quota is near the quota.

The timer then defragments it even if the thresholds of the rule are not reached.
"""
_WORTH_PERCENT = 5
"""The share of the quota that must be reclaimable to defragment a file that is near the quota."""
_ROLLOUT = 15 * MINUTE
"""The seconds after which the timer stops waiting for a pending restart.

It then assumes that the update which was to restart the member has failed.
"""


@dataclass(frozen=True)
class Rule:
    """When the timer defragments a member; see `etcd_defrag`."""

    min_free_percent: int
    min_free_size: int
    window: str
    """`HH:MM-HH:MM`; empty for any time."""
    time_zone: str
    compact: bool


def rule_in(settings: str) -> str:
    """Return the rule in a node's settings as JSON, without the login; "" if unreadable."""
    try:
        return json.dumps(json.loads(settings)["rule"])
    except (ValueError, KeyError, TypeError):
        return ""


@dataclass(frozen=True)
class Attempt:
    """The last defragmentation that was begun on a member."""

    time: int = 0
    """When the defragmentation began, in seconds since 1970; 0 if there was none."""
    compacted: int = 0
    size: int = 0
    """The size of the database file afterwards; 0 if the defragmentation did not finish."""
    futile: int = 0
    """How many attempts in a row have failed, or reclaimed little."""

    def holds_back(self, now: float) -> bool:
        """Return whether the next attempt must wait, because the last ones were `futile`.

        The wait is 4 minutes after the first, and four times as long after each further one, up to
        a day.
        """
        return bool(self.futile) and 0 <= now - self.time < min(MINUTE * 4**self.futile, DAY)


@dataclass(frozen=True)
class DefragSituation:
    """What a member's timer knows before it asks the other members."""

    own: ObservedMember
    has_alarm: bool
    """Whether NOSPACE is raised."""
    stops_quorum: bool
    """Whether the other voters are no quorum without it, so that all clients wait for it."""
    minute: int
    """The minute of the day, in the time zone of the rule."""
    now: float
    last: Attempt


# ---- how full


def is_safe(member: ObservedMember) -> bool:
    """Return whether a member's file is safely below its quota."""
    return not member.error and member.size * 100 <= member.quota * SAFE_PERCENT


def is_tight(member: ObservedMember) -> bool:
    """Return whether a member's file is near its quota."""
    return not member.error and member.size * 100 >= member.quota * TIGHT_PERCENT


def is_full(member: ObservedMember) -> bool:
    """Return whether a defragmented file would be near its quota again, at once or soon."""
    limit = member.quota * (TIGHT_PERCENT - _WORTH_PERCENT)
    return not member.error and member.in_use * 100 >= limit


def worthwhile_bytes(member: ObservedMember) -> int:
    """Return how many free bytes justify a defragmentation near the quota."""
    return max(member.quota * _WORTH_PERCENT // 100, MIB)


def describe_usage(member: ObservedMember) -> str:
    """Describe a member's file size and its quota, for a message."""
    size, quota = format_size(member.size), format_size(member.quota)
    return f"{member.name} uses {size} of its quota of {quota}"


# ---- whether


def is_in_window(window: str, minute: int) -> bool:
    """Return whether a minute of the day is in a window.

    The window excludes its end, and may cross midnight.
    """
    if not window:
        return True
    begin, end = (int(text[:2]) * 60 + int(text[3:]) for text in window.split("-"))
    return begin <= minute < end if begin < end else not end <= minute < begin


def is_fragmented(rule: Rule, member: ObservedMember) -> bool:
    """Return whether a file's free space has reached both thresholds of the rule."""
    share = member.free * 100 >= member.size * rule.min_free_percent
    return share and member.free >= rule.min_free_size


def should_compact(rule: Rule, own: ObservedMember) -> bool:
    """Return whether the timer compacts first, because a defragmentation alone is not enough."""
    stays_tight = own.in_use * 100 >= own.quota * TIGHT_PERCENT
    return rule.compact and stays_tight and own.revision > own.compacted


def is_due(rule: Rule, situation: DefragSituation) -> bool:
    """Return whether the timer should defragment its member."""
    own, last = situation.own, situation.last
    if situation.has_alarm and not is_safe(own):
        # Ignore the window. It exists to protect clients, and their writes fail under NOSPACE
        # anyway.
        if should_compact(rule, own) or own.compacted != last.compacted:
            return not last.holds_back(situation.now) or bool(last.size)
        has_changed = own.size >= last.size + MIB or own.free >= worthwhile_bytes(own)
        return has_changed and not last.holds_back(situation.now)
    if last.holds_back(situation.now) or not is_in_window(rule.window, situation.minute):
        return False
    if is_tight(own) and (own.free >= worthwhile_bytes(own) or should_compact(rule, own)):
        return True
    return is_fragmented(rule, own) and (bool(rule.window) or not situation.stops_quorum)


def is_futile(before: ObservedMember, size: int) -> bool:
    """Return whether a defragmentation that left `size` bytes reclaimed much less than expected."""
    expected = max(before.free, worthwhile_bytes(before) if is_tight(before) else 0)
    return (before.size - size) * 2 < expected


def lets_followers_go_first(
    rule: Rule, situation: DefragSituation, members: Iterable[ObservedMember], waited: int
) -> bool:
    """Return whether a leader skips this run, so that its followers are defragmented first.

    `waited` counts the runs that the leader has skipped. It skips at most two, because a follower's
    defragmentation may never happen.
    """
    followers = _followers(members)
    is_patient = situation.own.is_leader and not situation.has_alarm and waited < 2  # noqa: PLR2004
    return is_patient and any(is_tight(each) or is_fragmented(rule, each) for each in followers)


# ---- when


@dataclass(frozen=True)
class Update:
    """The signs of a `pulumi up`, as one node sees them. Ages are in seconds."""

    files_age: float
    """The time since a step last changed this member's files."""
    start_age: float
    """The time since the last start of any member."""
    restart_is_pending: bool
    changes_quota: bool
    """Whether the members' quotas differ from each other, or from this node's files."""


def is_updating(update: Update, quiet: float, *, has_alarm: bool) -> bool:
    """Return whether the timer must wait for an update.

    The timer waits for `quiet` seconds after the last change of files or start of a member. Under
    NOSPACE it waits only if the quota is changing, because no other change restarts members then.
    """
    if has_alarm and not update.changes_quota:
        return False
    is_pending = update.restart_is_pending and update.files_age < _ROLLOUT
    return is_pending or min(update.files_age, update.start_age) < quiet


def describe_busy_member(members: Iterable[ObservedMember]) -> str:
    """Describe a member's activity that a defragmentation must wait for; "" if there is none."""
    for member in members:
        if member.is_defragmenting:
            return Coded("defrag-in-progress", "{name} is being defragmented", name=member.name)
        if member.sends_snapshot:
            return Coded("snapshot-in-progress", "{name} is sending a snapshot", name=member.name)
        if member.is_silent and not member.is_voter:
            return Coded("learner-starting", "the learner {name} is starting", name=member.name)
    return ""


def describe_absent_voter(members: Iterable[ObservedMember]) -> str:
    """Describe the first voter that is not part of the quorum, or return "" if all are."""
    for voter in (member for member in members if member.is_voter):
        if voter.error:
            return Coded(
                "defrag-voter-unreachable",
                "{name} does not answer: {error}",
                name=voter.name,
                error=voter.error,
            )
        if not voter.has_leader:
            return Coded("defrag-voter-without-leader", "{name} has no leader", name=voter.name)
    return ""


def objection(members: Sequence[ObservedMember]) -> str:
    """Return why absent voters forbid a defragmentation, with the remedy; "" if they allow it."""
    voters = [member for member in members if member.is_voter]
    troubles = operations.quorum_troubles(len(voters), sum(each.takes_part for each in voters))
    decision = table.decide_in_trouble(operations.Operation.DEFRAG, troubles)
    if not decision.is_refused:
        return ""
    message = Coded(
        decision.rule,
        "{absent}; {reason}. Fix: {fix}",
        absent=describe_absent_voter(members),
        reason=decision.reason,
        fix=Remedy("{remedy}. Then run {defrag}", remedy=decision.remedy, defrag=DEFRAG),
    )
    return decision.append_rule(message)


def choose_successor(
    members: Iterable[ObservedMember], candidates: Collection[int] = ()
) -> ObservedMember | None:
    """Return the follower that should take over the leadership, or None.

    Followers whose IDs are in `candidates` come first; see `gate.Pass.candidates`. Among them the
    smallest file wins, because that member is the least likely to need a defragmentation, and so
    another transfer.
    """
    followers = _followers(members)
    return min(followers, key=lambda each: (each.id not in candidates, each.size), default=None)


def _followers(members: Iterable[ObservedMember]) -> list[ObservedMember]:
    return [each for each in members if each.is_voter and each.takes_part and not each.is_leader]


def next_member(members: Sequence[ObservedMember], done: Collection[int]) -> ObservedMember | None:
    """Return the member to defragment next: followers, then learners, and the leader last."""
    return min(
        (member for member in members if member.id not in done),
        key=lambda each: (each.is_leader, not each.is_voter, each.name),
        default=None,
    )


# ---- afterwards


def describe_full_members(members: Sequence[ObservedMember]) -> str:
    """Return why NOSPACE must stay raised, or "" if it may be disarmed.

    A member that is away does not count. If it returns with a full file, it raises the alarm again
    and is fixed then. That loses no data: etcd applies every entry, whatever its quota is.
    """
    return ", ".join(
        describe_usage(member) for member in members if member.takes_part and not is_safe(member)
    )


def explain_missed_quota(own: ObservedMember, highest: int) -> str:
    """Return the remedy for a full member that has missed an update to a higher quota, or ""."""
    if not is_safe(replace(own, quota=highest)) or own.quota >= highest:
        return ""
    return Coded(
        "quota-not-rolled-out",
        "{usage}, because the update to {quota} has not reached it; {fix}",
        usage=describe_usage(own),
        quota=format_size(highest),
        fix=Remedy("run {up}", up=UP),
    )


def raises_quota(members: Iterable[ObservedMember], desired: int) -> bool:
    """Return whether a member that answers has yet to get this higher quota."""
    return any(0 < member.quota < desired for member in members)
