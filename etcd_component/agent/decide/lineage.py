"""Recognising the cluster ID of a later restore of this cluster, which a member has missed.

A peer port tells its cluster ID without a login or a quorum. etcd derives the ID of a restored
cluster from the token and the peer URL of its first member (`computeMemberID` and `genID` in
`server/etcdserver/api/membership`). The token names the stack and the number of the restore, so a
member can compute the IDs that later restores may have. No unrelated cluster has such an ID.

Never change the token's format, `REACH` or `VARIANTS`: a machine that was away for months computes
the IDs with its old code.
"""

from __future__ import annotations

import hashlib
from dataclasses import dataclass
from functools import lru_cache
from itertools import product

REACH = 64
"""How many restore numbers after its own last one a member tries, to recognise a cluster ID."""
VARIANTS = 64
"""The number of possible tokens for each restore.

With that many, two attempts at the same restore rarely get the same cluster ID.
"""


@dataclass(frozen=True)
class Lineage:
    """What a member needs to compute the cluster IDs of its cluster's later restores."""

    cluster: str
    owner: str
    """The ID of the stack."""
    restored: int
    """The number of the last restore that the member has finished or given up; 0 without one."""

    def token(self, number: int, variant: int) -> str:
        """Return the cluster token of a restore that begins on this member.

        The number is capped at `REACH` past this member's last restore, so that the other members
        still recognise the ID. The cap is safe: members stop only for a higher number than their
        own, so a number that is too low never stops a newer cluster.
        """
        stated = min(number, self.restored + REACH)
        return f"{self.cluster}-{self.owner}-restore-{stated}-{variant}"


def cluster_id(peer_url: str, token: str) -> int:
    """Return the ID that etcd gives a cluster that begins with one member."""
    member = hashlib.sha1(f"{peer_url}{token}".encode(), usedforsecurity=False).digest()[:8]
    return int.from_bytes(hashlib.sha1(member, usedforsecurity=False).digest()[:8], "big")


def find_later_restore(lineage: Lineage, own: int, theirs: int, urls: frozenset[str]) -> int:
    """Return the number of the restore by which cluster `theirs` has replaced `own`, or 0.

    `urls` are the peer URLs on which either cluster may have begun.
    """
    if not own or not lineage.owner or theirs == own:
        return 0
    # A member gets the restored data before it records the restore's number, so `own` may itself be
    # the ID of a later restore than `lineage` says. Count `theirs` only if its restore is later
    # than that of `own`.
    number = _find_restore_number(lineage, theirs, urls)
    return number if number and number > _find_restore_number(lineage, own, urls) else 0


@lru_cache(maxsize=32)
def _find_restore_number(lineage: Lineage, wanted: int, urls: frozenset[str]) -> int:
    numbers = range(lineage.restored + 1, lineage.restored + REACH + 1)
    for number, variant, url in product(numbers, range(VARIANTS), urls):
        if cluster_id(url, lineage.token(number, variant)) == wanted:
            return number
    return 0
