"""Whether a cluster ID is that of a later restore of this cluster.

A peer port tells its cluster ID without a login or a quorum. etcd derives the ID of a restored
cluster from the token and the peer URL of its first member (`computeMemberID` and `genID` in
`server/etcdserver/api/membership`). The token names the stack and the number of the restore, so a
member can compute the IDs that later restores may have. No other cluster has one of them.

Machines that were away for months rely on this: the token and both limits must never change.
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
    """A cluster through all its restores, as one member knows it."""

    cluster: str
    owner: str
    """The ID of the stack."""
    restored: int
    """The number of the last restore that the member has finished or given up; 0 without one."""

    def token(self, number: int, variant: int) -> str:
        """Return the cluster token of a restore that begins on this member.

        The number is capped at `REACH` past this member's last restore, so that the other members
        still recognise the ID. A number that is too low cannot make them stop a later cluster.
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
    # A member gets the restored data before it records the restore's number. So `own` may itself be
    # the ID of a later restore than `lineage` says.
    number = _find_restore_number(lineage, theirs, urls)
    return number if number and number > _find_restore_number(lineage, own, urls) else 0


@lru_cache(maxsize=32)
def _find_restore_number(lineage: Lineage, wanted: int, urls: frozenset[str]) -> int:
    numbers = range(lineage.restored + 1, lineage.restored + REACH + 1)
    for number, variant, url in product(numbers, range(VARIANTS), urls):
        if cluster_id(url, lineage.token(number, variant)) == wanted:
            return number
    return 0
