"""The declaration of a type of finding, which is a problem or note of `etcd-cluster status`.

A type has a key, a meaning for users, and flags that say how the status treats it. Each type is a
constant beside the function that finds it. The defaults suit a note or an ordinary problem. The
module is in `shared` because the nodes diagnose faults with these types too.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, Flag, IntEnum, auto


class Section(Enum):
    """The subject of a finding. Each value is the title of a hit in the manual's search."""

    REPAIR = "Fixed by a repair"
    REJOIN = "Fixed by a rejoin"
    UPDATE = "Fixed by an update"
    MEMBERS = "Members and their network"
    DISKS = "Disks"
    PROCESSES = "Processes and clocks"
    DATABASE = "The database and its backups"
    OTHER = "Access and other notes"
    POSTGRES = "Findings on PostgreSQL"
    CLIENTS = "Findings on clients"
    UNFINISHED = "Half-done operations"


class Severity(Enum):
    """Whether the findings of a type are problems or notes. Each value completes "It is"."""

    PROBLEM = "a problem"
    NOTE = "a note"
    EITHER = "a problem or a note"


class Trait(Flag):
    """Properties of a type of finding, by which the status and the preview filter findings."""

    NONE = 0
    OUTAGE = auto()
    """The finding reports that a member does not serve clients, or the reason for that."""
    SYMPTOM = auto()
    """The finding may be the effect of a fault of a machine or the network.

    If such a cause is found, the finding's advice refers to that cause.
    """
    DATA_LOSS = auto()
    """The member has no usable data.

    An unfinished update would fail again at that member, so the status advises this finding's fix
    first.
    """
    MAY_ADVISE_RESTORE = auto()
    """Without a quorum, the finding may advise a restore.

    If a voter's disk is not mounted then, the status advises mounting that disk first.
    """
    DISK_FAILURE = auto()
    """The member cannot write to its data disk."""
    INDEPENDENT_OF_DISK = auto()
    """The finding is shown even if the member's disk has failed or is not mounted.

    Such a disk hides other findings that advise a repair or a rejoin.
    """
    FIXED_BY_RESTART = auto()
    """The finding's repair restarts a running member, so the rules for a restart apply."""
    PRINTED_ONCE = auto()
    """Members with the same message share one line of the text output."""
    NOT_IN_PREVIEW = auto()
    """A preview omits the finding, because another warning or the plan shows the same."""
    NEEDS_CONNECTION = auto()
    """A preview omits the finding if the machine that runs Pulumi reaches no member."""
    LOCKOUT = auto()
    """etcd rejects a client.

    If that is a running Patroni, the status advises this finding's fix before a defragmentation,
    which may restart voters.
    """


class Condition(Flag):
    """A state of a member or cluster in which the status hides some findings.

    The state explains those findings, so their own advice would mislead. A type of finding lists in
    `hidden_by` the conditions that hide it. Only RESTORE also hides findings about the cluster as a
    whole.
    """

    NONE = 0
    FAILED_DISK = auto()
    """The member has a finding with `Trait.DISK_FAILURE`."""
    FAILED_PEER_DISK = auto()
    """The member waits for a quorum while the disk of another member has failed."""
    UNREADABLE_DISK = auto()
    """The member's disk has I/O errors, so it looks empty."""
    MISSING_MOUNT = auto()
    """A disk of the member is not mounted."""
    LOST_WRITES = auto()
    """The member has writes that the others lost, or crashes because another has such writes."""
    REPLACED_PROGRAM = auto()
    """The machine's own etcd, which the member uses, now has another version."""
    RESTORE = auto()
    """A restore has not finished."""
    HAND_BACK = auto()
    """An adopted member was handed back to the tool that ran it before.

    A hand-back also removes the etcd users of the backup and defragmentation timers.
    """
    UPDATE = auto()
    """An update has not finished, so its last steps have not run."""
    CHANGING_FILES = auto()
    """An unfinished update may have changed the member's files without a trace in the state."""
    PENDING_RESTART = auto()
    """The last update ended before it recorded the member's restart."""
    CHANGING_MEMBERSHIP = auto()
    """An unfinished update lets the member join, rejoin, move or leave."""
    REMOVAL = auto()
    """An unfinished shrink or destroy removes the member."""


class Urgency(IntEnum):
    """The order in which to fix problems, because an earlier problem can make a later fix fail."""

    SPLIT_BRAIN = auto()
    SILENT_MAJORITY = auto()
    """Too few voters' machines answer. No fix on the remaining machines can restore the quorum."""
    CAUSE = auto()
    ALARM = auto()
    SILENT_MACHINE = auto()
    CANNOT_RESTART = auto()
    """A member could not start again. An unfinished update may be waiting to restart it."""
    UNFINISHED = auto()
    OUTAGE = auto()
    OBSTACLE = auto()
    """The finding's own fix is not allowed yet, so its advice is to remove what blocks the fix.

    The rules for that are in `operations.table`.
    """
    PACKET_LOSS = auto()
    """A cluster can work despite some loss, so an outage with a fix of its own comes first."""
    UNEXPLAINED_OUTAGE = auto()
    OTHER = auto()
    UNEXPLAINED = auto()


@dataclass(frozen=True)
class FindingType:
    """The declaration that all findings with one key share."""

    key: str
    """The type's name. `status --json` prints it, so it must never change."""
    section: Section
    meaning: str
    """What `etcd-cluster help KEY` prints, in Markdown with links relative to docs/reference."""
    traits: Trait = Trait.NONE
    hidden_by: Condition = Condition.NONE
    needs: tuple[str, ...] = ()
    """The parts of a node's report (`agent.report.facts`) on which the finding relies.

    The finding is omitted if one of these parts is unknown.
    """
    urgency: Urgency = Urgency.UNEXPLAINED
    """The finding's minimum urgency. A known fix, an outage or a cause ranks it higher."""
    severity: Severity = Severity.PROBLEM
    """Whether its findings set `note`: never, always, or depending on the case."""
