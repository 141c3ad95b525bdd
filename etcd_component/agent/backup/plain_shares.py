"""The guard that keeps unencrypted backups off a network share, unless the user has chosen that.

Only the node can tell what is mounted at a target's directory.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.encryption import advise_on_encryption
from etcd_component.advice.text import Text
from etcd_component.agent.backup.directory_store import DirectoryStore
from etcd_component.agent.system import host
from etcd_component.shared.backups.backup_names import split_file_name
from etcd_component.shared.backups.stores import StoreError
from etcd_component.shared.io.output import refuse
from etcd_component.shared.protocol.backup_settings import BackupSettings

if TYPE_CHECKING:
    from etcd_component.shared.machine.paths import Paths


def require_local(paths: Paths, settings: BackupSettings) -> None:
    """Raise Refusal if a directory that must be local is remote, and is new."""
    for name, directory in settings.directories.items():
        if (
            directory in settings.local_only
            and (kind := _find_remote_type(directory))
            and _is_new(paths, settings, directory)
        ):
            refuse(
                Text(
                    "target {name}: {directory} is on a network share or an unknown file system"
                    " ({kind}), to which backups would go unencrypted, with every key and password"
                    " hash; {advice}",
                    kind=kind,
                    name=name,
                    directory=directory,
                    advice=advise_on_encryption(),
                )
            )


def _is_new(paths: Paths, settings: BackupSettings, directory: str) -> bool:
    """Return whether neither this node nor another member writes plain backups there already."""
    before = BackupSettings.find(paths)
    if before:
        return bool(before.recipients) or directory not in before.directories.values()
    with suppress(StoreError):  # The trial of the target reports it.
        names = (split_file_name(each)[0] for each in DirectoryStore(Path(directory)).files())
        return not any(each and each.stack == settings.stack for each in names)
    return True


def _find_remote_type(directory: str) -> str:
    os.path.isdir(f"{directory}/.")  # noqa: PTH112 - only the final dot starts an automount
    return host.find_remote_type(Path(directory))
