"""Distinguishing etcd-node's files from others in the same directory, and removing them."""

from __future__ import annotations

import contextlib
import os
import pwd
import re
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.member.installation import drift
from etcd_component.agent.member.installation.software import PROGRAMS
from etcd_component.agent.runtime import markers
from etcd_component.shared.io import files
from etcd_component.shared.machine.paths import CONFIGURATIONS, SOFTWARE, VERSIONS

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.shared.machine.paths import Paths

_SHOWN = 5
_VERSION = r"\d+\.\d+\.\d+"


def new_pki_directory(paths: Paths) -> Path:
    """Create a private directory for certificates, with a name that no person would choose."""
    directory = paths.etc / f"pki-{os.urandom(8).hex()}"
    files.make_directory(directory, files.PRIVATE)
    return directory


def pki_directories(paths: Paths) -> list[Path]:
    """Return the directory of the current certificates, and any that killed runs left behind."""
    found, linked = files.list_matching(paths.etc, "pki-[0-9a-f]{16}"), files.link_target(paths.pki)
    # Up to release 0.5, our names were short and could look like a user's own `pki-backup`. So such
    # a directory counts as ours only if the `pki` link leads to it.
    return [*found, paths.etc / linked] if re.fullmatch(r"pki-(\w{6}|\w{8})", linked) else found


def snapshots(paths: Paths, suffix: str = "") -> list[Path]:
    """Return the snapshots taken before upgrades and adoptions; with `.part`, incomplete ones."""
    name = rf"before-(adoption|{_VERSION}-from-{_VERSION})\.db"
    return files.list_matching(paths.snapshots, name + re.escape(suffix))


def remove_configuration(paths: Paths) -> None:
    """Remove etcd-node's files from a cluster's directory in /etc, except the claim."""
    for path in (*pki_directories(paths), paths.pki):
        files.remove_tree(path)
    files.remove(
        *paths.member_files, *drift.list_checksum_files(paths), paths.made_parent, paths.staged_unit
    )
    files.remove(paths.own_data, paths.former_targets)


def remove_uploads(name: str, address: str) -> None:
    """Delete an instance's uploaded archives and snapshots that were never used."""
    label = re.escape(f"{name}-{address}")
    # Match a rejoin counter of at most three digits. A longer number is more likely the date in the
    # name of a user's own copy, which must not be deleted.
    counters = r"(-\d{1,3})?(-repair-\d+)?(-restore-\d+)?"
    # Root may have no access to a home directory on NFS. Ignore such errors, so that the member's
    # removal continues.
    with contextlib.suppress(OSError, KeyError, ValueError):
        home = Path(pwd.getpwuid(int(os.environ.get("SUDO_UID") or 0)).pw_dir)
        files.remove(*files.list_matching(home, rf"etcd-{_VERSION}-{label}{counters}\.tar\.gz"))
        files.remove(*files.list_matching(home / ".etcd-node", rf"{label}-restore-\d+\.db"))


def remove_claim(paths: Paths) -> None:
    """Remove the claim, the file that names the node's stack, and its empty directories.

    Call this last, so that an interrupted removal can be repeated.
    """
    markers.forget_adoption(paths)
    files.remove(paths.claim)
    files.remove_if_empty(paths.etc, CONFIGURATIONS)


def remove_snapshots(paths: Paths) -> None:
    """Remove the snapshots that were taken before upgrades."""
    files.remove(*snapshots(paths), *snapshots(paths, ".part"))
    files.remove_if_empty(paths.snapshots, paths.snapshots.parent)


def remove_programs() -> None:
    """Remove all installed and linked versions of etcd."""
    files.discard_temporary(VERSIONS, ".new-")
    for path in files.list_matching(VERSIONS, f"{_VERSION}|package|preinstalled"):
        if path.is_symlink():
            files.remove(path)
        else:
            files.remove(*(path / "bin" / name for name in PROGRAMS))
            files.remove_if_empty(path / "bin", path)
    files.remove_if_empty(VERSIONS, SOFTWARE)


def describe_kept_files(directories: Iterable[Path]) -> str:
    """Return a sentence about the files that remain in these directories; empty without any."""
    names = [str(path) for directory in directories for path in sorted(files.walk(directory))]
    if not names:
        return ""
    more = f" and {len(names) - _SHOWN} more" if len(names) > _SHOWN else ""
    return f" Other files were kept: {', '.join(names[:_SHOWN])}{more}."
