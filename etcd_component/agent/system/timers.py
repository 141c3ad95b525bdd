"""Services that run this program from a systemd timer."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.system import files, systemd

if TYPE_CHECKING:
    from pathlib import Path

DIRECTORIES = """\
RuntimeDirectory=etcd-node
RuntimeDirectoryPreserve=yes
StateDirectory=etcd-node
StateDirectoryMode=0711
"""
"""The settings of a service for locks and records."""
SANDBOX = """\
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
# Written by etcd-node. Changes will be overwritten: use `systemctl edit {unit}.timer`.
[Unit]
Description=Look every {tick} seconds whether {question}

[Timer]
OnActiveSec=5s
OnUnitActiveSec={tick}s
AccuracySec=10s

[Install]
WantedBy=timers.target
"""


def timer(unit: str, tick: int, question: str) -> str:
    """The text of a timer that starts its service every `tick` seconds."""
    return _TIMER.format(unit=unit, tick=tick, question=question)


def install(directory: Path, unit: str, service: str, timer: str) -> None:
    """Write both units and start the timer. `unit` has no suffix. Raises Refusal."""
    files.atomic_write(directory / f"{unit}.service", service)
    files.atomic_write(directory / f"{unit}.timer", timer)
    # This also reloads systemd.
    systemd.require("enable", "-q", f"{unit}.timer")
    systemd.require("restart", f"{unit}.timer")


def remove(directory: Path, unit: str) -> None:
    """Stop and delete both units, if they exist. Raises Refusal."""
    # The timer first, or it would start the service again.
    removed = [systemd.remove_unit(directory / f"{unit}{kind}") for kind in (".timer", ".service")]
    if any(removed):
        systemd.require("daemon-reload")
