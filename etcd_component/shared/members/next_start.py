"""What would keep a running member from starting again, and the advice for it. Performs no I/O."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import UP, Command, Edit, EditKind, Remedy
from etcd_component.advice.text import Text

if TYPE_CHECKING:
    from collections.abc import Sequence

DATA = "data"
"""The data on the disk is incomplete, so only the running process has all of it."""
DATABASE = "database"
"""Only the file `db` is incomplete on the disk. A defragmentation writes it again."""
INSTALLATION = "installation"
"""A part of the installation is missing. A repair installs it again."""
MACHINE = "machine"
"""The administrator has to change something on the node."""


@dataclass(frozen=True)
class StartObstacle:
    """One reason why the next start of a member would fail."""

    kind: str
    evidence: str
    cure: str = ""
    """What the administrator has to do on the node if `kind` is MACHINE; else empty."""

    @property
    def is_of_data(self) -> bool:
        """Whether a stop would lose the member's data."""
        return self.kind in {DATA, DATABASE}


def describe_obstacles(obstacles: Sequence[StartObstacle]) -> str:
    """Return the problem, to be printed after the member's name."""
    return "etcd runs, but could not start again: " + "; ".join(each.evidence for each in obstacles)


def snapshot_command(name: str) -> Command:
    """Return the command that saves a running member's data in a file on its node."""
    cluster = name.rpartition("-")[0]
    chosen = "" if cluster == "etcd" else f"ETCD_CLUSTER={cluster} "
    return Command(f"{chosen}etcdctl --user root snapshot save /root/{name}.db", name)


def back_up(name: str, *, has_backups: bool) -> Remedy:
    """Return the remedy that saves the data which only the running process still has.

    The remedy works without a `pulumi up`.
    """
    command, where = Command("etcd-cluster backup"), ""
    if not has_backups:
        command, where = snapshot_command(name), " on its node"
    return Remedy(
        "do not stop it, and take a backup now with {command}{where}", command=command, where=where
    )


def advice(name: str, obstacles: Sequence[StartObstacle], *, has_backups: bool) -> str:
    """Return the first thing to do about the obstacles.

    If the data is incomplete, advise only a backup, because the fix depends on the other members.
    """
    if any(each.is_of_data for each in obstacles):
        return back_up(name, has_backups=has_backups) + Text("; then follow {etcd-cluster:status}")
    if cures := [each.cure for each in obstacles if each.cure]:
        return f"on its node, {' and '.join(dict.fromkeys(cures))}"
    repair = Edit("etcd_repair", EditKind.RAISE, name)
    return Remedy("raise {repair} on its {host} and run {up}", repair=repair, up=UP)


def objection(name: str, obstacles: Sequence[StartObstacle], *, has_backups: bool) -> str:
    """Return why the member must not restart, or "" if there are no obstacles."""
    if not obstacles:
        return ""
    return Coded(
        "next-start-would-fail",
        "{name} is not restarted: {problem}. Fix: {fix}",
        name=name,
        problem=describe_obstacles(obstacles),
        fix=advice(name, obstacles, has_backups=has_backups),
    )
