"""The situation of an observed cluster, and the advice that the table admits in it. Pure."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from etcd_component.advice.text import Text, join
from etcd_component.agent.decide import table
from etcd_component.agent.decide.operations import Situation, Trouble, quorum_troubles
from etcd_component.etcd_api.members import NOSPACE
from etcd_component.model import quorum
from etcd_component.status.lost_writes import crashed_leaders
from etcd_component.status.results import Finding, Observation, Remedy, Row


def situation_of(observation: Observation, rows: tuple[Row, ...]) -> Situation:
    """What the state and the nodes show to be under way, and what ails the cluster."""
    recorded = observation.cluster.situation
    troubles = set(_of_quorum(rows))
    if any(alarm.kind == NOSPACE for alarm in observation.status.alarms):
        # Only a compaction tells live data from history.
        troubles.add(Trouble.NOSPACE_HISTORY)
    if any(facts.has_full_disk for facts in observation.inspected.values()):
        troubles.add(Trouble.DISK_FULL)
    under_way = recorded.under_way.union(*(row.under_way for row in rows))
    return replace(recorded, under_way=under_way, troubles=frozenset(troubles))


def _of_quorum(rows: tuple[Row, ...]) -> frozenset[Trouble]:
    if not any(row.status.reached or row.facts for row in rows):
        return frozenset()  # The fault may be on this side.
    voters = [row for row in rows if row.is_voter]
    # These serve again as soon as a rejoin has stopped the member that crashes them.
    crashed = crashed_leaders(rows)
    up = sum(row.is_up or row.name in crashed for row in voters)
    if any(row.healthy for row in voters):
        up = max(up, quorum(len(voters)))
    return quorum_troubles(len(voters), up)


def admitted(situation: Situation, findings: Iterable[Finding]) -> Iterator[Finding]:
    """The findings, with the table's remedy in place of advice that it does not admit now."""
    said: set[str] = set()
    for finding in findings:
        asked = table.asked_by(finding.remedy_text)
        ruling = table.decide(situation, asked) if asked else table.Ruling()
        if not ruling.is_refused:
            yield finding
            continue
        first, *others = ruling.ways
        is_repeated = ruling.remedy in said
        said.add(ruling.remedy)
        words = "that cannot be fixed while {reason}" + ("" if is_repeated else ": {first}")
        alternatives: list[str] = [Text("or {way}", way=way) for way in others if not is_repeated]
        yield replace(
            finding,
            remedy=Remedy.MANUAL,
            edit=None,
            advice=Text(words, reason=ruling.reason, first=first),
            otherwise=join("; ", alternatives),
        )
