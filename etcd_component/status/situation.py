"""The situation of an observed cluster, and the advice that the table admits in it. Pure."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from etcd_component.advice.remedy import Action, Manual, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.etcd_api.members import NOSPACE
from etcd_component.model import quorum
from etcd_component.model.words import join_words
from etcd_component.shared.members.configuration import quota_in
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import (
    Operation,
    Situation,
    Trouble,
    quorum_troubles,
)
from etcd_component.status.lost_writes import crashed_leaders
from etcd_component.status.mount_findings import mount_first
from etcd_component.status.results import Finding, Observation, Row


def situation_of(
    observation: Observation, rows: tuple[Row, ...], findings: Iterable[Finding]
) -> Situation:
    """What the state and the nodes show to be under way, and what ails the cluster."""
    recorded = observation.cluster.situation
    troubles = set(_of_quorum(rows, lambda row: row.is_up))
    troubles |= {each.trouble for each in findings if each.is_cause and each.trouble}
    if any(alarm.kind == NOSPACE for alarm in observation.status.alarms):
        # Only a compaction tells live data from history.
        troubles.add(Trouble.NOSPACE_HISTORY)
    if any(facts.has_full_disk for facts in observation.inspected.values()):
        troubles.add(Trouble.DISK_FULL)
    handed_back = {Operation.HAND_BACK for row in rows if row.is_handed_back}
    return Situation(
        recorded.under_way.union(*(row.under_way for row in rows)),
        frozenset(troubles),
        recorded.irreversible | handed_back,
    )


def _of_quorum(rows: tuple[Row, ...], is_up: Callable[[Row], bool]) -> frozenset[Trouble]:
    if not any(row.observed.reached or row.facts for row in rows):
        return frozenset()  # The fault may be on this side.
    voters = [row for row in rows if row.observed.is_voter]
    # These serve again as soon as a rejoin has stopped the member that crashes them.
    crashed = crashed_leaders(rows)
    up = sum(is_up(row) or row.name in crashed for row in voters)
    if any(row.observed.healthy for row in voters):
        up = max(up, quorum(len(voters)))
    return quorum_troubles(len(voters), up)


def ruling_on(remedy: Remedy, situation: Situation, rows: tuple[Row, ...]) -> table.Ruling:
    """The table's ruling on the first step of a remedy."""
    asked = table.asked_by(remedy)
    if asked is not Operation.CONTINUE:
        return table.decide(situation, asked) if asked else table.Ruling()
    # The update itself brings back the members that it has stopped, and those that wait for others.
    troubles = situation.troubles - _of_quorum(rows, lambda row: row.is_up)
    troubles |= _of_quorum(rows, lambda row: row.is_up or row.is_waiting or _is_stopped(row))
    cures = [Operation.RAISE_QUOTA] if any(map(_awaits_higher_quota, rows)) else []
    ruling = table.decide(replace(situation, troubles=troubles), asked, cures)
    # The remedy has to work while they are down.
    return table.decide(situation, asked, cures) if ruling.is_refused else ruling


def _is_stopped(row: Row) -> bool:
    """Whether its etcd is only stopped, and an unfinished update has yet to start it."""
    files = row.declared.files if row.declared else None
    is_sound = row.facts is not None and row.facts.stage == "joined" and not row.facts.crash
    return is_sound and files is not None and not files.rolled_out


def _awaits_higher_quota(row: Row) -> bool:
    files = row.declared.files if row.declared else None
    return files is not None and 0 < row.observed.quota < quota_in(files.settings)


def admitted(
    situation: Situation, rows: tuple[Row, ...], findings: Iterable[Finding]
) -> Iterator[Finding]:
    """The findings, with the table's remedy in place of advice that it does not admit now."""
    said: set[Remedy] = set()
    for finding in findings:
        ruling = ruling_on(finding.remedy, situation, rows)
        if not ruling.is_refused:
            yield finding
            continue
        is_repeated = ruling.remedy in said
        said.add(ruling.remedy)
        if is_repeated and finding.key == "not-finished":
            continue  # The finding about the whole update has said it.
        first, *others = ruling.ways
        if start := _mount_of_missing(first, rows) or _start_of_stopped(first, rows):
            first, others = start, []
        blocked = Text(
            "by the rule {rule}, that cannot be fixed while {reason}",
            rule=ruling.rule,
            reason=ruling.reason,
        )
        if is_repeated:
            remedy = Remedy("{blocked}", blocked=blocked, first=first)
        else:
            remedy = Remedy("{blocked}: {first}", blocked=blocked, first=first)
            remedy = remedy.otherwise(*("or " + way for way in others))
        yield replace(finding, remedy=remedy.as_partial())


def _mount_of_missing(way: Remedy, rows: tuple[Row, ...]) -> Remedy | None:
    """The advice to mount disks, in place of that to start machines or else to restore."""
    names = [row.name for row in rows if row.facts and row.facts.missing_mount and not row.is_up]
    actions = [step.action for step in way.steps if isinstance(step, Manual)]
    if actions != [Action.START_MACHINE] or not names:
        return None
    return mount_first(names)


def _start_of_stopped(way: Remedy, rows: tuple[Row, ...]) -> Remedy | None:
    """The advice to start members, with the command, if all that are down were merely stopped."""
    down = [row for row in rows if row.observed.is_voter and not (row.is_up or row.is_waiting)]
    actions = [step.action for step in way.steps if isinstance(step, Manual)]
    if actions != [Action.START_MACHINE] or not (down and all(row.start_command for row in down)):
        return None
    words = f"run `{down[0].start_command}` on {join_words([row.name for row in down])}"
    return by_hand(Action.START_MACHINE, words)
