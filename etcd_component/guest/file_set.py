"""The files of a client, which change all at once.

Each name is a link to `.current/NAME`, and `.current` is a link to the directory of one whole set.
"""

from __future__ import annotations

import contextlib
import os
import re
import shutil
from collections.abc import Callable, Mapping
from pathlib import Path

from etcd_component.guest import safe_files
from etcd_component.guest.safe_files import File

CURRENT = ".current"
MARKER = ".client"
"""The file of a set that says whose it is."""
_SET = ".etcd-set-"


def is_linked(path: Path) -> bool:
    """Return whether a path is the link to a file of the set."""
    return path.is_symlink() and path.readlink() == Path(CURRENT, path.name)


def install(directory: Path, files: Mapping[str, File], test: Callable[[Path], None]) -> None:
    """Replace the set, unless `test` raises for the new one. Raises OSError, Refusal.

    After a failure or a kill, all names have their former content or all have the new one. Other
    files of the directory stay.
    """
    with safe_files.opened(directory, create=True) as inside:
        try:
            linked = {path.name for path in inside.iterdir() if is_linked(path)}
            found = {name: safe_files.read(directory / name) for name in {*linked, *files}}
            former = {name: file for name, file in found.items() if file}
            new = _write(inside, {**former, **files})
            test(directory / new)
            # After a `chown -R`, root would not follow the links to the files of a new owner.
            own = {name for name in linked if (inside / name).lstat().st_uid == os.getuid()}
            if unlinked := sorted(files.keys() - own):
                # A plain file becomes a link to its own content first, which no reader notices.
                _activate(inside, _write(inside, former))
                for name in unlinked:
                    safe_files.replace(inside / name, Path(CURRENT, name))
            _activate(inside, new)
        finally:
            _remove_unused(inside)


def _write(inside: Path, files: Mapping[str, File]) -> str:
    name = _SET + os.urandom(6).hex()
    (inside / name).mkdir(safe_files.PUBLIC_DIRECTORY)
    descriptor = os.open(inside / name, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        for file_name, file in files.items():
            safe_files.create(Path(f"/proc/self/fd/{descriptor}", file_name), file)
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
    return name


def _activate(inside: Path, name: str) -> None:
    current = inside / CURRENT
    if current.is_dir() and not current.is_symlink():
        # `scp -r` from another server turns every link into a copy.
        current.rename(inside / f"{name}-copied")
    safe_files.replace(current, Path(name))


def _remove_unused(inside: Path) -> None:
    for path in inside.glob(f"{_SET}*"):
        is_own = re.fullmatch(rf"{_SET}[0-9a-f]{{12}}(-copied)?", path.name)
        if is_own and not safe_files.is_same(path, inside / CURRENT):
            with contextlib.suppress(OSError):
                shutil.rmtree(path)
