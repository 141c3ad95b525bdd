"""Removing etcd-node's files from directories that may contain other files."""

from __future__ import annotations

import re
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.member.software import PROGRAMS
from etcd_component.agent.runtime import markers
from etcd_component.shared.io import files
from etcd_component.shared.machine.paths import CONFIGURATIONS, SOFTWARE, VERSIONS

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.shared.machine.paths import Paths

_SHOWN = 5


def remove_configuration(paths: Paths) -> None:
    """Remove etcd-node's files from a cluster's directory in /etc, except the claim."""
    if not paths.etc.is_dir():
        return
    desired = {path.name for path in paths.member_files} | {paths.made_parent.name}
    desired.add(paths.staged_unit.name)
    known = "|".join(re.escape(name) for name in sorted(desired))
    # Temporary files of killed runs have a process ID in their name; release 0.2 put it last.
    ours = re.compile(
        rf"({known}|claim|as-put\.[a-z]+|pki)(\.[0-9]+)?|pki-[A-Za-z0-9_]+|\..+\.[0-9]+\.new"
    )
    for path in paths.etc.iterdir():
        if path != paths.claim and ours.fullmatch(path.name):
            files.remove_tree(path)


def remove_claim(paths: Paths) -> None:
    """Remove the claim. This comes last, so that an interrupted run can be repeated."""
    markers.forget_adoption(paths)
    files.remove(paths.claim)
    files.remove_if_empty(paths.etc, CONFIGURATIONS)


def remove_snapshots(paths: Paths) -> None:
    """Remove the snapshots that were taken before upgrades."""
    for path in paths.snapshots.glob("before-*"):
        files.remove_tree(path)
    files.remove_if_empty(paths.snapshots, paths.snapshots.parent)


def remove_programs() -> None:
    """Remove all installed and linked versions of etcd."""
    for path in VERSIONS.iterdir() if VERSIONS.is_dir() else ():
        if path.is_symlink() or path.name.startswith(".new-"):
            files.remove_tree(path)
        else:
            files.remove(*(path / "bin" / name for name in PROGRAMS))
            files.remove_if_empty(path / "bin", path)
    files.remove_if_empty(VERSIONS, SOFTWARE)


def kept_files(directories: Iterable[Path]) -> str:
    """A sentence about the files that remain in these directories; empty if there are none."""
    names = [str(path) for directory in directories for path in sorted(files.walk(directory))]
    if not names:
        return ""
    more = f" and {len(names) - _SHOWN} more" if len(names) > _SHOWN else ""
    return f" Other files were kept: {', '.join(names[:_SHOWN])}{more}."
