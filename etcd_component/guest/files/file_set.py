"""Atomic replacement of all files of a client, such as its certificate, key and CAs.

A set is a directory with one version of all these files. Each file NAME is a link to
`.current/NAME`, and `.current` is a link to the active set, so replacing that one link switches all
files.
"""

from __future__ import annotations

import contextlib
import os
import re
import shutil
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from etcd_component.guest.files import safe_files
from etcd_component.guest.files.safe_files import File

CURRENT = ".current"
MARKER = ".client"
"""The file in a set that names the client which owns the set."""
_SET = ".etcd-set-"


def is_linked(path: Path) -> bool:
    """Return whether a path is the link to a file of the set."""
    return path.is_symlink() and path.readlink() == Path(CURRENT, path.name)


def install(directory: Path, files: Mapping[str, File], test: Callable[[Path], None]) -> None:
    """Write `files` as a new set, and activate it. Raises OSError, Refusal.

    `test` is first called with the directory of the new set, and may raise to prevent the switch.
    After a failure or a kill, either all files have their old content or all have their new
    content. Other files in the directory are kept. The old set is kept until `remove_unused`.
    """
    with safe_files.opened(directory, create=True) as inside:
        linked = {path.name for path in inside.iterdir() if is_linked(path)}
        found = {name: safe_files.read(directory / name) for name in sorted({*linked, *files})}
        former = {name: file for name, file in found.items() if file}
        with _staged(inside, {**former, **files}) as new:
            test(directory / new)
            # Recreate the links that root does not own, as after a `chown -R`. `safe_files` would
            # refuse to follow them to files of another owner.
            own = {name for name in linked if (inside / name).lstat().st_uid == os.getuid()}
            if unlinked := sorted(files.keys() - own):
                # First turn each plain file into a link to a copy of its current content. Readers
                # notice no change, and the last step can then switch all files at once.
                with _staged(inside, former) as copy:
                    _activate(inside, copy)
                for name in unlinked:
                    safe_files.replace(inside / name, Path(CURRENT, name))
            _activate(inside, new)


@contextlib.contextmanager
def _staged(inside: Path, files: Mapping[str, File]) -> Iterator[str]:
    """Yield the name of a new set, which is deleted unless the block activates it."""
    path = inside / (_SET + os.urandom(6).hex())
    path.mkdir(safe_files.PUBLIC_DIRECTORY)
    try:
        _write(path, files)
        yield path.name
    finally:
        if _is_unused(path):
            shutil.rmtree(path, ignore_errors=True)


def _write(path: Path, files: Mapping[str, File]) -> None:
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        for name, file in files.items():
            safe_files.create(Path(f"/proc/self/fd/{descriptor}", name), file)
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _activate(inside: Path, name: str) -> None:
    current = inside / CURRENT
    if current.is_dir() and not current.is_symlink():
        # `.current` is a real directory if the files were copied with `scp -r`. Move it aside,
        # because a link cannot replace a directory.
        current.rename(inside / f"{name}-copied")
    safe_files.replace(current, Path(name))


def _is_unused(path: Path) -> bool:
    is_own = re.fullmatch(rf"{_SET}[0-9a-f]{{12}}(-copied)?", path.name)
    return bool(is_own) and not safe_files.is_same(path, path.parent / CURRENT)


def list_unused(directory: Path) -> list[Path]:
    """Return the sets that were replaced, or that a killed run has left behind."""
    return [*filter(_is_unused, directory.glob(f"{_SET}*"))]


def remove_unused(directory: Path) -> None:
    """Delete the unused sets as far as possible. Raises OSError, Refusal."""
    with safe_files.opened(directory) as inside:
        for path in sorted(inside.glob(f"{_SET}*")):
            if _is_unused(path):
                shutil.rmtree(path, ignore_errors=True)
