"""The document that `etcd-node facts` prints and `status` reads."""

from dataclasses import dataclass, replace

from etcd_component.etcd_api.members import Member
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.diagnosis.readings import Readings
from etcd_component.shared.diagnosis.rejections import Rejection
from etcd_component.shared.machine.dependent_units import Dependent
from etcd_component.shared.machine.missing_disk import Missing
from etcd_component.shared.members.next_start import StartObstacle
from etcd_component.shared.space.disk import Disk

SCHEMA = 1
"""The version of the document; raise it when a name or a meaning changes."""
NO_CONFIGURATION = "none"
"""The stage of an instance that has no configuration on the node."""


@dataclass(frozen=True)
class BackupFacts:
    """What a node knows about a backup target. Times are seconds since 1970, 0 for never."""

    target: str
    every: int
    """Seconds between two backups."""
    verify_every: int
    """Seconds between two verifications; 0 for none."""
    since: int
    """When the settings were last changed."""
    taken: int
    """When the newest backup was taken."""
    verified: int
    """The time of the newest backup that has passed a test restore."""
    error: str
    """Why the last backup to the target failed; empty if it succeeded."""
    failed: int = 0
    """When the attempt in `error` failed; 0 if release 0.2 made it, which recorded no time."""
    failures: int = 0
    """How many runs in a row have failed."""
    ahead: tuple[str, ...] = ()
    """The names of the backups that are dated in the future by the node's clock."""
    directory: str = ""
    """The target's path, if it is a directory on a disk of this node."""
    failed_node: str = ""
    """The instance's name if `error` is a fault of its machine or etcd, and not of the target."""


@dataclass(frozen=True)
class DefragFacts:
    """What a node knows about its timer of `etcd_defrag`."""

    rule: str
    """The rule of `etcd_defrag` as JSON; empty if the timer's settings cannot be read."""
    is_scheduled: bool
    finished: int = 0
    """When the member was last defragmented, in seconds since 1970; 0 for never."""
    reclaimed: int = 0
    """The bytes that the last defragmentation reclaimed."""
    failures: int = 0
    """How many runs in a row have left work undone."""
    error: str = ""
    """Why the last run left work undone."""


@dataclass(frozen=True)
class FormerMember:
    """A member that was lost when its cluster was restored."""

    name: str
    client_url: str
    id: int = 0
    """The member's ID; 0 if unknown."""


@dataclass(frozen=True)
class HiddenData:
    """A `member` directory that cannot be seen, because another disk is mounted over it."""

    directory: str
    mount: str
    written: int
    """When it was last written, in seconds since 1970."""
    is_same_member: bool
    """Whether it has the member ID and the cluster ID of the visible data."""


@dataclass(frozen=True)
class Facts:
    """An instance on its node. If `stage` is `none`, the fields after it keep their defaults."""

    owner: str
    """The ID of the stack that the node belongs to; empty if there is none."""
    program: str
    """SHA-256 of the installed agent; empty if it is missing."""
    stage: str
    """The state of the membership: none, not-joined, joining, joined or lost."""
    data: str = ""
    """How much of a member's data is on the disk: whole, part or none.

    Empty if the data directory is unknown.
    """
    missing_mount: str = ""
    """The mount point of a disk that the instance needs, and that is not mounted."""
    file_system: str = ""
    unit: str = ""
    """The ActiveState of its systemd unit; empty if unknown."""
    is_enabled: bool = True
    is_loaded: bool = True
    """Whether systemd has loaded the current unit file, and needs no `daemon-reload`."""
    drop_ins: tuple[str, ...] = ()
    runs_the_files: bool = True
    """Whether the running etcd was started with the files that are installed now."""
    crash: str = ""
    crash_kind: str = ""
    """Where the cause of `crash` is: `data`, `machine` or `unknown`; empty without a crash."""
    configuration: str = ""
    """etcd.yaml without the join settings."""
    settings: str = ""
    is_composed: bool = True
    """Whether etcd.yaml is what the agent would write now.

    False during a version change, and after an edit by hand.
    """
    unit_file: str = ""
    ca: str = ""
    """The SHA-256 of the CA's file. `certificate` is the SHA-256 of the member's certificate."""
    certificate: str = ""
    revoked: str = ""
    """The revocation list, as DER in base64."""
    outdated_pigsty_paths: tuple[str, ...] = ()
    version: str = ""
    reported: str = ""
    """The version that the member's installed etcd binary prints; empty if the binary fails."""
    exporter: str = ""
    """The SHA-256 of the metrics exporter's units, or `stopped`; empty without such units."""
    rejoin: int = 0
    """The value of `etcd_rejoin` at the last rejoin."""
    backups: tuple[BackupFacts, ...] = ()
    """Targets of backups; empty without `etcd_backup`, and on learners."""
    defrag: tuple[DefragFacts, ...] = ()
    """One entry if the node has the settings of `etcd_defrag`; otherwise empty."""
    members: tuple[Member, ...] = ()
    """The member list from this member's peer port; empty if it does not answer."""
    cluster_id: int = 0
    """The cluster ID in its data; 0 if unknown."""
    restored: int = 0
    """The number of the last restore that this node has finished or given up."""
    is_stopped_for_restore: bool = False
    is_fenced: bool = False
    runs_the_fence: bool = True
    has_boot_drop_in: bool = True
    left_behind: tuple[FormerMember, ...] = ()
    committed: int = 0
    terms: tuple[tuple[int, int], ...] = ()
    """Each Raft term in the member's log with its first index; set only if the member fails.

    With `committed`, they summarise the log; see `agent.etcd.wal.Log`.
    """
    under_way: tuple[str, ...] = ()
    """The value of each `Operation` that is half done on the node. Release 0.3 omits it."""
    adoption: str = ""
    """The stage of its adoption; empty if it was not adopted."""
    harmful_changes: tuple[str, ...] = ()
    """The harmful changes that the member's previous tool has made on the node since the adoption.

    Raising `etcd_repair` undoes them.
    """
    harmless_changes: tuple[str, ...] = ()
    writes_only_here: str = ""
    """The evidence that it holds writes which the other members lost; empty if there is none."""
    disks: tuple[Disk, ...] = ()
    """The disk of its data, and the other local disks that hold its backups."""
    dependents: tuple[Dependent, ...] = ()
    """The units that depend on the member's unit, or on the unit that ran it before an adoption."""
    unmounted: tuple[Missing, ...] = ()
    """The details of the disk at `missing_mount` as one entry; empty if no disk is missing.

    Release 0.4 omits this field.
    """
    hidden_data: tuple[HiddenData, ...] = ()
    instance: str = ""
    """The name of the instance that the node holds; empty if there is none."""
    has_unreadable_backup_settings: bool = False
    stored_members: tuple[Member, ...] = ()
    """The member list in its database."""
    start_obstacles: tuple[StartObstacle, ...] = ()
    """Why its running etcd could not start again."""
    refusal: str = ""
    """The message with which the node refused a step of the last update; else empty."""
    readings: Readings = Readings()  # noqa: RUF009 - it is frozen
    rejections: tuple[Rejection, ...] = ()
    """The clients that its etcd has rejected recently. A preview does not ask for them."""
    elections: tuple[int, ...] = ()
    """The seconds since each recent unplanned election that its etcd has won. Not in a preview."""
    lost_python: str = ""
    """The Python that the installed agent needs, if it is missing; empty if the agent can start."""
    services: tuple[str, ...] = ()
    """The optional services that are installed, by the names of their steps."""
    ssh_limit: str = ""
    """The warning about a firewall that limits the rate of SSH connections; empty without one."""
    hold: Hold = Hold()  # noqa: RUF009 - it is frozen
    """The retired logins and certificates that stay valid until clients use the new ones."""
    started: int = 0
    """When etcd was last started, in seconds since 1970; 0 if unknown."""

    @property
    def missing_disk(self) -> "Missing | None":
        """The disk of `missing_mount`."""
        if self.unmounted:
            return self.unmounted[0]
        return Missing(self.missing_mount) if self.missing_mount else None

    @property
    def all_readings(self) -> Readings:
        """`readings`, plus the disks and the unit's state from the document's top level."""
        process = replace(self.readings.process, state=self.unit)
        return replace(self.readings, disks=self.disks, process=process)

    @property
    def has_full_disk(self) -> bool:
        """Whether the disk of its data is full."""
        return any(disk.is_full(is_running=self.unit in {"active", ""}) for disk in self.disks)
