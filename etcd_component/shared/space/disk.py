"""How much of a disk the members on it need, and how much is left for backups. Sizes in bytes."""

from __future__ import annotations

from dataclasses import dataclass

from etcd_component.advice.remedy import UP, Action, Edit, Manual, Remedy, by_hand
from etcd_component.shared.backups.backup import VERIFIED_KEPT, Keep
from etcd_component.shared.io.write_errors import advise_on_inodes
from etcd_component.shared.values.sizes import MIB, format_size

WAL_FILE = 64 * MIB
"""The size of a WAL file.

etcd allocates each file in advance, also at its start, and stops if it cannot.
"""
_WAL_FILES = 7
"""The most WAL files of a member: five kept, one replacing the oldest, one allocated ahead."""
_SPARE = 64 * MIB
"""The space to leave free on a disk that holds no member's data."""
_FEWEST = Keep(last=1, hourly=0, daily=0, weekly=0)

DATA, BACKUPS = "etcd's data", "backups"
"""The values of `DiskUse.kind` that the code compares. Others are only printed."""


@dataclass(frozen=True)
class Footprint:
    """The files of a member."""

    database: int
    log: int
    quota: int

    @property
    def growth(self) -> int:
        """The additional space that the member may need.

        That covers all its WAL files, and the defragmentation of a database that has grown to its
        quota.
        """
        log = max(_WAL_FILES * WAL_FILE - self.log, 2 * WAL_FILE)
        return log + max(2 * self.quota - self.database, self.database)


@dataclass(frozen=True)
class DiskUse:
    """The space that one kind of this package's files takes on a disk."""

    kind: str
    """What the files are, in words for a message, such as `backups`."""
    path: str
    size: int


@dataclass(frozen=True)
class LocalBackups:
    """The backups of one cluster on a disk."""

    stored: int
    each: int
    """The bytes that one more backup adds, summed over all backup directories on the disk."""
    keep: Keep
    is_pruned: bool = True

    @property
    def planned(self) -> int:
        """The space that they take at full retention, while the next backup is stored."""
        return max_copies(self.keep) * self.each + (0 if self.is_pruned else self.stored)


def max_copies(keep: Keep) -> int:
    """Return the most backups that a target can hold at one time.

    That is the retained backups, the verified ones that are never pruned, and the one being stored.
    """
    # Every rule includes the newest backup, so count that one only once.
    older = sum(max(count - 1, 0) for count in (keep.last, keep.hourly, keep.daily, keep.weekly))
    return 1 + older + VERIFIED_KEPT + 1


@dataclass(frozen=True)
class Disk:
    """A file system, as one cluster's instance sees it."""

    mount: str
    size: int
    free: int
    """The free space for users without privileges, such as etcd."""
    members: tuple[Footprint, ...] = ()
    """The members of all clusters that have data on the disk."""
    uses: tuple[DiskUse, ...] = ()
    backups: LocalBackups | None = None
    data: str = ""
    """The instance's data directory; empty if that is on another disk."""
    lacks_inodes: bool = False

    @property
    def lack(self) -> str:
        """The words for the state of a disk that takes no more files."""
        return "out of inodes" if self.lacks_inodes else "full"

    def is_full(self, *, is_running: bool) -> bool:
        """Return whether the instance's data is here, and its etcd cannot begin its next WAL file.

        An etcd that has stopped may have released the file that it allocated in advance, so it
        needs space for two files.
        """
        needed = WAL_FILE if is_running else 2 * WAL_FILE
        return bool(self.data) and (self.lacks_inodes or self.free < needed)

    @property
    def comfortable(self) -> int:
        """The free space below which a data disk gets a warning."""
        return max(floor_bytes(self.members) + WAL_FILE, min(self._growth, self.size // 10))

    @property
    def reserve(self) -> int:
        """The free space that backups must leave to members and to other programs.

        Reserving all of the members' possible growth would leave nothing on a small disk, because
        the default quota alone is as large as many disks. So backups may always use a quarter of
        the space that is free or holds backups, as long as `floor_bytes` stay free.
        """
        shared = self.free + sum(use.size for use in self.uses if use.kind == BACKUPS)
        return max(
            floor_bytes(self.members), min(max(self._growth, self.size // 10), shared * 3 // 4)
        )

    @property
    def backup_room(self) -> int:
        """How much this cluster's backups may take, including those that are stored."""
        usable = 0 if self.lacks_inodes else self.free
        return max(usable + (self.backups.stored if self.backups else 0) - self.reserve, 0)

    @property
    def _growth(self) -> int:
        return sum(member.growth for member in self.members)

    def __str__(self) -> str:
        space = f"{format_size(self.free)} of {format_size(self.size)} free"
        space += ", no inodes" if self.lacks_inodes else ""
        uses = sorted(self.uses, key=lambda use: -use.size)
        ours = ", ".join(f"{use.kind} in {use.path}: {format_size(use.size)}" for use in uses)
        return f"{self.mount} ({space}{'; ' if ours else ''}{ours})"


def spare_bytes(members: tuple[Footprint, ...]) -> int:
    """Return the space that even a temporary file must leave free: two WAL files per member."""
    return 2 * WAL_FILE * len(members) or _SPARE


def floor_bytes(members: tuple[Footprint, ...]) -> int:
    """Return the space that a permanent file must leave free.

    That is `spare_bytes`, plus the copy of each database that a defragmentation makes.
    """
    return spare_bytes(members) + sum(member.database for member in members)


def shrink_retention(keep: Keep, count: int) -> Keep | None:
    """Return the retention, halved until it needs at most `count` copies; None if none does."""
    while max_copies(keep) > count:
        if keep == _FEWEST:
            return None
        keep = Keep(max(keep.last // 2, 1), keep.hourly // 2, keep.daily // 2, keep.weekly // 2)
    return keep


def advise_on_full_disk(disk: Disk, instance: str = "") -> Remedy:
    """Return the remedy for a data disk that is full or nearly full."""
    missing = -(-(disk.comfortable - disk.free) // MIB)
    steps = [advise_on_inodes(disk.mount)] if disk.lacks_inodes else []
    if missing > 0 or not steps:
        steps.append(f"free at least {missing} MiB on the disk {disk.mount}")
    words = (
        f"{' and '.join(steps)}, but delete nothing in {disk.data}/member"
        " (see `etcd-cluster help full-disk`)"
    )
    return by_hand(Action.FREE_DISK, words, instance)


def advise_on_backup_space(disk: Disk, instance: str = "") -> Remedy:
    """Return the remedy for backups that do not fit. It names a retention only if one fits."""
    if disk.lacks_inodes:
        return by_hand(Action.FREE_DISK, advise_on_inodes(disk.mount), instance)
    backups = disk.backups
    keep = None
    if backups and backups.is_pruned and backups.each:
        count = disk.backup_room // backups.each
        if max_copies(backups.keep) > count:
            # Prefer a retention that leaves the database room to grow by a third.
            keep = shrink_retention(backups.keep, count * 3 // 4) or shrink_retention(
                backups.keep, min(count, max_copies(_FEWEST))
            )
    if keep is None:
        words = "free space there or enlarge the disk"
        return Remedy(
            "{free}, or give {etcd_backup} a target on another disk",
            free=Manual(Action.FREE_DISK, words, instance),
        )
    fields = {f"keep_{rule}": count for rule, count in vars(keep).items()}
    return Remedy(
        "lower the retention with {edit}, beside its other fields, and run {up}, which prunes at"
        " once; or use a target on another disk",
        edit=Edit("etcd_backup", fields),
        up=UP,
    )
