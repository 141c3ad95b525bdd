"""The snapshot that stays on a node when the data of a destroyed cluster is deleted.

It is made from the database file of the stopped member, so it needs no quorum, no password and no
valid certificate. Members are uninstalled in parallel and none knows which is the last, so each
keeps one.
"""

from __future__ import annotations

import contextlib
import time
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.etcd import snapshot_file
from etcd_component.agent.member.checks import next_start
from etcd_component.agent.runtime import claim_file, disks, own_data
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host, mounts
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, doing, refuse
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS
from etcd_component.shared.restore import database_file
from etcd_component.shared.space import disk

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.shared.machine.paths import Paths

_DATABASE = "snap/db"


def would_be_in(directory: Path) -> bool:
    """Return whether the snapshot would be deleted together with a directory."""
    return host.is_inside(FINAL_SNAPSHOTS, directory)


def find_database(paths: Paths, state: NodeState) -> Path | None:
    """Return the database file to keep, or None if there is none or the member has left."""
    claimed, instance = claim_file.read(paths), Instance.find(paths)
    data = Path(claimed.data) if claimed and claimed.data else instance.data if instance else None
    if data is None or state.has_left:
        return None
    if lost := next_start.find_lost_database(paths.unit, data):
        return lost
    current = data / "member" / _DATABASE
    if current.is_file():
        return current
    # An unfinished restore or rejoin may have moved the data aside, so use the newest such copy.
    found = data.glob(f"member.before-*/{_DATABASE}")
    copies = (file for file in found if file.parents[1] in own_data.directories(paths, data))
    return max(copies, key=lambda copy: copy.stat().st_mtime, default=None)


def is_lost(source: Path) -> bool:
    """Return whether the database was deleted or replaced, and exists only as an open file."""
    return host.PROC in source.parents


@contextlib.contextmanager
def hold_open(source: Path) -> Iterator[Path]:
    """Keep a lost database open, and provide a path that outlasts etcd's stop. Raises OSError."""
    with source.open("rb") as stream:
        yield host.PROC / "self" / "fd" / str(stream.fileno())


def require_space(paths: Paths, source: Path) -> None:
    """Raise Refusal if the disk for a snapshot of this database file is missing or too full."""
    mounts.require(FINAL_SNAPSHOTS)
    place, size = host.existing_parent(FINAL_SNAPSHOTS), database_file.snapshot_size(source)
    # Leave free space only for the members of other clusters on that disk. This member needs none,
    # because it stops before the snapshot is taken.
    spare = disk.floor_bytes(disks.members_on(place, without=paths.cluster))
    try:
        host.require_space("the final snapshot", place, size, "; no data was deleted", spare)
    except Refusal as refusal:
        refuse(
            Text(
                "{refusal}, or set {etcd_final_snapshot:false} and run `pulumi up` first. If the"
                " destroy has --continue-on-error, it erases the other members, and no update works"
                " then: `etcd-cluster status` shows the way back",
                refusal=refusal,
            )
        )


def _label(paths: Paths, snapshot: Path) -> str:
    """Return the part of a snapshot's name that shows its revision.

    A snapshot that is damaged or cannot be checked is kept too: it may be all that is left.
    """
    with contextlib.suppress(Refusal):
        contents = snapshot_file.inspect(paths.current / "bin" / "etcdutl", snapshot)
        if not isinstance(contents, str):
            return f"r{contents.revision}"
    return "unverified"


def take(paths: Paths, name: str, source: Path) -> str:
    """Save the database of the stopped member `name`, and return a sentence that says where.

    Raises OSError, and then leaves no file.
    """
    doing("taking the final snapshot")
    for directory in (FINAL_SNAPSHOTS.parent, FINAL_SNAPSHOTS):
        files.make_directory(directory, files.PRIVATE)
    part = FINAL_SNAPSHOTS / f"{name}.part"
    try:
        size = database_file.snapshot_size(source)
        database_file.copy_with_checksum(source, part, size, follow=is_lost(source))
        label = _label(paths, part)
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        file = FINAL_SNAPSHOTS / f"{name}-{now}-{label}.db"
        files.move(part, file)
    finally:
        files.remove(part)
    origin = source.parents[1].name
    kept = f"Its final snapshot is {file}. It is not encrypted, and stays until you delete it."
    if origin == "member" or is_lost(source):
        return kept
    return (
        f"{kept} It was made from the copy {origin}, so that of another node or of an interrupted"
        " run may have newer data."
    )
