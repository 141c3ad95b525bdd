"""Keeps the monitor from writing, deleting or starting while the disk of its data is missing."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.monitor.options import RemovalOptions
from etcd_component.agent.system import drop_ins, host, mounts, systemd
from etcd_component.shared.io import files
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.monitor_paths import DATA, STORE, read_value

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import Options

_DROP_IN = """\
# Written by etcd-monitor: systemd does not follow the links on the way to the data.
[Unit]
RequiresMountsFor={paths}
"""


def require(run: Run[Options]) -> None:
    """Raise Refusal if the disk is missing, except for a removal that keeps the data."""
    keeps_data = isinstance(run.options, RemovalOptions) and not run.options.remove_data
    data = getattr(run.options, "data", "") or read_value(DATA)
    if data and not keeps_data:
        mounts.require(Path(data))


def drop_in() -> Path:
    """Return the path of the drop-in that `require_at_start` writes."""
    return drop_ins.path(paths.UNITS, STORE, "10-etcd-monitor-disk")


def require_at_start(data: Path) -> None:
    """Make the unit require the disks that symbolic links on the data's path lead through.

    systemd does not follow such links itself. Nothing is restarted. Raises Refusal, OSError.
    """
    links = [path for path in map(Path, host.iter_visited_paths(data)) if path.is_symlink()]
    needed = [*(str(link.parent) for link in links), os.path.realpath(data)]
    text = _DROP_IN.format(paths=" ".join(f'"{path}"' for path in needed).replace("%", "%%"))
    is_written = files.read_text(drop_in()) == (text if links else "")
    if is_written and not systemd.show(STORE).needs_reload:
        return
    if links:
        drop_ins.write(drop_in(), text)
    else:
        drop_ins.remove(drop_in())
    systemd.require("daemon-reload")
