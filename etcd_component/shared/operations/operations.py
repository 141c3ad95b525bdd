"""The operations on a cluster, and its faults (troubles).

The table of rules in `table_rows` uses them to say which operation may run in which situation.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum

from etcd_component.etcd_api.versions import is_older


class Operation(Enum):
    """An operation that is requested of a cluster. Those in `INTERRUPTIBLE` can be half done."""

    CREATE = "create"
    GROW = "grow"
    SHRINK = "shrink"
    RESTART = "restart"
    """A rolling restart."""
    UPGRADE = "upgrade"
    """An upgrade to the next minor version."""
    DOWNGRADE = "downgrade"
    CA_ROTATION = "ca-rotation"
    """Any of the three updates of a CA rotation."""
    PASSWORD_ROTATION = "password-rotation"  # noqa: S105 - the name of an operation
    MOVE = "move"
    REJOIN = "rejoin"
    RESTORE = "restore"
    ADOPTION = "adoption"
    HAND_BACK = "hand-back"
    DEFRAG = "defrag"
    DESTROY = "destroy"

    PATCH_RELEASE = "patch-release"
    """A change to another release of the same minor version.

    A half-done change of this kind is reported as RESTART.
    """
    CERT_LOGINS = "cert-logins"
    """An update that turns on logins by certificate. If half done, it is reported as RESTART."""
    RAISE_QUOTA = "raise-quota"
    REMOVE_LOST = "remove-lost"
    REPAIR = "repair"
    CONTINUE = "continue"
    """`pulumi up` without another edit, which finishes what is under way."""
    REVERT = "revert"
    """`pulumi up` after undoing the edit that began the operation under way."""

    CLAIM = "claim"
    """An instance's first step, which runs the preflight and reserves the machine for the stack."""
    PORT_CHANGE = "port-change"
    """A change of the peer port."""
    REMOVE_ACCESS = "remove-access"
    ACCESS_CHANGE = "access-change"
    """The update changes any user, role or password."""
    VERSION_CHANGE = "version-change"
    """An update that installs another release of etcd, patch or minor. It takes a backup first."""
    REPLACE_CA = "replace-ca"
    """The update renews or replaces a CA that has expired."""
    END_CERT_LOGINS = "end-cert-logins"
    ORDINARY_CA = "ordinary-ca"
    """Members that allow logins by certificate get a CA that was not made for such logins."""
    DEFRAG_BY_RESTART = "defrag-by-restart"
    MIGRATION = "migration"
    """The first update after the state of release 0.1 was converted."""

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
    Operation.CLAIM: "claim of a machine",
    Operation.PORT_CHANGE: "new peer port",
    Operation.REMOVE_ACCESS: "removal of a user or role",
    Operation.ACCESS_CHANGE: "change of users, roles or passwords",
    Operation.VERSION_CHANGE: "any change of the version",
    Operation.REPLACE_CA: "renewal or replacement of the CA",
    Operation.END_CERT_LOGINS: "end of certificate logins",
    Operation.ORDINARY_CA: "trust in a CA that is not for logins",
    Operation.DEFRAG_BY_RESTART: "defragmentation by a restart",
}

ROLLING = (
    Operation.RESTART,
    Operation.PATCH_RELEASE,
    Operation.UPGRADE,
    Operation.DOWNGRADE,
    Operation.CA_ROTATION,
    Operation.CERT_LOGINS,
    Operation.ADOPTION,
)
"""The operations that stop one healthy voter after another."""

DETAILS = (
    Operation.CLAIM,
    Operation.PORT_CHANGE,
    Operation.REMOVE_ACCESS,
    Operation.ACCESS_CHANGE,
    Operation.VERSION_CHANGE,
    Operation.REPLACE_CA,
    Operation.END_CERT_LOGINS,
    Operation.ORDINARY_CA,
    Operation.DEFRAG_BY_RESTART,
    Operation.MIGRATION,
)
"""Parts of an update or a command that have rules of their own.

`etcd-cluster status` never names them.
"""

MAY_RECOVER = frozenset(
    {
        Operation.RESTORE,
        Operation.REMOVE_LOST,
        Operation.REJOIN,
        Operation.REPAIR,
        Operation.RAISE_QUOTA,
        Operation.MOVE,
    }
)
"""The operations that may be needed to bring back a member, writes or the quorum."""

_ONLY_ASKED = (
    *DETAILS,
    Operation.RAISE_QUOTA,
    Operation.REMOVE_LOST,
    Operation.PATCH_RELEASE,
    Operation.CERT_LOGINS,
    Operation.REPAIR,
    Operation.CONTINUE,
    Operation.REVERT,
)
INTERRUPTIBLE = tuple(operation for operation in Operation if operation not in _ONLY_ASKED)


def minor_change(running: str, wanted: str) -> Operation:
    """Return the operation that leads from one minor version to another."""
    return Operation.UPGRADE if is_older(running, wanted) else Operation.DOWNGRADE


class Trouble(Enum):
    """A fault of a cluster that the table takes into account."""

    VOTER_AWAY = "voter-away"
    """A voter is down or unhealthy."""
    NO_SPARE_VOTER = "no-spare-voter"
    """A voter is down or unhealthy, and the cluster would have no quorum if one more stopped."""
    NO_QUORUM = "no-quorum"
    NOSPACE_HISTORY = "nospace-history"
    """The alarm NOSPACE is raised.

    Old revisions are assumed to fill the quota until a defragmentation shows otherwise.
    """
    NOSPACE_LIVE = "nospace-live"
    """NOSPACE is raised, and a defragmentation has found that the live data fills the quota."""
    DISK_FULL = "disk-full"
    SLOW_DISK = "slow-disk"
    """A member's flushes take so long that writes time out."""
    CUT_OFF = "cut-off"
    """A member runs, but the network keeps it from its peers."""
    PEER_PORT_CLOSED = "peer-port-closed"
    """New connections to a peer port fail. Those that exist may last until the next restart."""
    LOST_STATE = "lost-state"
    """The members belong to a stack whose state is gone."""
    WRONG_CLOCK = "wrong-clock"
    EXPIRED_CA = "expired-ca"
    """Members accept no new connection, because their CA has expired or is not valid yet."""


def quorum_troubles(voters: int, healthy: int) -> frozenset[Trouble]:
    """Return the troubles of a cluster in which only `healthy` of its `voters` are up."""
    if healthy >= voters:
        return frozenset()
    spare = healthy - (voters // 2 + 1)
    if spare > 0:
        return frozenset({Trouble.VOTER_AWAY})
    found = {Trouble.VOTER_AWAY, Trouble.NO_SPARE_VOTER}
    return frozenset(found if spare == 0 else {*found, Trouble.NO_QUORUM})


@dataclass(frozen=True)
class Situation:
    """What is known of a cluster from the state, its nodes or its members.

    Operations and troubles that the caller cannot observe are left out.
    """

    under_way: frozenset[Operation] = frozenset()
    troubles: frozenset[Trouble] = frozenset()
    irreversible: frozenset[Operation] = frozenset()
    """The operations under way that cannot be undone, such as a restore that already serves."""
