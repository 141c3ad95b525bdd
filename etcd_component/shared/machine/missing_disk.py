"""A disk that /etc/fstab or a mount unit declares, but that is not mounted."""

from __future__ import annotations

import shlex
from dataclasses import dataclass
from pathlib import Path

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Action, Command, Manual, Remedy
from etcd_component.advice.text import Text


@dataclass(frozen=True)
class Missing:
    """A disk that is not mounted."""

    point: str
    """Its mount point, with links resolved."""
    file: str = "/etc/fstab"
    """The file that declares the disk: /etc/fstab or a mount unit."""
    is_stale_bind: bool = False
    """Whether it is a bind mount that was made before the disk of its source was mounted."""
    would_hide: str = ""
    """The path of a member's data that the mount would hide; empty if there is none."""
    is_automount: bool = False
    """Whether it is an automount. Each access below it then blocks until systemd gives up."""
    has_directory: bool = True
    """Whether the mount point exists. `mount` does not create it."""

    @property
    def problem(self) -> str:
        """What is wrong, without a full stop."""
        if self.is_stale_bind:
            return Coded(
                "bind-mount-stale",
                "{point} is not mounted from the directory that {file} binds there",
                point=self.point,
                file=self.file,
            )
        return Coded(
            "disk-not-mounted",
            "{file} lists a disk for {point}, but it is not mounted",
            file=self.file,
            point=self.point,
        )

    def fix(self, instance: str = "") -> Remedy:
        """Return the remedy: mount the disk, or delete its declaration if it is gone for good."""
        point, unit = shlex.quote(self.point), shlex.quote(Path(self.file).name)
        is_unit = self.file.endswith(".mount")
        # Restart only a stale bind mount: a restart propagates to etcd and to the units that depend
        # on etcd.
        job = "restart" if self.is_stale_bind else "start"
        line = f"systemctl {job} {unit}" if is_unit else f"mount {point}"
        if self.is_stale_bind and not is_unit:
            line = f"umount {point} && {line}"
        elif not (self.has_directory or is_unit):
            line = f"mkdir -p {point} && {line}"
        first: str = ""
        if self.would_hide:
            move = f"stop etcd and move {self.would_hide} out of {self.point}"
            first = Remedy(
                "the mount would hide data that may have the latest writes, so first {move}, then ",
                move=Manual(Action.OTHER, move, instance),
            )
        forget = f"delete {self.file}" if is_unit else f"delete its entry from {self.file}"
        return Remedy(
            "{first}run {mount} on that machine; if the disk is gone for good, {forget} instead,"
            " and run `systemctl daemon-reload`",
            first=first,
            mount=Command(line, instance),
            forget=forget + (" and its automount unit" if is_unit and self.is_automount else ""),
        )

    def __str__(self) -> str:
        return Text("{problem}; {fix}", problem=self.problem, fix=self.fix())
