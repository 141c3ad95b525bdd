"""What the fence remembers: the members that it has seen, and that the cluster was replaced."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING

from etcd_component.agent.etcd import wal
from etcd_component.agent.runtime import restore_progress
from etcd_component.agent.system import files

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.system.paths import Paths
    from etcd_component.etcd_api.members import Member


@dataclass(frozen=True)
class Replaced:
    """The knowledge that a restore has replaced a cluster."""

    cluster_id: int
    """Of the former cluster."""
    number: int
    """Of the restore."""
    peer: str
    """The name of the member that served it."""

    def __str__(self) -> str:
        return f"the cluster was restored without this member, and {self.peer} serves the new data"

    def save(self, paths: Paths) -> None:
        """Raises Refusal."""
        files.atomic_write(paths.fenced, f"{json.dumps(asdict(self))}\n")

    @classmethod
    def load(cls, paths: Paths) -> Replaced | None:
        """None without one, and once this member has finished or given up that restore."""
        try:
            replaced = cls(**json.loads(files.read_text(paths.fenced)))
            return None if restore_progress.is_done(paths, replaced.number) else replaced
        except (ValueError, TypeError):
            return None


def fenced(instance: Instance) -> Replaced | None:
    """Why the data in place must not be served; None if no reason is known."""
    replaced = Replaced.load(instance.paths)
    return replaced if replaced and replaced.cluster_id == wal.cluster_id(instance.data) else None


@dataclass(frozen=True)
class Seen:
    """A member of this cluster, now or before a restore."""

    cluster_id: int
    id: int
    name: str
    peer_url: str
    client_url: str


def seen(paths: Paths) -> list[Seen]:
    """The recorded members; none if the file cannot be read."""
    try:
        return [Seen(**entry) for entry in json.loads(files.read_text(paths.members_seen))]
    except (ValueError, TypeError):
        return []


def note_members(paths: Paths, cluster_id: int, members: Iterable[Member]) -> None:
    """Record the member list if it has changed. Raises Refusal.

    Members from before a restore are kept until their addresses are used again.
    """
    present = [
        Seen(cluster_id, member.id, member.label, member.peer_url, member.client_url)
        for member in members
    ]
    urls, before = {member.peer_url for member in present}, seen(paths)
    former = [old for old in before if old.cluster_id != cluster_id and old.peer_url not in urls]
    if present + former != before:
        entries = [asdict(member) for member in present + former]
        files.atomic_write(paths.members_seen, f"{json.dumps(entries)}\n")


def left_behind(instance: Instance) -> list[Seen]:
    """The members that a restore left behind, for as long as this node keeps its former data."""
    own = wal.cluster_id(instance.data)
    if not own or not any(instance.real.glob("member.before-restore-*")):
        return []
    return [member for member in seen(instance.paths) if member.cluster_id != own]
