"""Comparing the data on the disk with the files that a running etcd has open.

etcd keeps using a file that was deleted or replaced, and misses it only at its next start. It keeps
its database open, and the WAL files since its last Raft snapshot.
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from etcd_component.agent.etcd import wal
from etcd_component.agent.system import host
from etcd_component.etcd_api import minors
from etcd_component.etcd_api.versions import minor_of
from etcd_component.shared.io import files
from etcd_component.shared.members.next_start import DATA, DATABASE, StartObstacle
from etcd_component.shared.restore import database_file
from etcd_component.shared.values.parsing import as_number, first_group

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence


class _OpenFile(NamedTuple):
    name: str
    status: os.stat_result
    position: int
    link: Path
    """The link to the file's descriptor in /proc."""

    @property
    def is_database(self) -> bool:
        return self.name.startswith("db") and not self.name.startswith("db.tmp")

    def is_at(self, path: Path) -> bool:
        return path.exists() and os.path.samestat(self.status, path.stat())


def find_obstacles(member: Path, pid: int, version: str) -> Iterator[StartObstacle]:
    """Yield the faults in a `member` directory that would keep `version` from starting.

    etcd replaces and deletes these files itself, so the caller must confirm each fault with a
    second check. Raises OSError.
    """
    for directory in (member, member / "wal", member / "snap"):
        if not directory.is_dir():
            yield StartObstacle(DATA, f"{directory} is missing")
            return
    held = [*_open_files(pid)]
    problem = _log_fault(member / "wal", [each for each in held if ".wal" in each.name])
    if not problem and minors.record_or_newest(minor_of(version)).starts_from_snap_file:
        problem = _snapshot_fault(member)
    if problem:
        yield StartObstacle(DATA, problem)
    yield from _database_obstacles(member / "snap" / "db", held)


def find_lost_database(data: Path, pid: int) -> Path | None:
    """Return the /proc link to etcd's open database if the file `db` was deleted or replaced."""
    held = [each for each in _open_files(pid) if each.is_database]
    if any(each.is_at(data / "member/snap/db") for each in held):
        return None
    links = (each.link for each in held)
    return next((link for link in links if data in Path(files.link_target(link)).parents), None)


def _open_files(pid: int) -> Iterator[_OpenFile]:
    process = host.PROC / str(pid)
    for link in process.glob("fd/*"):
        target = Path(files.link_target(link).removesuffix(" (deleted)"))
        # etcd may close the descriptor meanwhile, so skip a file that cannot be read.
        with contextlib.suppress(OSError):
            if target.is_absolute():
                position = first_group(
                    r"^pos:\s*(\d+)", (process / "fdinfo" / link.name).read_text()
                )
                yield _OpenFile(target.name, link.stat(), as_number(position), link)


def _log_fault(directory: Path, held: Sequence[_OpenFile]) -> str:
    pieces = [path for _, path in wal.numbered_files(directory, "wal")]
    if not pieces:
        return f"the WAL files in {directory} are missing"
    for each in sorted(held):
        path = directory / each.name
        if path not in pieces or not each.is_at(path):
            return f"{path} was deleted, renamed or replaced"
        if not wal.reaches(path, each.position):
            return f"{path} was truncated or overwritten"
    # Each WAL file continues the checksum of the previous file, so a start also needs the files
    # that etcd has closed. Look for a gap in their sequence numbers.
    for before, after in zip(pieces, pieces[1:]):
        if int(after.name[:16], 16) != int(before.name[:16], 16) + 1:
            return f"the WAL file before {after} is missing"
    return ""


def _snapshot_fault(member: Path) -> str:
    """Return the fault if the snapshot file that a start needs is missing, or "".

    A start needs either a snapshot file after which the WAL has every entry, or the whole log.
    """
    snapshots = wal.numbered_files(member / "snap", "snap")
    newest = max((index for index, path in snapshots if files.has_content(path)), default=0)
    if wal.can_replay_from(member, newest):
        return ""
    return f"the newest .snap file in {member / 'snap'} is missing"


def _database_obstacles(path: Path, held: Sequence[_OpenFile]) -> Iterator[StartObstacle]:
    # etcd has no database open at the end of a defragmentation, and two after a snapshot from the
    # leader. So report a replaced file only if a database is open and no open file is at `path`.
    databases = [each for each in held if each.is_database]
    if not path.is_file():
        yield StartObstacle(DATABASE, f"{path} is missing")
    elif databases and not any(each.is_at(path) for each in held):
        yield StartObstacle(DATABASE, f"{path} was replaced")
    else:
        try:
            database_file.read(path)
        except database_file.Damaged as error:
            yield StartObstacle(DATA, f"{path} cannot be opened, because {error}")
