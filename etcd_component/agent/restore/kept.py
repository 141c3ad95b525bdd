"""Data that a restore, a rejoin or a removal has kept on a node, as the source of a restore."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.etcd import wal
from etcd_component.agent.restore.source import Snapshot, require_space
from etcd_component.shared.io import local_faults
from etcd_component.shared.io.output import doing, refuse
from etcd_component.shared.restore import database_file
from etcd_component.shared.restore.kept_data import is_kept_name

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.runtime.instance import Instance


def directories(data: Path) -> list[Path]:
    """Return all directories of kept data in a data directory."""
    return sorted(path for path in data.glob("member.*") if is_kept_name(path.name))


def database(member: Path) -> Path:
    """Return the `db` file of a `member` directory, or of a kept copy of one."""
    return member / "snap" / "db"


def cluster_id(member: Path) -> str:
    """Return the cluster ID in a `member` directory's WAL, as text; empty without a WAL."""
    return wal.identity_in(member).partition(" ")[2]


def copy(instance: Instance, name: str, work: Path) -> Snapshot:
    """Copy the kept data `name` to a snapshot in `work`, without changing it. Raises Refusal."""
    doing(f"copying {name}")
    file, snapshot = database(instance.real / name), work / "snapshot.db"
    try:
        require_space(work, database_file.read(file).size)
        database_file.copy_as_snapshot(file, snapshot)
    except (database_file.Damaged, OSError) as error:
        if isinstance(error, OSError) and local_faults.is_shortage(error):
            refuse(f"{name} was not copied: {local_faults.describe(error, work)}")
        refuse(
            f"{file} on {instance.name} cannot be restored: {error}. No changes were made; set"
            " `from` to the copy on another node, or to a backup"
        )
    return Snapshot(snapshot, f"{name} of {instance.name}")
