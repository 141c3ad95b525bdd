"""Findings about members that hold acknowledged writes which the others lost."""

from collections.abc import Iterable, Iterator

from etcd_component.etcd_api.quorum import may_remove
from etcd_component.shared.members.divergence import ONLY_COPY, PROBLEM, overwritten
from etcd_component.status.rejoin_findings import rejoin_finding
from etcd_component.status.results import Finding, Row

_KEY = "writes-only-here"
_SYMPTOMS = {"data-broken", "unit-down"}
_LEADER_CRASH = "need non-empty snapshot"
"""Raft's panic in a leader without a snapshot, whose follower is ahead of it."""


def with_lost_writes(rows: tuple[Row, ...], others: Iterable[Finding]) -> Iterator[Finding]:
    """The findings about such members, then the `others` that are not merely their symptoms."""
    ahead = {row.name: evidence for row in rows if (evidence := _evidence(row, rows))}
    crashed = crashed_leaders(rows)
    voters = [row for row in rows if row.observed.is_voter]
    able = [
        row
        for row in voters
        if row.name not in ahead
        and row.facts
        and (row.facts.unit == "active" or row.name in crashed)
    ]
    for row in rows:
        if row.name not in ahead:
            continue
        problem = f"{PROBLEM} ({ahead[row.name]})"
        if crashed:
            problem += ", and makes their leader crash while it runs"
        if voters and may_remove(len(voters), len(able)):
            # The rejoin stops it first, which gives the others their quorum back.
            yield row.rejoinable(_KEY, problem, "let it join again; " + ONLY_COPY)
        else:
            yield rejoin_finding(_KEY, problem, row, rows, ONLY_COPY)
    for finding in others:
        if finding.key not in _SYMPTOMS or finding.member not in {*ahead, *crashed}:
            yield finding


def crashed_leaders(rows: tuple[Row, ...]) -> set[str]:
    """The members that crash only because another one is ahead of them."""
    if not any(_evidence(row, rows) for row in rows):
        return set()
    return {row.name for row in rows if row.facts and _LEADER_CRASH in row.facts.crash}


def _evidence(row: Row, rows: tuple[Row, ...]) -> str:
    """What its node found by asking the quorum; without one, what the logs of the nodes show."""
    own = row.facts
    if own is None:
        return ""
    from_logs = (
        f"{other.name} has another Raft entry {index}"
        for other in rows
        if other.facts
        and other.facts.cluster_id == own.cluster_id
        and (index := overwritten(own.committed, own.terms, other.facts.terms))
    )
    return own.writes_only_here or next(from_logs, "")
