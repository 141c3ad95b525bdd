"""The guard that keeps unencrypted backups off a network share, unless the user has chosen that.

Only the node can tell what is mounted at a target's directory.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.encryption import advise_on_encryption
from etcd_component.advice.text import Text
from etcd_component.agent.system import host
from etcd_component.shared.io.output import refuse
from etcd_component.shared.protocol.backup_settings import BackupSettings

if TYPE_CHECKING:
    from etcd_component.shared.machine.paths import Paths

_SHARES = ("nfs", "cifs", "smb")
"""Prefixes of the types of file systems."""


def require_local(paths: Paths, settings: BackupSettings) -> None:
    """Raise Refusal if a directory that must be local is on NFS or SMB, and is new to this node."""
    before = BackupSettings.find(paths)
    in_use = before.directories.values() if before and not before.recipients else ()
    for name, directory in settings.directories.items():
        if directory in settings.local_only and directory not in in_use and _is_on_share(directory):
            refuse(
                Text(
                    "target {name}: {directory} is on a network share, to which backups would go"
                    " unencrypted, with every key and password hash; {advice}",
                    name=name,
                    directory=directory,
                    advice=advise_on_encryption(),
                )
            )


def _is_on_share(directory: str) -> bool:
    os.path.isdir(f"{directory}/.")  # noqa: PTH112 - only the final dot starts an automount
    mount = host.mount_of(Path(os.path.realpath(directory)))
    return bool(mount and mount.kind.startswith(_SHARES))
