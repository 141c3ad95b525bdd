"""The systemd service that takes backups, and its timer."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from etcd_component.agent.system.paths import PROGRAM

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.agent.backup.settings import BackupSettings
    from etcd_component.agent.runtime.instance import Instance

_HEAD = "# Written by etcd-node. Changes will be overwritten: use `systemctl edit"
_SERVICE = """\
{head} {unit}.service`.
[Unit]
Description=Back up cluster {cluster} from {instance}, if a backup is due
Wants=network-online.target
After=network-online.target remote-fs.target {etcd}
CollectMode=inactive-or-failed

[Service]
Type=oneshot
ExecStart={program} backup --scheduled --cluster {cluster}
IOSchedulingClass=idle

RuntimeDirectory=etcd-node
RuntimeDirectoryPreserve=yes
StateDirectory=etcd-node
StateDirectoryMode=0711
ReadWritePaths={directories}
# It starts etcd as the user etcd, to verify a backup.
CapabilityBoundingSet=CAP_CHOWN CAP_DAC_OVERRIDE CAP_DAC_READ_SEARCH CAP_KILL CAP_SETGID CAP_SETUID
NoNewPrivileges=yes
ProtectSystem=strict
ProtectHome=yes
PrivateTmp=yes
PrivateDevices=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
SystemCallArchitectures=native
"""
_TIMER = """\
{head} {unit}.timer`.
[Unit]
Description=Look every {tick} seconds whether {instance} should take a backup

[Timer]
OnActiveSec=5s
OnUnitActiveSec={tick}s
AccuracySec=10s

[Install]
WantedBy=timers.target
"""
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


def units(instance: Instance, settings: BackupSettings) -> dict[str, str]:
    """Their files, by name."""
    unit = instance.paths.backup_unit
    directories = sorted(
        str(target["directory"])
        for target in settings.targets.values()
        if target["kind"] == "directory"
    )
    values = {
        "head": _HEAD,
        "unit": unit,
        "cluster": instance.cluster,
        "instance": instance.name,
        "etcd": instance.paths.unit,
        "program": PROGRAM,
        # One that is missing must not keep backups from other targets.
        "directories": " ".join(f"-{directory}" for directory in directories),
        "tick": settings.tick,
    }
    return {
        f"{unit}.service": _SERVICE.format(**values),
        f"{unit}.timer": _TIMER.format(**values),
    }


def trial(instance: Instance, settings: BackupSettings, drop_ins: Iterable[str]) -> str:
    """A service that tries the targets in the same sandbox, given the text of each drop-in."""
    service = units(instance, settings)[f"{instance.paths.backup_unit}.service"]
    sandbox = _NOT_IN_TRIAL.sub("", "\n".join([service, *drop_ins]))
    return f"{sandbox}\n{_TRIAL.format(program=PROGRAM, cluster=instance.cluster)}"
