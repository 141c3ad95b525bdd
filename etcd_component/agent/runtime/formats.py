"""The format of the files on a machine. No command runs where it is an unknown one."""

from __future__ import annotations

import re
from pathlib import Path

from etcd_component.agent.runtime.options import DataOptions, Options
from etcd_component.agent.system import files, paths
from etcd_component.agent.system import monitor_paths as monitor
from etcd_component.agent.system.output import refuse

CURRENT = "0.3"
"""A format has the name of the first release that wrote it."""
_SHELL, _UNMARKED = "0.1", "0.2"
"""Neither release recorded its format."""
_KNOWN = (_UNMARKED, CURRENT)
DATA_OWNER = ".etcd-node"
"""The file in a data directory that has its owner and its format."""


def require_known_on_node(options: Options) -> None:
    """Raises Refusal for unknown files of any cluster: all share one installed program."""
    for directory in sorted(paths.CONFIGURATIONS.glob("*")):
        _require_known(directory, _of_instance(directory))
    if isinstance(options, DataOptions) and options.data:
        _require_known(Path(options.data), _recorded(Path(options.data, DATA_OWNER)))


def require_known_on_monitor(_options: Options) -> None:
    """Raises Refusal for unknown files of a monitor."""
    # The files of 0.1 have the names of today's; only its program differs.
    is_shell = files.read_bytes(monitor.PROGRAM).startswith(b"#!/bin/sh\n")
    is_old = is_shell and monitor.OWNER.exists() and not monitor.FORMAT.exists()
    _require_known(monitor.CONFIGURATION, _SHELL if is_old else _recorded(monitor.FORMAT))


def _of_instance(directory: Path) -> str:
    # A claim does not rule out 0.1, because release 0.2 claimed such machines.
    has_owner = re.fullmatch(r"[0-9a-f]{16}\n", files.read_text(directory / "owner"))
    if has_owner or files.has_content(directory / "seat.yaml"):
        return _SHELL
    return _recorded(directory / "claim")


def _recorded(file: Path) -> str:
    """The value of the line `format=`, which all later formats must keep."""
    text = files.read_text(file) if files.has_content(file) else ""
    match = re.search(r"^format=(.{0,20})", text, re.MULTILINE)
    return match[1] if match else _UNMARKED


def _require_known(directory: Path, found: str) -> None:
    if found in _KNOWN:
        return
    release = "release 0.1 (commit 14f4cd0)" if found == _SHELL else "the release that wrote it"
    refuse(
        f"{directory} has format {found}, and this release reads only {' and '.join(_KNOWN)}; no"
        f" changes were made. Manage this machine with {release}, or use another machine: see"
        " docs/upgrading.md"
    )
