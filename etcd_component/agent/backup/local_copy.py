"""The option `--local`: an additional backup on this voter's own disk.

The regular backup may be stored only on the machine of the voter that took it, and would be lost
with that machine. Nodes cannot log in to each other to copy it, so each takes its own snapshot.
"""

from __future__ import annotations

import time
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.runtime import disks
from etcd_component.shared.io.output import warn

if TYPE_CHECKING:
    from etcd_component.shared.protocol.backup_settings import BackupSettings


def restrict_targets(settings: BackupSettings) -> BackupSettings:
    """Return the settings with only the targets on this machine's own disks."""
    local = (name for name, path in settings.directories.items() if not disks.is_remote(Path(path)))
    return replace(settings, targets={name: settings.targets[name] for name in local})


def await_new_name() -> None:
    """Wait for the next second, so that the next backup gets a name that sorts after the last."""
    time.sleep(1 - time.time() % 1)


def warn_if_single(name: str, settings: BackupSettings) -> None:
    """Warn that the backup will exist only here, unless a target is on another machine.

    Call this only if no other voter takes a backup too.
    """
    if restrict_targets(settings) != settings:
        return
    fix = (
        "`etcd-cluster backup` also keeps one on a second voter"
        if settings.voters > 1
        else Text("give {etcd_backup} a target elsewhere")
    )
    warn(Text("{name}: this backup will exist on this machine only; {fix}", name=name, fix=fix))
