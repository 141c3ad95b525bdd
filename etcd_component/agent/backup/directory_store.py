"""Backups in a directory of this machine, such as a mounted file system."""

from __future__ import annotations

import contextlib
import errno
import os
import shutil
import time
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.system import mounts
from etcd_component.shared.backups.stores import (
    ABANDONED,
    AlreadyThere,
    StoreError,
    blame_local_file,
    open_download,
)
from etcd_component.shared.io import files

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

_PART = ".part"
_PIECE = 1024 * 1024
_NO_HARD_LINKS = {errno.EPERM, errno.EOPNOTSUPP, errno.ENOSYS, errno.EMLINK}
"""The errors with which exFAT, SMB and mounted buckets refuse a hard link."""


@dataclass(frozen=True)
class DirectoryStore:
    """A store in a directory that only root can enter."""

    directory: Path

    @property
    def where(self) -> str:
        """The store's description in messages."""
        return f"directory {self.directory}"

    def files(self) -> dict[str, int]:
        """Return the sizes of all complete files by name; none if the directory is missing."""
        self._require_disk()
        sizes = {}
        with (
            self._reporting("cannot be read"),
            contextlib.suppress(FileNotFoundError),
        ):
            for entry in os.scandir(self.directory):
                # A scheduled backup may prune a file during the listing, so skip a file that is
                # gone.
                with contextlib.suppress(FileNotFoundError):
                    if entry.is_file(follow_symlinks=False) and not entry.name.endswith(_PART):
                        sizes[entry.name] = entry.stat(follow_symlinks=False).st_size
        return sizes

    def put(self, name: str, source: Path) -> None:
        """Store a file. A temporary name keeps an interrupted copy from counting as a backup."""
        self._require_disk()
        part = self.directory / f"{name}{_PART}"
        with self._reporting("does not take the backup"):
            files.make_directory(self.directory, files.PRIVATE)
            files.remove(part)
            try:
                _copy(source, part)
                _rename_unless_taken(part, self.directory / name)
            finally:
                files.remove(part)
            files.synchronize(self.directory)

    def get(self, name: str, target: Path) -> None:
        """Copy a file to `target`, where the caller may change it."""
        self._require_disk()
        with self._reporting("cannot be read"):
            try:
                origin = (self.directory / name).open("rb")
            except FileNotFoundError:
                raise StoreError(f"there is no {self.directory / name}") from None
            with origin, open_download(target) as stream:
                writer = files.SteadyWriter(stream)
                while piece := origin.read(_PIECE):
                    with blame_local_file(target):
                        writer.write(piece)
                with blame_local_file(target):
                    writer.flush()

    def remove(self, name: str) -> None:
        """Delete a file."""
        self._require_disk()
        with self._reporting("does not let a backup be deleted"):
            files.remove(self.directory / name)

    def clean_up(self, is_own: Callable[[str], bool]) -> None:
        """Remove the temporary files of copies that were killed."""
        self._require_disk()
        with self._reporting("does not let a file be deleted"):
            for part in self.directory.glob(f"*{_PART}"):
                with contextlib.suppress(FileNotFoundError):
                    if is_own(part.stem) and time.time() - part.stat().st_mtime > ABANDONED:
                        part.unlink()

    @contextlib.contextmanager
    def _reporting(self, problem: str) -> Iterator[None]:
        """Turn an OSError into a StoreError that says which problem the directory has."""
        try:
            yield
        except OSError as error:
            raise StoreError(f"{self.directory} {problem}: {error.strerror or error}") from error

    def _require_disk(self) -> None:
        """Raise StoreError if the directory's disk is not mounted.

        Reading needs the disk too: if the directory seemed empty, an older backup would count as
        the latest.
        """
        if missing := mounts.find_missing(self.directory):
            raise StoreError(str(missing))


def _rename_unless_taken(part: Path, target: Path) -> None:
    """Give `part` the name `target`, unless that exists. Raises AlreadyThere, OSError."""
    try:
        # Use a hard link, which unlike a rename never replaces an existing file.
        os.link(part, target)
    except OSError as error:
        if error.errno == errno.EEXIST or os.path.lexists(target):
            raise AlreadyThere(f"{target} exists already") from None
        if error.errno not in _NO_HARD_LINKS:
            raise
        part.rename(target)


def _copy(source: Path, target: Path) -> None:
    with source.open("rb") as origin, files.writing_large(target) as writer:
        shutil.copyfileobj(origin, writer, _PIECE)
