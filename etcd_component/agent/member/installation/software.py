"""The installed versions of etcd, and the one that a member uses.

A symbolic link (`Paths.current`) selects the version for the member's next start, which is called
the linked version.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.system.process import run
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine.paths import VERSIONS
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from etcd_component.shared.machine.paths import Paths

PROGRAMS = ("etcd", "etcdctl", "etcdutl")
_PLACES = "/usr/bin /usr/sbin /bin /sbin /opt/bin /usr/local/bin /usr/local/sbin"
_ANSWER_SECONDS = 30


def reported_version(program: Path) -> str:
    """Return the version in `etcd --version`; empty if the program is missing or does not run."""
    if not is_program(program):
        return ""
    done = run(str(program), "--version", seconds=_ANSWER_SECONDS)
    return first_group(r"^etcd Version: (.*)$", done.out).strip()


def is_program(path: Path) -> bool:
    """Return whether the path is an executable file."""
    return path.is_file() and os.access(path, os.X_OK)


def system_program(name: str) -> str:
    """Return the path of a program in the system's directories; empty if there is none.

    etcd-node's wrapper of etcdctl is skipped.
    """
    for directory in _PLACES.split():
        path = Path(directory) / name
        if is_program(path) and not is_wrapper(path):
            return str(path)
    return ""


def is_wrapper(path: Path) -> bool:
    """Return whether the file is etcd-node's wrapper of etcdctl."""
    with path.open("rb") as stream:
        return b"Written by etcd-node" in stream.read(1024)


def linked_version(paths: Paths) -> str:
    """Return the version for the member's next start; empty if none is linked."""
    return Path(files.link_target(paths.current)).name


def is_linked(paths: Paths, version: str) -> bool:
    """Return whether the member's next start uses this version, as installed by etcd-node."""
    return files.link_target(paths.current) == f"../versions/{version}"


def has_program(paths: Paths) -> bool:
    """Return whether the linked etcd exists. A link that was changed by hand may be broken."""
    return (paths.current / "bin" / "etcd").exists()


def require_installed(version: str) -> None:
    """Raise Refusal if this version of etcd is not on this machine."""
    if not is_program(VERSIONS / version / "bin" / "etcd"):
        refuse(f"etcd {version} is not on this machine; run `pulumi up` to install it")


def link_version(paths: Paths, version: str) -> None:
    """Select the version for the member's next start. Call this only just before that start.

    An empty version keeps the current link. Raises Refusal if the version is not installed.
    """
    if not version:
        if not has_program(paths):
            refuse(f"{paths.current} does not link to an etcd; specify --version")
        return
    require_installed(version)
    files.make_directory(paths.current.parent)
    files.replace_link(paths.current, f"../versions/{version}")
