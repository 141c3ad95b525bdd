"""The state of a node's member, and its unfinished operations, as recorded in marker files.

Markers are small files on the node in which operations record their progress.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from etcd_component.etcd_api.versions import is_older, minor_of
from etcd_component.shared.io.output import refuse
from etcd_component.shared.members import lifecycle
from etcd_component.shared.operations.operations import Operation

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_component.shared.adoption.adoption_record import NodeAdoption
    from etcd_component.shared.members.peer import Peer

NEW, EXISTING = "new", "existing"
"""The values of etcd's `initial-cluster-state`."""
JOINED = "# Joined"
"""The beginning of the membership file of a member that has joined."""


class Prepared(NamedTuple):
    """A restored database that is ready to be switched to."""

    number: int
    """The number of the restore, as `etcd_restore` counts them."""
    source: str
    """A description of the restored backup, for messages."""
    revision: int
    """The revision of the backup, before the restore raised it."""
    taken: int
    """Seconds since 1970."""
    uploaded: str = ""
    """The name of the uploaded snapshot file; empty if the backup came from a target."""
    is_switching: bool = False
    """Whether the data directory may already hold the restored data."""


class RestoreRequest(NamedTuple):
    """The number of a restore, and which backup it was asked to restore."""

    number: int
    digest: str
    """The digest of `from` in `etcd_restore`."""


class Replaced(NamedTuple):
    """A restore that this member has missed, as discovered from a peer in the restored cluster."""

    cluster_id: int
    """The ID of the cluster before the restore."""
    number: int
    """The number of the restore."""
    peer: str
    """The name of the member that served the restored cluster."""

    def __str__(self) -> str:
        return f"the cluster was restored without this member, and {self.peer} serves the new data"


class Seen(NamedTuple):
    """An entry of a member list that this node has seen, in this cluster or before a restore."""

    cluster_id: int
    id: int
    name: str
    peer_url: str
    client_url: str


class BegunRejoin(NamedTuple):
    """A rejoin that has chosen where to keep the former data."""

    number: int
    """The value of `etcd_rejoin`."""
    copy: str
    """The path of the former data, which may not have been moved there yet."""


class BootstrapPermit(NamedTuple):
    """The permission for etcd to bootstrap a cluster while a run of `join` lasts."""

    pid: int
    since: float
    """Seconds since 1970."""


@dataclass(frozen=True)
class NodeState:
    """The marker files of an instance at one moment. The defaults are those of an empty machine.

    Read the state again after an action or a wait that may change the markers.
    """

    # ---- membership
    has_membership: bool = False
    """Whether the instance has begun to bootstrap or to join, or has joined."""
    membership: str = ""
    """The text of the membership file: the keys of etcd's configuration that say how to join."""
    initial_state: str = ""
    """etcd's `initial-cluster-state`: NEW during a bootstrap, otherwise EXISTING.

    Empty without a membership file.
    """
    initial_cluster: str = ""
    """The members that the instance bootstraps with or joins, as `name=peer-url` pairs.

    After the join, only the member itself is listed.
    """
    has_written_data: bool = False
    """Whether etcd has written data here, so that the member may have voted."""
    data_ids: str = ""
    """The IDs of the member and the cluster that wrote the data."""
    joined_at: float = 0
    """When `data_ids` was recorded, in seconds since 1970; 0 if it was not."""
    knows_peers: bool = False
    """Whether `known_peers` was recorded.

    If so, an empty `known_peers` means that this member is the only one.
    """
    known_peers: tuple[Peer, ...] = ()
    """The other members when this one was last ready."""
    has_left: bool = False
    peers_when_left: tuple[Peer, ...] = ()
    bootstrap_permit: BootstrapPermit | None = None

    # ---- the stack
    is_in_use: bool = False
    """Whether the stack uses the instance, so that only a deletion may uninstall it."""
    has_safeguard: bool = False
    repair_done: int = 0
    """The value of `etcd_repair` at the last completed repair."""

    # ---- starts and versions
    started_with: str = ""
    """The record of etcd's last start since the boot; see `member.process.start.start_inputs`."""
    started_at: float = 0
    """When etcd last started, in seconds since 1970."""
    version: str = ""
    """The version for the next start; empty if none is linked."""
    former_version: str = ""
    """The version before a version change in progress."""
    former_configuration: str = ""
    """The configuration that etcd read before a version change in progress."""
    leader_seen: str = ""
    """The leader at the check before an upgrade; see `decide.snapshot.LeaderSeen`."""

    # ---- new addresses and ports
    is_moving: bool = False
    """Whether the machine has a new address, which the cluster does not know yet."""
    moved_from: str = ""
    moved_peers: tuple[Peer, ...] = ()
    """During a move, the new peer URLs of all members that have moved."""
    endpoint_changed_at: float = 0
    """When the last change of the member's client URL began or ended; 0 if it never changed."""
    is_changing_endpoint: bool = False
    former_peer_url: str = ""
    """The peer URL in the member list, while a change of the peer port is in progress."""

    # ---- a learner's client URL
    has_hiding_marker: bool = False
    """Whether the marker exists that hides a learner's client URL from Patroni.

    This is true even if the hiding is suspended until the next boot. See `etcd_api.hidden_urls`.
    """
    hides_client_url: bool = False
    """Whether etcd is to start with a hidden client URL, whatever URL its settings name."""

    # ---- rejoins
    rejoin_done: int = 0
    """The value of `etcd_rejoin` at the last completed rejoin."""
    rejoin_begun: BegunRejoin | None = None
    is_rejoining: bool = False
    """Whether a rejoin has moved the data aside, and the member has not joined again yet."""

    # ---- restores
    restore_done: int = 0
    """The number of the last restore that the member has finished or given up."""
    has_prepared_restore: bool = False
    prepared_restore: Prepared | None = None
    """The prepared restore; None if there is none, or if its record cannot be read."""
    restore_request: RestoreRequest | None = None
    """The request of the last restore that was prepared here."""
    is_stopped_for_restore: bool = False
    replaced: Replaced | None = None
    """The restore that the member has missed; None once that restore is finished or given up."""
    members_seen: tuple[Seen, ...] = ()
    """The member list when etcd last ran, and the members that restores left behind."""
    left_behind: tuple[Peer, ...] = ()
    """The members that were not part of a restore and may still have the former data.

    The list comes from the stack, so this node may never have seen them.
    """

    # ---- adoptions
    adoption_record: NodeAdoption | None = None
    """The record of the member's adoption; None if it is missing or damaged.

    Base decisions on the property `adoption` instead, which raises Refusal for a damaged record.
    """
    adoption_fault: str = ""
    """Why the adoption's record cannot be read; empty if it can, or if there is none."""
    accepts_any_peer_name: bool = False
    """Whether the names in the peers' certificates go unchecked.

    That holds from an adoption until the following rolling restart, because other members may still
    have their former certificates.
    """
    is_taken_over: bool = False
    """Whether the member was adopted from another stack, and can still be given back to it."""
    former_stack: Mapping[str, str] | None = None
    """The ownership file (claim) and counters of the stack that the member was adopted from.

    The keys are file names. None if there is no such stack, or if the record is damaged.
    """
    superseded: tuple[str, ...] = ()
    """The IDs of the stacks that the member was adopted from."""

    @property
    def under_way(self) -> frozenset[Operation]:
        """The operations that have begun on this node and not ended.

        Some operations show only in the cluster as a whole, such as an upgrade that has finished on
        one member and not begun on the next.
        """
        is_founding = self.is_entering and self.initial_state == NEW
        is_restoring = self.has_prepared_restore or self.is_stopped_for_restore
        has_begun = {
            Operation.CREATE: is_founding,
            Operation.GROW: self.is_entering and not is_founding and not self.is_rejoining,
            Operation.SHRINK: self.has_left,
            Operation.RESTART: bool(self.former_peer_url),
            Operation.MOVE: self.is_moving,
            Operation.REJOIN: self.is_rejoining,
            Operation.RESTORE: is_restoring,
            Operation.ADOPTION: self.is_taken_over,
        }
        found = {operation for operation in has_begun if has_begun[operation]}
        if self.former_version:
            found.add(_version_change(self.former_version, self.version))
        if (record := self.adoption_record) and record.is_pending:
            found.add(Operation.HAND_BACK if record.has_finished else Operation.ADOPTION)
        return frozenset(found)

    @property
    def has_loaded_new_endpoint(self) -> bool:
        """Whether etcd has started since an unfinished change of its client URL began."""
        return self.is_changing_endpoint and self.started_at > self.endpoint_changed_at

    @property
    def has_joined(self) -> bool:
        """Whether the instance has been a member of its cluster, even if its data is lost now."""
        return self.membership.startswith(JOINED)

    @property
    def is_entering(self) -> bool:
        """Whether the instance has begun to bootstrap or join, and has not finished or left."""
        return self.has_membership and not self.has_joined and not self.has_left

    @property
    def was_joining(self) -> bool:
        """Whether the instance was joining an existing cluster and has not finished."""
        return not self.has_joined and self.initial_state == EXISTING

    def stage(self, *, holds_member: bool) -> str:
        """Return the stage of the membership. `holds_member` is whether the data has a WAL."""
        return lifecycle.stage(
            has_membership=self.has_membership,
            holds_member=holds_member,
            has_joined=self.has_joined,
        )

    @property
    def started_version(self) -> str:
        """The version of the last start; empty if unknown."""
        first = self.started_with.partition("\n")[0]
        return first.rpartition("/")[2] if "/" in first else ""

    def is_past_restore(self, number: int) -> bool:
        """Return whether the member has finished or given up that restore, or a later one."""
        return self.restore_done >= number

    def is_switching_to_restore(self, number: int) -> bool:
        """Return whether the data directory may already hold the data of that restore."""
        prepared = self.prepared_restore
        return prepared is not None and prepared.number == number and prepared.is_switching

    @property
    def was_adopted(self) -> bool:
        """Whether an adoption has begun here, even if its record is damaged."""
        return bool(self.adoption_record or self.adoption_fault)

    @property
    def adoption(self) -> NodeAdoption | None:
        """The adoption's record; None if the member was not adopted.

        Raises Refusal if the record is damaged.
        """
        if self.adoption_fault:
            refuse(self.adoption_fault)
        return self.adoption_record

    @property
    def awaits_switch(self) -> bool:
        """Whether an adopted member may still run under its former unit.

        Raises Refusal like `adoption`.
        """
        return self.adoption is not None and self.adoption.awaits_switch


def _version_change(former: str, linked: str) -> Operation:
    before, after = minor_of(former), minor_of(linked)
    if not (before and after) or before == after:
        return Operation.RESTART
    return Operation.UPGRADE if is_older(before, after) else Operation.DOWNGRADE
