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
"""The unit settings that give a service its directories for locks and records."""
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


def render_units(unit: str, service: str, tick: int, question: str) -> dict[str, str]:
    """Return the texts of a service and of a timer that starts it every `tick` seconds.

    The result is keyed by unit name.
    """
    timer = f"""\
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
    return {f"{unit}.service": service, f"{unit}.timer": timer}


def is_running_with(texts: dict[str, str]) -> bool:
    """Return whether systemd has loaded these unit texts, and the timer is active and enabled.

    The timer must be the last entry of `texts`.
    """
    for name, text in texts.items():
        state = systemd.show(name)
        if files.read_text(paths.UNITS / name) != text or state.needs_reload:
            return False
    return state.is_active and state.enabled  # of the timer
