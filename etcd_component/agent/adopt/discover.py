"""Finds the etcds that run on this machine, from their processes and never from fixed paths."""

from __future__ import annotations

import contextlib
import json
import os
import sys
from dataclasses import asdict, replace
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.adopt import api, config_file, installed, ports, processes
from etcd_component.agent.system import dependents, mounts, privileges, process
from etcd_component.shared.adoption import settings
from etcd_component.shared.adoption.found import KEY, OTHER, OURS, PIGSTY, Found, InspectionRequest
from etcd_component.shared.io.output import print_json, refuse
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS, Paths, clusters
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run

_PIGSTY_FILES = ("/etc/etcd/ca.crt", "/etc/etcd/server.crt", "/etc/etcd/server.key")
_IN_DATA = {"", "member", "lost+found"}
"""The expected names in a data directory, up to the first dot.

The empty name matches hidden files, and `member` also matches copies of the data.
"""


def run(run: Run) -> None:
    """Print the running etcds, the installed clusters and the final snapshots as JSON.

    Standard input may have an `InspectionRequest`.
    """
    text = "" if sys.stdin.isatty() else run.stdin
    try:
        request = InspectionRequest(**json.loads(text or "{}"))
    except (ValueError, TypeError):
        refuse('standard input is not a request such as {"root_password": "..."}')
    running = [asdict(found) for found in members(request)]
    print_json({KEY: running, "clusters": clusters(), "final_snapshots": _final_snapshots()})


def _final_snapshots() -> list[str]:
    """Return the file names of the snapshots that a destroy left when it erased a member."""
    if mounts.find_missing(FINAL_SNAPSHOTS, seconds=mounts.BRIEF):
        return []
    return sorted(file.name for file in FINAL_SNAPSHOTS.glob("*.db"))


def members(request: InspectionRequest | None = None) -> list[Found]:
    """Return every running etcd, ordered by process ID. `request` has the logins to try."""
    return [
        _with_version(api.query(found, request or InspectionRequest()))
        if found.unit and not found.unreadable
        else found
        for found in read_configurations()
    ]


def read_configurations() -> list[Found]:
    """Return every running etcd with its configuration, without querying its API."""
    running = [_with_configuration(each) for each in processes.list_running()]
    return [found for found in running if not processes.has_ended(found.pid)]


def _with_configuration(found: Found) -> Found:
    directory, open_data = processes.directory(found.pid), processes.find_open_data_dir(found.pid)
    values, file, unreadable = _settings(found, directory)
    name = values.get("name", "default")
    data = os.path.normpath(Path(directory, values.get("data-dir", f"{name}.etcd")))
    client, peer = ports.read(values, directory) if found.unit else ports.urls(values)
    if not unreadable and open_data not in {"", os.path.realpath(data)}:
        unreadable = f"it has the data in {open_data} open, but is configured for {data}"
    ours = installed.read(file) if found.unit else None
    is_pigsty = (client.ca, client.cert, client.key) == _PIGSTY_FILES
    return replace(
        found,
        origin=OURS if ours else PIGSTY if is_pigsty else OTHER,
        config_file=file,
        settings=values,
        unreadable=unreadable,
        name=name,
        data_dir=data,
        beside_data=_list_foreign_entries(Path(data)) if found.unit and not ours else (),
        client=client,
        peer=peer,
        installed=ours,
        dependents=dependents.find(found.unit) if found.unit else (),
    )


def _list_foreign_entries(data: Path) -> tuple[str, ...]:
    """Return the names of unexpected entries in a data directory.

    Hidden files do not count, because the directory is often the home of etcd's user.
    """
    try:
        names = sorted(path.name for path in data.iterdir())
    except OSError:
        return ()
    return tuple(name for name in names if name.partition(".")[0] not in _IN_DATA)


def _settings(found: Found, directory: str) -> tuple[dict[str, str], str, str]:
    """Return a process's settings, their file if any, and why that file cannot be read."""
    values = settings.from_process(processes.arguments(found.pid), processes.environment(found.pid))
    if "config-file" not in values:
        return values, "", ""
    file = _original_of_copy(found) or Path(directory, values["config-file"])
    # Read the file only for a service. Any user can start a process that names any file, and root
    # would then read that file.
    if not found.unit:
        return {}, str(file), f"{file} was not read"
    try:
        return config_file.read(file), str(file), ""
    except OSError as error:
        return {}, str(file), f"{file} cannot be read ({error.strerror})"
    except ValueError as error:
        return {}, str(file), f"{file}: {error}"


def _original_of_copy(found: Found) -> Path | None:
    """Return the real configuration file if etcd-node runs this member with a modified copy.

    That happens after the member's address has changed (the copy is then an unnamed file), and
    while root's password is reset. Return None for any other process.
    """
    arguments = processes.arguments(found.pid)
    has_moved = any(word.startswith("--config-file=/proc/self/fd/") for word in arguments)
    for paths in map(Paths, clusters()):
        if found.unit == paths.reset_unit or (has_moved and found.unit == paths.unit):
            return paths.configuration
    return None


def _with_version(found: Found) -> Found:
    """Add the version from `etcd --version` if the API has not reported it.

    The program does not run as root, because etcd's user may own the file.
    """

    def printed() -> str:
        return process.run(found.program, "--version", seconds=10, cwd="/").out

    if not found.version:
        with contextlib.suppress(OSError):
            text = privileges.run_as(privileges.user(found.user), printed)
            return replace(found, version=first_group(r"etcd Version: (\S+)", text))
    return found
