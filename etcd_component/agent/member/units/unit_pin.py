"""Drop-ins that keep another tool's unit from starting another etcd on the member's data.

A playbook or a package replaces a unit file and restarts the unit, but leaves drop-ins alone. If
the other tool's unit has the same name as ours, the drop-in "pins" it, so that it always runs our
command. A unit with another name is blocked from starting.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.system import drop_ins, systemd
from etcd_component.shared.io import files
from etcd_component.shared.machine.paths import PROGRAM

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.shared.machine.paths import Paths

_PIN = """\
# Written by etcd-node: the unit starts this member, even if another tool replaces the unit file.
[Service]
Type=notify
User=etcd
Group=etcd
ExecStartPre=
ExecStartPre=-+{program} stamp --cluster {paths.cluster}
ExecStart=
ExecStart={paths.current}/bin/etcd --config-file={paths.configuration}
TimeoutStartSec=infinity
"""
_BLOCK = """\
# Written by etcd-node: {paths.unit} runs this member now, so this unit must not start.
[Unit]
ConditionPathExists=!{paths.unit_file}
"""


def drop_in(paths: Paths, unit: str) -> Path:
    """Return the path of a unit's drop-in. Its name sorts late, so that it overrides others."""
    return drop_ins.path(paths.unit_file.parent, unit, f"zz-etcd-node-{paths.cluster}")


def render(paths: Paths, unit: str) -> str:
    """Return the drop-in's text, which pins our unit's command or blocks any other unit."""
    return (_PIN if unit == paths.unit else _BLOCK).format(program=PROGRAM, paths=paths)


def list_drop_ins(paths: Paths) -> list[Path]:
    """Return this cluster's drop-ins, for all units."""
    name = drop_in(paths, paths.unit).name
    return sorted(paths.unit_file.parent.glob(f"*.service.d/{name}"))


def is_pinned(paths: Paths) -> bool:
    """Return whether the unit starts this member, whatever its unit file says."""
    return drop_in(paths, paths.unit).exists()


def is_intact(paths: Paths, unit: str) -> bool:
    """Return whether the drop-in for a unit is as it was written."""
    return files.read_text(drop_in(paths, unit)) == render(paths, unit)


def write(paths: Paths, unit: str) -> None:
    """Write the drop-in for the unit that another tool manages. Raises Refusal."""
    drop_ins.write(drop_in(paths, unit), render(paths, unit))


def ensure(paths: Paths, unit: str) -> None:
    """Write the drop-in and reload systemd, unless it is intact and loaded. Raises Refusal."""
    if not is_intact(paths, unit) or systemd.show(unit).needs_reload:
        write(paths, unit)
        systemd.require("daemon-reload")


def remove(paths: Paths) -> None:
    """Delete all drop-ins of this cluster. Does not reload systemd."""
    for file in list_drop_ins(paths):
        drop_ins.remove(file)


def disable_blocked(paths: Paths) -> None:
    """Disable the units that our drop-ins block. Raises Refusal.

    The drop-ins block them only while our unit file exists. At a boot without that file, an enabled
    unit could bootstrap a cluster.
    """
    for file in list_drop_ins(paths):
        if file != drop_in(paths, paths.unit):
            systemd.disable(file.parent.stem)


def uninstall(paths: Paths) -> None:
    """Delete the drop-ins, if there are any, and reload systemd. Raises Refusal."""
    if list_drop_ins(paths):
        remove(paths)
        systemd.require("daemon-reload")
