"""Findings that are fixed by a rejoin: the member is removed and joins again without its data."""

from etcd_component.etcd_api.quorum import may_remove, quorum
from etcd_component.status.results import Finding, Remedy, Row


def rejoin_finding(
    key: str,
    problem: str,
    row: Row,
    rows: tuple[Row, ...],
    kept: str = "a copy of its data is kept",
) -> Finding:
    """A finding that proposes a rejoin if the other voters have a quorum without the member."""
    voters = [voter for voter in rows if voter.is_voter]
    healthy = sum(
        voter.status.has_leader and not voter.status.error for voter in voters if voter is not row
    )
    needed = quorum(len(voters) or 1)
    if voters and may_remove(len(voters), healthy):
        fix = f"raise etcd_rejoin to remove it and let it join again; {kept}"
        return Finding(key, f"{problem}; {fix}", Remedy.REJOIN, row.name)
    if len(voters) == 1:
        fix = "no other member has the data: restore a snapshot"
        return Finding(key, f"{problem}; {fix}", member=row.name)
    fix = (
        f"a rejoin needs {needed} of {len(voters)} voters healthy without it, and has {healthy}:"
        " restart the others first; if they are lost, restore a snapshot"
    )
    return Finding(key, f"{problem}; {fix}", member=row.name)
