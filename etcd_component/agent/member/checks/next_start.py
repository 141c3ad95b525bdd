"""The check that a running member could start again, for the status and before each restart.

An obstacle is a fault that the running etcd tolerates but that would make its next start fail, such
as a deleted WAL file.
"""

from __future__ import annotations

import contextlib
import time
from typing import TYPE_CHECKING

from etcd_component.agent.member.checks import data_check, installation_check
from etcd_component.agent.member.installation import software
from etcd_component.agent.system import systemd
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine.paths import VERSIONS
from etcd_component.shared.members import next_start as rules

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.shared.members.next_start import StartObstacle

_PAUSES = (0, 0.2, 0.4)
"""Seconds before each check. A file may be missing briefly while etcd purges or replaces it."""


def find_obstacles(instance: Instance, version: str = "") -> list[StartObstacle]:
    """Return what would keep a running member from starting again with `version`.

    By default, check the version that the member's `current` link selects.
    """
    paths = instance.paths
    pid = _ready_pid(paths.unit)
    if not pid:
        return []
    program = (VERSIONS / version if version else paths.current) / "bin" / "etcd"
    return [
        *_persistent_obstacles(instance, paths.unit, pid, version),
        *installation_check.find_obstacles(instance, pid, program),
    ]


def find_obstacles_for_status(instance: Instance, state: NodeState) -> tuple[StartObstacle, ...]:
    """Return the obstacles that the command `status` reports.

    Return none while an adoption has not switched to our unit, because the unit may still be
    another tool's.
    """
    return () if state.awaits_switch else tuple(find_obstacles(instance))


def find_data_obstacles(
    instance: Instance, unit: str = "", version: str = ""
) -> list[StartObstacle]:
    """Return only the obstacles in the data. `unit` runs the member, if that is not our unit."""
    unit = unit or instance.paths.unit
    pid = _ready_pid(unit)
    return _persistent_obstacles(instance, unit, pid, version) if pid else []


def find_lost_database(unit: str, data: Path) -> Path | None:
    """Return the /proc link to a database that only the unit's process still has, or None."""
    pid = _ready_pid(unit)
    return data_check.find_lost_database(data.resolve(), pid) if pid else None


def _persistent_obstacles(
    instance: Instance, unit: str, pid: int, version: str
) -> list[StartObstacle]:
    """Return the obstacles in the data that every one of several checks finds."""
    version = version or software.linked_version(instance.paths)
    found: list[StartObstacle] | None = None
    for pause in _PAUSES:
        time.sleep(pause)
        # etcd may purge a file between the listing and the reading.
        with contextlib.suppress(FileNotFoundError):
            seen = data_check.find_obstacles(instance.data / "member", pid, version)
            found = [each for each in seen if found is None or each in found]
            if not found:
                break
    return found if found and _ready_pid(unit) == pid else []


def _ready_pid(unit: str) -> int:
    """Return the PID of the unit's process if it is ready, or else 0."""
    state = systemd.show(unit)
    return state.main_pid if state.is_active else 0


def advice(instance: Instance, obstacles: Sequence[StartObstacle]) -> str:
    """Return what to do first about these obstacles."""
    return rules.advice(instance.name, obstacles, has_backups=_has_backups(instance))


def require_none(instance: Instance, obstacles: Sequence[StartObstacle]) -> None:
    """Raise Refusal if there are obstacles."""
    if obstacles:
        refuse(rules.objection(instance.name, obstacles, has_backups=_has_backups(instance)))


def _has_backups(instance: Instance) -> bool:
    return files.has_content(instance.paths.backup_settings)
