"""The systemd service that takes backups, and its timer."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from etcd_component.agent.system import timers
from etcd_component.agent.system.paths import PROGRAM

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.agent.backup.settings import BackupSettings
    from etcd_component.agent.runtime.instance import Instance

_SERVICE = """\
# Written by etcd-node. Changes will be overwritten: use `systemctl edit {unit}.service`.
[Unit]
Description=Back up cluster {cluster} from {name}, if a backup is due
Wants=network-online.target
After=network-online.target remote-fs.target {etcd}
CollectMode=inactive-or-failed

[Service]
Type=oneshot
ExecStart={program} backup --scheduled --cluster {cluster}
IOSchedulingClass=idle

{own_directories}ReadWritePaths={directories}
# It starts etcd as the user etcd, to verify a backup.
CapabilityBoundingSet=CAP_CHOWN CAP_DAC_OVERRIDE CAP_DAC_READ_SEARCH CAP_KILL CAP_SETGID CAP_SETUID
{sandbox}"""
_TRIAL = """\
[Unit]
Description=Try the backup targets of cluster {cluster}

[Service]
ExecStart={program} backup-trial --cluster {cluster}
"""
_NOT_IN_TRIAL = re.compile(
    r"^\s*(Exec(Condition|Start|StartPost)|On(Failure|Success)|Condition\w+)\s*=(.*\\\n)*.*",
    re.MULTILINE,
)
"""Settings that skip, take or announce a backup."""


def service(instance: Instance, settings: BackupSettings) -> str:
    """The text of the service."""
    directories = sorted(
        str(target["directory"])
        for target in settings.targets.values()
        if target["kind"] == "directory"
    )
    return _SERVICE.format(
        unit=instance.paths.backup_unit,
        cluster=instance.cluster,
        name=instance.name,
        etcd=instance.paths.unit,
        program=PROGRAM,
        own_directories=timers.DIRECTORIES,
        sandbox=timers.SANDBOX,
        # One that is missing must not keep backups from other targets.
        directories=" ".join(f"-{directory}" for directory in directories),
    )


def timer(instance: Instance, settings: BackupSettings) -> str:
    """The text of the timer."""
    question = f"{instance.name} should take a backup"
    return timers.timer(instance.paths.backup_unit, settings.tick, question)


def trial(instance: Instance, settings: BackupSettings, drop_ins: Iterable[str]) -> str:
    """A service that tries the targets in the same sandbox, given the text of each drop-in."""
    sandbox = _NOT_IN_TRIAL.sub("", "\n".join([service(instance, settings), *drop_ins]))
    return f"{sandbox}\n{_TRIAL.format(program=PROGRAM, cluster=instance.cluster)}"
