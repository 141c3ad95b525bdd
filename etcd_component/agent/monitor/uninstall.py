"""Command `uninstall`: remove what etcd-monitor installed."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.installation.own_files import describe_kept_files
from etcd_component.agent.monitor import data_disk, own_files
from etcd_component.agent.system import drop_ins, locking, mounts, process, service_account, systemd
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, say, warn
from etcd_component.shared.machine.monitor_paths import (
    ALERTS,
    CONFIGURATION,
    DATA,
    FORMAT,
    INSTALLED,
    INSTALLING,
    MADE_PARENT,
    MARK,
    OWNER,
    PROGRAM,
    REAL_DATA,
    RUN,
    STORE,
    USER,
    read_value,
)
from etcd_component.shared.machine.paths import UNITS

if TYPE_CHECKING:
    from etcd_component.agent.monitor.options import RemovalOptions
    from etcd_component.agent.runtime.frame import Run

_OWN = (MARK, "cache", "data", "flock.lock", "indexdb", "metadata", "snapshots", "tmp")
"""What etcd-monitor and VictoriaMetrics put into the data directory."""


def run(run: Run[RemovalOptions]) -> None:
    """Uninstall the monitor. It can be run again after an interruption."""
    _remove_units()
    doing("removing files")
    kept = _remove_data(remove=run.options.remove_data)
    # Keep the monitor's system user if data remains, since that user owns the data. Also keep the
    # user if the files `INSTALLED` and `REAL_DATA` are both gone: an earlier run may have deleted
    # them and kept the data, which this run then cannot find.
    is_unused = not kept and (INSTALLED.exists() or REAL_DATA.exists())
    if is_unused and service_account.exists(USER) and not process.run("userdel", USER).ok:
        warn(f"the user {USER} cannot be removed")
    _remove_configuration()
    files.remove(PROGRAM, *RUN.glob("*.started"))
    locking.forget(RUN, "software", "monitor")
    say(f"the monitor was removed from this machine.{kept}{describe_kept_files([CONFIGURATION])}")


def _remove_units() -> None:
    for unit in (ALERTS, STORE):
        if files.is_ours(UNITS / unit):
            doing(f"stopping {unit}")
            systemd.require("disable", "-q", "--now", unit)
            files.remove(UNITS / unit)
    drop_ins.remove(data_disk.drop_in())
    systemd.require("daemon-reload")
    systemd.systemctl("reset-failed", ALERTS, STORE)


def _remove_data(*, remove: bool) -> str:
    """Remove the data if requested. Returns a sentence about data that remains, or nothing."""
    data, real = read_value(DATA), Path(read_value(REAL_DATA) or "/nonexistent")
    if data and (missing := mounts.find_missing(Path(data))):
        return f" Its data remains in {data}: {missing.point} is not mounted."
    if not real.is_dir():
        return ""
    if not remove:
        return f" Its data remains in {data}."
    if reason := data_directory.objection_to_removal(Path(data), real):
        return f" {reason}"
    others = {path.name for path in real.iterdir()} - {*_OWN, data_directory.LOST_AND_FOUND}
    kept = data_directory.remove(real, MADE_PARENT, sorted(others))
    return f" {kept}" if kept else ""


def _remove_configuration() -> None:
    """Remove the configuration. The owner file goes last, so an interrupted run can be repeated."""
    own_files.remove(own_files.names())
    for folders in own_files.FOLDERS.values():
        files.remove_if_empty(*(CONFIGURATION / folder for folder in folders))
    files.discard_temporary(CONFIGURATION, ".apt-")
    files.remove(INSTALLED, INSTALLING, REAL_DATA, DATA, MADE_PARENT, FORMAT, OWNER)
    files.remove_if_empty(CONFIGURATION)
