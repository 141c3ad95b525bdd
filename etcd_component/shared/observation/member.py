"""A member as a node or `etcd-cluster status` has observed it: the input of rules on members."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from etcd_component.etcd_api.metrics import is_serving, metric_in, server_id_in, total_in

if TYPE_CHECKING:
    from etcd_component.etcd_api.members import Member, MemberStatus, Versions

_NOT_QUERIED = "not queried"


@dataclass(frozen=True)
class ObservedMember:
    """What is known of one member. Sizes are in bytes, times in seconds since 1970.

    An observer asks only what its job needs, and adds each answer with a `with_` method. The other
    fields keep their defaults, which describe a voter that does not answer.
    """

    name: str = ""
    id: int = 0
    is_voter: bool = True
    """Whether it counts for the quorum."""
    listed: Member | None = None
    """Its entry in the member list; None if the list is unknown or has no such entry."""

    # The connection.
    address: str = ""
    """Where it was queried, for messages."""
    error: str = _NOT_QUERIED
    """Why it did not answer; empty if it did."""
    is_silent: bool = False
    """Whether it accepts connections without answering, as while it defragments at its start."""
    stalls_handshake: bool = False
    """Whether its port is open, but TLS gets no answer, as from its start until it has a quorum."""
    is_unresolved: bool = False
    """Whether `etcd-cluster status` could not resolve the member's host name."""
    token_refused: bool = False
    """Whether the member answered, but rejected the observer's login token."""
    reached: bool = False
    """Whether `etcd-cluster status` found a TLS server at the member's port."""
    via_node: bool = False
    """Whether `etcd-cluster status` queried the member over SSH, from the member's own node."""
    certificate: bytes = b""
    """The served certificate, DER."""
    expires: float = 0
    expired: bool = False

    # From `/health` or `/readyz`.
    healthy: bool = False
    """Whether the member can serve a quorum read. NOSPACE does not make it unhealthy."""
    reason: str = ""
    """Why it is unhealthy."""

    # From `/version`.
    version: str = ""
    cluster_version: str = ""
    storage_version: str = ""

    # From `/metrics` or from the member's answer to `maintenance/status`.
    is_leader: bool = False
    has_leader: bool = False
    index: int = 0
    """The index of the last Raft entry that the member knows to be committed."""
    applied: int = 0
    """Index of the last Raft entry that it has applied."""
    size: int = 0
    """The size of the database file."""

    # From `/metrics`.
    is_learner: bool = False
    """Whether it reports itself as a learner. Use this if the member list is unavailable."""
    in_use: int = 0
    """The bytes of the database file that hold data.

    The value may be too high after a compaction, because etcd updates it only with later writes.
    """
    quota: int = 0
    revision: int = 0
    compacted: int = 0
    """The revision of the last compaction."""
    is_defragmenting: bool = False
    sends_snapshot: bool = False
    started: float = 0
    """When its process started, by its own clock."""

    # From `maintenance/status`, which needs a login.
    cluster_id: int = 0
    leader_id: int = 0
    complaints: tuple[str, ...] = ()
    """The errors that it reports about itself."""

    @classmethod
    def from_entry(cls, entry: Member) -> ObservedMember:
        """Build a member from its entry in the member list, before it is queried."""
        return cls(entry.label, entry.id, entry.is_voter, entry, entry.client_url)

    def with_versions(self, versions: Versions) -> ObservedMember:
        """Return a copy with this answer to `/version`."""
        return replace(
            self,
            error="",
            version=versions.server,
            cluster_version=versions.cluster,
            storage_version=versions.storage,
        )

    def with_status(self, status: MemberStatus) -> ObservedMember:
        """Return a copy with this answer to `maintenance/status`."""
        return replace(
            self,
            error="",
            is_leader=0 != status.leader == status.member_id,
            has_leader=bool(status.leader),
            index=status.index,
            applied=status.applied,
            size=status.size,
            cluster_id=status.cluster_id,
            leader_id=status.leader,
            complaints=status.errors,
        )

    def with_metrics(self, text: str) -> ObservedMember:
        """Return a copy with this answer to `/metrics`."""

        def value(name: str) -> int:
            return int(metric_in(text, name) or 0)

        # etcd's gauge stays 0 while a defragmentation waits for the database, so also count open
        # Defragment requests.
        defragments = bool(value("etcd_disk_defrag_inflight")) or is_serving(text, "Defragment")
        sends_to_peer = total_in(text, "etcd_network_snapshot_send_inflights_total") > 0
        return replace(
            self,
            error="",
            id=self.id or server_id_in(text),
            is_leader=bool(value("etcd_server_is_leader")),
            has_leader=bool(value("etcd_server_has_leader")),
            index=value("etcd_server_proposals_committed_total"),
            applied=value("etcd_server_proposals_applied_total"),
            size=value("etcd_mvcc_db_total_size_in_bytes"),
            is_learner=bool(value("etcd_server_is_learner")),
            in_use=value("etcd_mvcc_db_total_size_in_use_in_bytes"),
            quota=value("etcd_server_quota_backend_bytes"),
            revision=value("etcd_debugging_mvcc_current_revision"),
            compacted=value("etcd_debugging_mvcc_compact_revision"),
            is_defragmenting=defragments,
            sends_snapshot=sends_to_peer or is_serving(text, "Snapshot"),
            started=value("process_start_time_seconds"),
        )

    @property
    def was_queried(self) -> bool:
        """Whether the observer has tried to get an answer."""
        return self.error != _NOT_QUERIED

    @property
    def never_started(self) -> bool:
        """Whether the cluster lists it, but it has never announced itself."""
        return self.listed is not None and not self.listed.started

    @property
    def takes_part(self) -> bool:
        """Whether it answers and has a leader."""
        return not self.error and self.has_leader

    @property
    def free(self) -> int:
        """The bytes of the file that hold no data."""
        return max(self.size - self.in_use, 0)

    @property
    def health(self) -> str:
        """`healthy`, or the reason why not."""
        return self.error or ("healthy" if self.healthy else self.reason.lower() or "unhealthy")

    @property
    def role(self) -> str:
        """`leader`, `voter`, `learner`, `unstarted`, or `?`."""
        if self.is_leader:
            return "leader"
        if self.listed is None:
            return "learner" if self.is_learner else "?" if self.error else "voter"
        if self.never_started:
            return "unstarted"
        return "voter" if self.is_voter else "learner"
