"""The sources of a restore. The nodes list them, and the Pulumi program chooses one."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from etcd_component.advice import codes
from etcd_component.etcd_api.versions import is_older, minor_of

LATEST, OWN = "latest", "own"


def explain_unreadable(name: str, written: str, version: str) -> str:
    """Return why etcd `version` cannot read what release `written` wrote, or "" if it can."""
    if not written or not is_older(minor_of(version), minor_of(written)):
        return ""
    return codes.Coded(
        "backup-of-newer-version",
        "{name} was written by etcd {written}, and etcd {version} cannot read it",
        name=name,
        written=written,
        version=version,
    )


@dataclass(frozen=True)
class Entry:
    """A backup in a target, or data that a node has kept."""

    name: str
    where: str
    revision: int = 0
    taken: int = 0
    """When the backup was taken or the data was kept, in seconds since 1970."""
    fault: str = ""
    """Why it cannot be restored."""
    size: int = 0
    is_empty: bool = False
    keys: int | None = None
    """The number of keys; None if the entry has had no test restore."""
    version: str = ""
    """The release of etcd that wrote it; empty if that is unknown."""
    recipients: Sequence[str] = ()
    """Public keys of age that it is encrypted for."""
    cluster_id: str = ""
    """The cluster ID, for kept data."""
    target: str = ""
    """The name of the target, for a backup."""
