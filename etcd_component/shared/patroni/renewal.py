"""Proof that a Patroni has reached etcd, from a comparison of two readings of its scope.

One reading cannot prove that: a key outlives its Patroni by `ttl`, and a new leader of etcd
refreshes all leases as if they had been renewed.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from etcd_component.shared.patroni.scope import ScopesReading, Server


def find_renewed_members(earlier: ScopesReading, later: ScopesReading, prefix: str) -> set[str]:
    """Return the members of a scope that have certainly renewed or written since `earlier`.

    Lease ages prove nothing across Raft terms. If the terms differ, the caller should therefore
    compare its next reading with `later`.
    """
    before, after = earlier.scope(prefix), later.scope(prefix)
    if not (before and after) or earlier.is_stale or later.is_stale:
        return set()
    former = {each.name: each for each in before.servers}

    def has_renewed(old: Server | None, new: Server) -> bool:
        if old is None or new.revision > old.revision:
            return True
        if old.lease_age is None or new.lease_age is None or not 0 < earlier.term == later.term:
            return False
        # Without a renewal, the age would have grown by at least the time between the two readings.
        # Allow one second, because the ages are rounded up.
        return new.lease_age + 1 <= old.lease_age + (later.began - earlier.ended)

    return {each.name for each in after.servers if has_renewed(former.get(each.name), each)}
