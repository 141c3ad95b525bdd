"""Whether a member holds acknowledged writes that the quorum of its cluster has lost."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.advice import codes

if TYPE_CHECKING:
    from collections.abc import Sequence

PROBLEM = (
    "holds acknowledged writes that the other members have lost, as happens when one of them is"
    " rolled back to an older disk"
)
ONLY_COPY = (
    "the data that the rejoin keeps (member.before-rejoin-*) is THE ONLY COPY of those writes"
)


@dataclass(frozen=True)
class DataHistory:
    """How far a member's data goes. A value is None if the member did not report it."""

    committed: int | None = None
    """The index of the last Raft entry that a quorum has stored."""
    revision: int | None = None
    compacted: int | None = None
    checksum: int | None = None
    """The checksum of all changes from `compacted` up to one revision.

    For both members of a comparison, that is the revision of the member which is suspected of
    holding writes that the others lost.
    """


def find_overwritten_index(
    committed: int, own: Sequence[tuple[int, int]], theirs: Sequence[tuple[int, int]]
) -> int:
    """Return the index of a committed entry that a later leader lacked, or 0 if there is none.

    `committed` and `own` describe the suspected member, and `theirs` another member. Each log is a
    list of terms with their first indexes. In Raft, a later term begins after all committed
    entries. So if a later term of `theirs` begins at or before `committed`, it has overwritten a
    committed entry. This test needs no quorum, and it does not matter when each log was read.
    """
    last_term = max((term for term, first in own if first <= committed), default=0)
    later = (first for term, first in theirs if term > last_term > 0 and first <= committed)
    return min(later, default=0)


def evidence(own: DataHistory, theirs: DataHistory) -> str:
    """Return the evidence that the quorum has lost writes, or "" if the member is only behind.

    `theirs` was read after `own`, from a member that had just confirmed a read with its quorum.
    """
    if own.revision and theirs.revision and own.revision > theirs.revision:
        return codes.Coded(
            "diverged-revision",
            "it is at revision {own}, they are at {theirs}",
            own=own.revision,
            theirs=theirs.revision,
        )
    if own.committed and theirs.committed and own.committed > theirs.committed:
        return codes.Coded(
            "diverged-raft-index",
            "it has committed Raft entry {own}, they are at {theirs}",
            own=own.committed,
            theirs=theirs.committed,
        )
    is_comparable = own.compacted == theirs.compacted and own.checksum and theirs.checksum
    if is_comparable and own.checksum != theirs.checksum:
        return codes.Coded(
            "diverged-checksum",
            "up to revision {revision} they have other writes",
            revision=own.revision,
        )
    return ""
