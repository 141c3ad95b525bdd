"""The probe of etcd's process: whether it is suspended, and how close to its limits it is."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.system import host, systemd
from etcd_component.shared.diagnosis.machine_readings import EtcdProcess
from etcd_component.shared.io import files
from etcd_component.shared.values.parsing import as_number, first_group

if TYPE_CHECKING:
    from etcd_component.agent.probes.target import ProbeTarget

GROUPS = Path("/sys/fs/cgroup")


def observe(target: ProbeTarget) -> EtcdProcess:
    """Return what systemd and the kernel report about etcd's process.

    Raises Refusal if systemd does not answer.
    """
    if not target.is_member:
        return EtcdProcess()
    unit = systemd.show_or_refuse(target.paths.unit)
    if not unit.main_pid:
        return EtcdProcess(target.paths.unit, unit.active)
    process = host.PROC / str(unit.main_pid)
    # A machine with both cgroup v1 and v2 mounts v2 in the subdirectory `unified`.
    root = GROUPS / "unified" if (GROUPS / "unified").is_dir() else GROUPS
    group = root / _field(process / "cgroup", "0::/")
    limits = (as_number(_field(group / name, "")) for name in ("memory.high", "memory.max"))
    return EtcdProcess(
        target.paths.unit,
        unit.active,
        is_suspended=_field(process / "status", "State:") == "T",
        is_frozen=_field(group / "cgroup.events", "frozen ") == "1",
        open_files=len(host.open_files(unit.main_pid)),
        file_limit=as_number(_field(process / "limits", "Max open files")),
        memory=sum(as_number(_field(group / "memory.stat", key)) for key in ("anon ", "kernel ")),
        memory_limit=min(filter(None, limits), default=0),
    )


def _field(file: Path, label: str) -> str:
    """Return the word after `label`, in the line of the file that begins with it."""
    return first_group(rf"^{label}[ \t]*(\S+)", files.read_text(file))
