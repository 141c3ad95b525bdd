"""Checks that etcd can reach its files, as its own user and within its unit's sandbox."""

from __future__ import annotations

import os
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, Command, Edit, EditKind, Manual, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.agent.member.installation import software
from etcd_component.agent.system import host, privileges, service_account
from etcd_component.shared.io import write_errors
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.machine.paths import PROGRAM, RUN, SOFTWARE, UNITS, VERSIONS

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.preflight.subject import Subject

_HIDDEN = {
    "/home": "ProtectHome=yes",
    "/root": "ProtectHome=yes",
    "/run/user": "ProtectHome=yes",
    "/tmp": "PrivateTmp=yes",  # noqa: S108 - nothing is written there
    "/var/tmp": "PrivateTmp=yes",  # noqa: S108
}
_PROGRAMS_MIB = 150
"""The space for an archive and its unpacked programs, in MiB."""


def hidden_data_directory(subject: Subject) -> Iterator[MachineFinding]:
    """Check that the unit's sandbox does not hide the data directory, or a link on its path."""
    if problem := _describe_hidden_path(subject.data):
        yield MachineFinding(
            problem,
            Remedy(
                "set {data} to a directory outside {hidden}; no symbolic link may lead there"
                " either",
                data=Edit("etcd_data", EditKind.SET, subject.options.name),
                hidden=", ".join(_HIDDEN),
            ),
        )


def hidden_program(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Check that the unit's sandbox does not hide a preinstalled etcd.

    That program may be a link into a home directory.
    """
    etcd = software.system_program("etcd") if subject.options.method == "preinstalled" else ""
    if etcd and (problem := _describe_hidden_path(Path(etcd))):
        fix = Remedy(
            "replace the link by a copy: {copy}",
            copy=Command(
                f"rm {quote(etcd)} && install {quote(os.path.realpath(etcd))} {quote(etcd)}",
                subject.options.name,
            ),
        )
        if not Path(etcd).is_symlink():
            fix = by_hand(
                Action.OTHER, f"make {Path(etcd).parent} a real directory, with a copy of etcd"
            )
        yield (Message(problem, fix) if subject.has_joined else MachineFinding(problem, fix))


def _describe_hidden_path(target: Path) -> str:
    """Describe how the sandbox hides the path to a file; empty if it does not."""
    for hidden_path, setting in _HIDDEN.items():
        real = os.path.realpath(hidden_path)
        for path in host.visited_paths(target):
            if host.is_below(path, hidden_path) or host.is_below(path, real):
                return (
                    f"{target} leads through {path}, which is hidden from etcd: its unit sets"
                    f" {setting}"
                )
    return ""


def path_permissions(subject: Subject) -> Iterator[MachineFinding]:
    """Check that the user etcd can enter all directories on the paths that it needs."""
    ways = {target: host.visited_paths(target) for target in (subject.paths.etc, VERSIONS)}
    if not any(hidden_data_directory(subject)):
        # Check only the path to the data directory: the installation gives the directory itself to
        # the user etcd.
        ways[subject.data] = [
            path for path in host.visited_paths(subject.data) if Path(path) != subject.real
        ]
    if subject.options.method == "preinstalled" and not any(hidden_program(subject)):
        program = Path(software.system_program("etcd") or "/usr/bin/etcd")
        ways[program] = host.visited_paths(program)

    def closed() -> str:
        """Return one line for each target: its first inaccessible path, or nothing."""
        return "\n".join(
            next((path for path in way if _is_closed(path, str(target))), "")
            for target, way in ways.items()
        )

    blocked = dict(zip(ways, privileges.run_as(privileges.user("etcd"), closed).split("\n")))
    for target, path in blocked.items():
        if path:
            verb = "run" if path == str(target) else "enter"
            other = (
                Text(", or set {etcd_data} to another directory") if target == subject.data else ""
            )
            yield MachineFinding(
                f"the user etcd cannot {verb} {path} ({_describe_permissions(Path(path))}),"
                " which is on the path"
                f" to {target}",
                Remedy(
                    "run {chmod}{other}",
                    chmod=Command(
                        f"chmod {_class_of_etcd(Path(path))}+x {quote(path)}", subject.options.name
                    ),
                    other=other,
                ),
            )


def _is_closed(path: str, target: str) -> bool:
    """Return whether this process cannot enter a directory, or cannot run the target."""
    try:
        is_needed = Path(path).is_dir() or (path == target and Path(path).is_file())
    except PermissionError:
        return False  # It is a link through a closed directory, which comes later on the path.
    return is_needed and not os.access(path, os.X_OK)


def _class_of_etcd(path: Path) -> str:
    """Return the permission class that applies to the user etcd: `u`, `g` or `o`.

    The bits for others do not apply to a file's owner or its group.
    """
    status, etcd = path.stat(), privileges.user("etcd")
    return "u" if status.st_uid == etcd.uid else "g" if status.st_gid == etcd.gid else "o"


def _describe_permissions(path: Path) -> str:
    status = path.stat()
    return f"mode {status.st_mode & 0o7777:o}, owner {service_account.name_of(status.st_uid)}"


def system_directories(subject: Subject) -> Iterator[MachineFinding]:
    """Check that the system directories of the installation can be created and written."""
    desired = {
        PROGRAM.parent: "etcd-node must be installed",
        VERSIONS: "etcd's programs must be installed",
        subject.paths.etc: "etcd's configuration must be stored",
        UNITS: "etcd's unit must be installed",
        RUN: "etcd-node must store its state",
    }
    unwritable: dict[Path, str] = {}
    for path, what in desired.items():
        there = host.existing_parent(path)
        below = there / path.relative_to(there).parts[0] if path != there else there
        if os.path.lexists(below) and not below.is_dir():
            yield MachineFinding(
                f"{below} is not a directory, but {what} there",
                by_hand(Action.OTHER, "move it away"),
            )
        elif not os.access(there, os.W_OK):
            unwritable.setdefault(there, what)
    for path, what in unwritable.items():
        mount = host.mount_of(Path(os.path.realpath(path)))
        how = f": {mount.point} is mounted read-only" if mount and "ro" in mount.options else ""
        fix = by_hand(
            Action.DECIDE,
            "mount it read-write, unless `dmesg` shows errors of that disk: then repair it first"
            if how
            else f"if `lsattr -d {quote(str(path))}` shows `i`, run `chattr -i {quote(str(path))}`;"
            " else check its mount",
        )
        yield MachineFinding(f"{path} is not writable, but {what} there{how}", fix)


def program_directories(subject: Subject) -> Iterator[MachineFinding]:
    """Check that the programs' directories have enough space and are not mounted noexec."""
    directories = [PROGRAM.parent]
    if subject.options.method in {"archive", "upload"}:
        directories.append(SOFTWARE)
        there, version = host.existing_parent(VERSIONS), subject.options.version
        free = host.free_mib(there)
        is_there = subject.has_joined or (version and (VERSIONS / version).is_dir())
        if not (is_there or host.has_inodes(there)):
            yield MachineFinding(
                f"the disk of {there}, where etcd's programs are installed, is out of inodes",
                by_hand(
                    Action.FREE_DISK, write_errors.advise_on_inodes(there), subject.options.name
                ),
            )
        if free < _PROGRAMS_MIB and not is_there:
            yield MachineFinding(
                f"only {free} MiB are free in {there}, where etcd's programs are installed",
                by_hand(
                    Action.FREE_DISK, f"free at least {_PROGRAMS_MIB} MiB", subject.options.name
                ),
            )
    for directory in directories:
        mount = host.mount_of(Path(os.path.realpath(host.existing_parent(directory))))
        if mount and "noexec" in mount.options:
            yield MachineFinding(
                Coded(
                    "noexec-mount",
                    "{point} is mounted with noexec, so no program can run from {directory}",
                    point=mount.point,
                    directory=directory,
                ),
                Remedy(
                    "run {remount}, and {keep}",
                    remount=Command(
                        f"mount -o remount,exec {quote(str(mount.point))}", subject.options.name
                    ),
                    keep=Manual(
                        Action.OTHER,
                        "add `,exec` to the end of its options in /etc/fstab or in its mount unit",
                        subject.options.name,
                    ),
                ),
            )
