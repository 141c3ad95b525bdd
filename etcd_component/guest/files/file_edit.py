"""Editing of a program's own file, with a backup of the original and a timestamp of the edit."""

from __future__ import annotations

import hashlib
import os
import time
from pathlib import Path
from typing import NamedTuple

from etcd_component.guest.files import safe_files
from etcd_component.guest.files.safe_files import File
from etcd_component.guest.patroni import memory
from etcd_component.guest.system import mounts
from etcd_component.shared.io.output import Refusal

COPY = ".before-etcd"
"""The suffix of the backup copy that is made before the first edit of a file.

Patroni does not read files with this suffix.
"""


class FileEdit(NamedTuple):
    """A change of a program's own file."""

    path: Path
    before: File
    after: File


def write(edit: FileEdit, *, changes_settings: bool) -> None:
    """Carry out an edit. Raises Refusal, OSError."""
    with safe_files.opened(edit.path) as file:
        real = file.readlink()
        is_mounted = mounts.is_mounted(real)
        with safe_files.opened(real.parent) as inside:
            if not file.samefile(inside / real.name) or safe_files.read(real) != edit.before:
                raise concurrent_change_error(edit.path)
            copy = inside / f"{real.name}{COPY}"
            if edit.before.text != edit.after.text and not os.path.lexists(copy):
                original = edit.after._replace(text=edit.before.text)
                safe_files.replace(copy, original, modified=min(file.stat().st_mtime, time.time()))
            if changes_settings:
                # A program that started before this timestamp counts as outdated. Touch it before
                # the edit, because this process may be killed right after the edit.
                _timestamp_path(real).touch()
            if is_mounted:
                safe_files.overwrite(file, edit.after)
            else:
                safe_files.replace(inside / real.name, edit.after)
            if changes_settings:
                # Touch again, so that a program which started between the first touch and the edit
                # counts as outdated.
                _timestamp_path(real).touch()


def timestamp_files(path: Path) -> list[Path]:
    """Return the files whose modification times show when the settings in `path` were edited.

    They are the timestamp file and the backup copy. Release 0.7 wrote no timestamp file, but
    rewrote the backup copy at each edit.
    """
    return [_timestamp_path(path), Path(f"{os.path.realpath(path)}{COPY}")]


def _timestamp_path(path: Path) -> Path:
    name = hashlib.sha256(os.fsencode(os.path.realpath(path))).hexdigest()
    return memory.DIRECTORY / f"edited-{name}"


def concurrent_change_error(path: Path) -> Refusal:
    """Return the refusal for a file that another program is writing."""
    return Refusal(f"{path} has changed during the visit. Fix: update again")
