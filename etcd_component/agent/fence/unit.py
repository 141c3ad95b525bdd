"""The systemd service that stops a member which has missed a restore (the fence).

It has a unit of its own, because a change of etcd's unit would require a restart of etcd.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.system import systemd, units
from etcd_component.shared.io import files
from etcd_component.shared.machine.paths import PROGRAM

if TYPE_CHECKING:
    from etcd_component.shared.machine.paths import Paths

_SERVICE = """\
# Written by etcd-node. Changes will be overwritten: use `systemctl edit {unit}`.
[Unit]
Description=Stop {etcd} if cluster {cluster} was restored without this member
StartLimitIntervalSec=0

[Service]
ExecStart={program} fence --cluster {cluster}
Restart=always
RestartSec=5s

ReadWritePaths={etc}
# The key and the data belong to the user etcd.
CapabilityBoundingSet=CAP_DAC_READ_SEARCH
NoNewPrivileges=yes
ProtectSystem=strict
ProtectHome=read-only
PrivateDevices=yes
ProtectControlGroups=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
RestrictNamespaces=yes
SystemCallArchitectures=native

[Install]
WantedBy=multi-user.target
"""


def install(paths: Paths) -> None:
    """Run the fence now and at boot, with the program that is installed now. Raises Refusal."""
    file = paths.fence_unit_file
    text = _SERVICE.format(
        unit=file.name, etcd=paths.unit, cluster=paths.cluster, program=PROGRAM, etc=paths.etc
    )
    if not (file.exists() or paths.unit_file.exists()):
        # Skip systemd's slow reload on a new machine. It follows when etcd's unit is enabled.
        units.write({file.name: text})
        systemd.require("enable", "-q", "--no-reload", file.name)
        systemd.load_new(file)
        systemd.require("restart", file.name)
    elif files.read_text(file) != text:
        units.install({file.name: text})
    else:
        # The command `claim` calls this each time, so skip systemd's slow reload if the unit is
        # unchanged.
        systemd.enable(file.name)
        systemd.require("restart", file.name)


def is_running(paths: Paths) -> bool:
    """Return whether the fence runs, and will run after a boot."""
    state = systemd.show(paths.fence_unit_file.name)
    return state.is_active and state.enabled


def uninstall(paths: Paths) -> None:
    """Stop and remove the fence's service, unless its unit is not ours. Raises Refusal."""
    file = paths.fence_unit_file
    if systemd.is_foreign(file) or units.remove([file.name]):
        return
    if systemd.show(file.name).file in {"", str(file)}:
        # The service keeps running if its unit file was deleted, so stop it anyway.
        systemd.systemctl("stop", file.name)
