"""The terms of the table: what is under way in a cluster, what ails it, and what is asked."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum


class Operation(Enum):
    """What is asked of a cluster. Those in `INTERRUPTIBLE` can also be left half done."""

    CREATE = "create"
    GROW = "grow"
    SHRINK = "shrink"
    RESTART = "restart"
    """A rolling restart."""
    UPGRADE = "upgrade"
    """To the next minor version."""
    DOWNGRADE = "downgrade"
    CA_ROTATION = "ca-rotation"
    """Any of its three updates."""
    PASSWORD_ROTATION = "password-rotation"  # noqa: S105 - the name of an operation
    MOVE = "move"
    REJOIN = "rejoin"
    RESTORE = "restore"
    ADOPTION = "adoption"
    HAND_BACK = "hand-back"
    DEFRAG = "defrag"
    DESTROY = "destroy"

    PATCH_RELEASE = "patch-release"
    """Another release of the same minor version. Half done, it is a rolling restart."""
    CERT_LOGINS = "cert-logins"
    """Allows logins by certificate. Half done, it is a rolling restart too."""
    RAISE_QUOTA = "raise-quota"
    REMOVE_LOST = "remove-lost"
    REPAIR = "repair"
    CONTINUE = "continue"
    """`pulumi up` without another edit, which finishes what is under way."""
    REVERT = "revert"
    """`pulumi up` with the edit undone that began what is under way."""

    @property
    def noun(self) -> str:
        """Its name in a sentence, without an article."""
        return _NOUNS.get(self, self.value)


_NOUNS = {
    Operation.CREATE: "creation",
    Operation.GROW: "join",
    Operation.SHRINK: "removal of a member",
    Operation.RESTART: "rolling restart",
    Operation.CA_ROTATION: "CA rotation",
    Operation.PASSWORD_ROTATION: "password change",
    Operation.DEFRAG: "defragmentation",
    Operation.PATCH_RELEASE: "patch release",
    Operation.CERT_LOGINS: "start of certificate logins",
    Operation.RAISE_QUOTA: "higher quota",
    Operation.REMOVE_LOST: "removal of a lost member",
    Operation.CONTINUE: "same update again",
    Operation.REVERT: "reverted edit",
}

CURES = (Operation.RAISE_QUOTA, Operation.REMOVE_LOST)
"""The edits that bring back writes or a spare voter."""

_ONLY_ASKED = (
    *CURES,
    Operation.PATCH_RELEASE,
    Operation.CERT_LOGINS,
    Operation.REPAIR,
    Operation.CONTINUE,
    Operation.REVERT,
)
INTERRUPTIBLE = tuple(operation for operation in Operation if operation not in _ONLY_ASKED)


class Trouble(Enum):
    """What ails a cluster."""

    VOTER_AWAY = "voter-away"
    """A voter is down or unhealthy."""
    NO_SPARE_VOTER = "no-spare-voter"
    """A voter is away, and the rest would have no quorum without one more."""
    NO_QUORUM = "no-quorum"
    NOSPACE_HISTORY = "nospace-history"
    """The alarm NOSPACE is raised, and the live data fits into the quota or is not measured."""
    NOSPACE_LIVE = "nospace-live"
    """The alarm NOSPACE is raised, and the live data itself fills the quota."""
    DISK_FULL = "disk-full"
    LOST_STATE = "lost-state"
    """The members belong to a stack whose state is gone."""
    WRONG_CLOCK = "wrong-clock"


def quorum_troubles(voters: int, healthy: int) -> frozenset[Trouble]:
    """What it means that only `healthy` of a cluster's voters are up."""
    if healthy >= voters:
        return frozenset()
    spare = healthy - (voters // 2 + 1)
    if spare > 0:
        return frozenset({Trouble.VOTER_AWAY})
    found = {Trouble.VOTER_AWAY, Trouble.NO_SPARE_VOTER}
    return frozenset(found if spare == 0 else {*found, Trouble.NO_QUORUM})


@dataclass(frozen=True)
class Situation:
    """A cluster as the state, its nodes or its members show it. What is not seen is left out."""

    under_way: frozenset[Operation] = frozenset()
    troubles: frozenset[Trouble] = frozenset()
    irreversible: frozenset[Operation] = frozenset()
    """Those of `under_way` that can no longer be taken back, like a restore that serves."""
