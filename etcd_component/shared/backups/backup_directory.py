"""Which directories cannot hold backups. The inventory and the node apply the same rules."""

from __future__ import annotations

from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from etcd_component.shared.machine.paths import CONFIGURATIONS, SNAPSHOTS

if TYPE_CHECKING:
    from collections.abc import Mapping

FIX = (
    "use a separate directory, such as /var/backups/etcd, and first move any existing backups there"
)

_TEMPORARY = ("/tmp", "/var/tmp")  # noqa: S108 - nothing is written there
_VOLATILE = ("/dev", "/proc", "/run", "/sys", "/var/lock", "/var/run")
LOST = {
    **dict.fromkeys(_VOLATILE, "which does not survive a reboot"),
    **dict.fromkeys(
        ("/opt/etcd/clusters", "/opt/etcd/versions"), "which is deleted with etcd's programs"
    ),
    "/etc/etcd-monitor": "which is deleted with the monitor",
}
"""Directories on the stack's machines in which backups would be lost, each with the reason.

Backups that arrive there by SFTP would be lost too.
"""
UNUSABLE = {
    **dict.fromkeys(_TEMPORARY, "which the backup service sees as a temporary copy (PrivateTmp)"),
    **dict.fromkeys(("/home", "/root"), "which is hidden from the backup service (ProtectHome)"),
    **LOST,
}
"""Directories that the backup service must not write to, each with the reason."""


def instance_directories(cluster: str, name: str, data: str) -> dict[str, str]:
    """Return the directories that the removal of an instance empties, each with the reason."""
    own = (f"{CONFIGURATIONS}/{cluster}", f"{SNAPSHOTS}/{cluster}")
    return {**dict.fromkeys(own, f"which is deleted with {name}"), **data_directories(name, data)}


def data_directories(owner: str, data: str) -> dict[str, str]:
    """Map a data directory to the reason why it cannot hold backups; {} if `data` is empty."""
    return {data: f"the data directory of {owner}, which is deleted with it"} if data else {}


def conflict(directory: str, unusable: Mapping[str, str]) -> str:
    """Return `PARENT, REASON` if `directory` is or is inside one of `unusable`, else ""."""
    for parent, reason in unusable.items():
        if PurePosixPath(directory).is_relative_to(parent):
            return f"{parent}, {reason}"
    return ""
