"""The format of the files on a machine. No command runs on a machine with an unknown format."""

from __future__ import annotations

import re
from pathlib import Path

from etcd_component.agent.runtime.options import (
    DataOptions,
    FactsOptions,
    Options,
    PreflightOptions,
)
from etcd_component.agent.system import mounts
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine import monitor_paths as monitor
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.owner_file import OWNER_FILE
from etcd_component.shared.values.parsing import first_group

CURRENT = "0.3"
"""The format that this release writes. A format is named after the first release that wrote it."""
_SHELL, _UNMARKED = "0.1", "0.2"
"""The formats of releases 0.1 (a shell script) and 0.2, which wrote no `format=` line."""
_KNOWN = (_UNMARKED, CURRENT)


def require_known_on_node(options: Options) -> None:
    """Raise Refusal if the files of any cluster on this machine have an unknown format.

    All clusters count, because they share one installed agent.
    """
    converts = _may_convert(options)
    for directory in sorted(paths.CONFIGURATIONS.glob("*")):
        if not is_of_first_release(directory):
            _require_known(directory, _read_format(directory / "claim"))
        elif not converts:
            _require_known(directory, _SHELL)
    if data := data_to_check(options):
        require_known_data(data)


def data_to_check(options: Options) -> Path | None:
    """Return the data directory in a command line, if its format must be checked here.

    Return None for `facts`, which checks the directory itself, within a time limit.
    """
    if not isinstance(options, DataOptions) or isinstance(options, FactsOptions):
        return None
    return Path(options.data) if options.data else None


def require_known_data(data: Path) -> None:
    """Raise Refusal if a data directory has an unknown format."""
    # Skip the check if the disk is not mounted, because reading below an automount without its disk
    # would block.
    if not mounts.find_missing(data, seconds=mounts.BRIEF):
        _require_known(data, _read_format(data / OWNER_FILE))


def require_known_on_monitor(options: Options) -> None:
    """Raise Refusal if the monitor's files have an unknown format."""
    # A monitor of release 0.1 has the same file names as today, so recognise that release by its
    # program, which is a shell script.
    is_shell = files.read_bytes(monitor.PROGRAM).startswith(b"#!/bin/sh\n")
    is_old = is_shell and monitor.OWNER.exists() and not monitor.FORMAT.exists()
    if not is_old:
        _require_known(monitor.CONFIGURATION, _read_format(monitor.FORMAT))
    elif options.owner != monitor.read_value(monitor.OWNER):
        _require_known(monitor.CONFIGURATION, _SHELL)


def is_of_first_release(directory: Path) -> bool:
    """Return whether an instance's directory has files of release 0.1, which `claim` converts."""
    # Ignore the claim file here: release 0.2 also wrote one on machines that kept the files of 0.1.
    return bool(first_release_owner(directory)) or files.has_content(directory / "seat.yaml")


def first_release_owner(directory: Path) -> str:
    """Return the stack that owns an instance of release 0.1; empty for any other instance."""
    return first_group(r"\A([0-9a-f]{16})\n\Z", files.read_text(directory / "owner"))


def _may_convert(options: Options) -> bool:
    """Return whether the command may run on files of release 0.1, in order to convert them.

    Only `preflight` and `claim` may, and only for the stack that owns the instance.
    """
    if not (isinstance(options, PreflightOptions) and options.owner):
        return False
    own = paths.Paths(options.cluster)
    claimed = first_group(r"^owner=(.*)$", files.read_text(own.claim))
    return options.owner == (first_release_owner(own.etc) or claimed)


def _read_format(file: Path) -> str:
    """Return the format in a file's line `format=`, which all later formats must keep."""
    text = files.read_text(file) if files.has_content(file) else ""
    match = re.search(r"^format=(.{0,20})", text, re.MULTILINE)
    return match[1] if match else _UNMARKED


def _require_known(directory: Path, found: str) -> None:
    if found in _KNOWN:
        return
    if found == _SHELL:
        refuse(
            f"{directory} has format {found}; no changes were made. In the stack that created it,"
            " run `etcd-cluster migrate` and then `pulumi up`, which converts this machine: see"
            " `etcd-cluster help changelog/migrate-a-stack-of-01`"
        )
    refuse(
        f"{directory} has format {found}, and this release reads only {' and '.join(_KNOWN)}; no"
        " changes were made. Manage this machine with the release that wrote it, or use another"
        " machine: see `etcd-cluster help upgrading/formats`"
    )
