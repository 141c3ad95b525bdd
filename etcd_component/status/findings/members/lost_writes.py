"""Findings on members that hold acknowledged writes which the others lost."""

from collections.abc import Iterator

from etcd_component.etcd_api.quorum import may_remove
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Trait
from etcd_component.shared.members.divergence import ONLY_COPY, PROBLEM, find_overwritten_index
from etcd_component.status.findings.members.rejoin_advice import rejoin_finding
from etcd_component.status.results import ClusterView, Row, StatusFinding

WRITES_ONLY_HERE = FindingType(
    "writes-only-here",
    Section.REJOIN,
    "The member holds acknowledged writes that the others lost, because one of them was rolled"
    " back. After the rejoin, `member.before-rejoin-...` is their only copy.",
    traits=Trait.OUTAGE,
)

_LEADER_CRASH = "need non-empty snapshot"
"""The text of Raft's panic in a leader that has no snapshot, if a follower is ahead of it."""


def lost_write_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report each member that has writes which the others lost."""
    rows = view.rows
    ahead, crashed = members_ahead(rows), crashed_leaders(rows)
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
            # Advise the rejoin even if there is no quorum now. It stops this member first, which
            # gives the others their quorum back.
            yield row.rejoin_finding(WRITES_ONLY_HERE, problem, "let it join again", ONLY_COPY)
        else:
            yield rejoin_finding(WRITES_ONLY_HERE, problem, row, rows, ONLY_COPY)


def members_ahead(rows: tuple[Row, ...]) -> dict[str, str]:
    """Return the evidence for each member that has writes which the others lost."""
    return {row.name: evidence for row in rows if (evidence := _evidence(row, rows))}


def crashed_leaders(rows: tuple[Row, ...]) -> set[str]:
    """Return the members that crash only because another member's log is ahead of theirs."""
    if not members_ahead(rows):
        return set()
    return {row.name for row in rows if row.facts and _LEADER_CRASH in row.facts.crash}


def _evidence(row: Row, rows: tuple[Row, ...]) -> str:
    """Return the evidence that a member has writes which the others lost; empty if none.

    Prefer what the member's node learned from the quorum to a comparison of the Raft logs.
    """
    own = row.facts
    if own is None:
        return ""
    from_logs = (
        f"{other.name} has another Raft entry {index}"
        for other in rows
        if other.facts
        and other.facts.cluster_id == own.cluster_id
        and (index := find_overwritten_index(own.committed, own.terms, other.facts.terms))
    )
    return own.writes_only_here or next(from_logs, "")
