"""Services that run this program from a systemd timer."""

from __future__ import annotations

from etcd_component.agent.system import systemd
from etcd_component.shared.io import files
from etcd_component.shared.machine import paths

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


def timer(unit: str, tick: int, question: str) -> str:
    """The text of a timer that starts its service every `tick` seconds."""
    return f"""\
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


def install(unit: str, service: str, timer: str) -> None:
    """Write both units and start the timer. `unit` has no suffix. Raises Refusal."""
    files.atomic_write(paths.UNITS / f"{unit}.service", service)
    files.atomic_write(paths.UNITS / f"{unit}.timer", timer)
    # This also reloads systemd.
    systemd.require("enable", "-q", f"{unit}.timer")
    systemd.require("restart", f"{unit}.timer")


def runs_with(unit: str, service: str, timer: str) -> bool:
    """Whether the timer runs, and systemd has these units."""
    for name, text in ((f"{unit}.service", service), (f"{unit}.timer", timer)):
        state = systemd.show(name)
        if files.read_text(paths.UNITS / name) != text or state.needs_reload:
            return False
    return state.is_active and state.enabled  # of the timer


def remove(unit: str) -> None:
    """Stop and delete both units, if they exist. Raises Refusal."""
    # The timer first, or it would start the service again.
    units = [paths.UNITS / f"{unit}{kind}" for kind in (".timer", ".service")]
    removed = [systemd.remove_unit(file) for file in units]
    if any(removed):
        systemd.require("daemon-reload")
