"""Where backups are kept. Every store has the same few operations."""

from __future__ import annotations

import contextlib
import importlib
import os
from typing import TYPE_CHECKING, Any, BinaryIO, Protocol

from etcd_component.shared.io import local_faults

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping
    from pathlib import Path


ABANDONED = 86400
"""Seconds after which incomplete files count as abandoned, not as an upload in progress."""


class StoreError(Exception):
    """A store refuses or cannot be reached. The text is a sentence that says why and what helps."""


class LocalError(StoreError):
    """A failure on this machine, such as in saving a download. The store is not at fault."""


class AlreadyThere(StoreError):
    """A file of that name exists. Files are never overwritten."""


class Locked(StoreError):
    """The store does not allow the file to be deleted yet."""


class DeleteDenied(StoreError):
    """The access key may not delete. That is usual where a lifecycle rule prunes the bucket."""


class Store(Protocol):
    """A flat set of files. Names are plain: letters, digits, `.` and `-`."""

    @property
    def where(self) -> str:
        """The kind and location of the store for messages, without secrets."""

    def files(self) -> dict[str, int]:
        """Return the names and sizes in bytes of all complete files. Raises StoreError."""

    def put(self, name: str, source: Path) -> None:
        """Store a file, whole or not at all. Raises AlreadyThere, StoreError."""

    def get(self, name: str, target: Path) -> None:
        """Fetch a file to a new file that only its owner can read. Raises StoreError."""

    def remove(self, name: str) -> None:
        """Delete a file if it exists. Raises Locked, DeleteDenied, StoreError."""

    def clean_up(self, is_own: Callable[[str], bool]) -> None:
        """Remove what interrupted uploads left more than a day ago. Raises StoreError.

        Others may upload here too, so only uploads whose final name satisfies `is_own` are removed.
        """


_KINDS = {"s3", "sftp"}
"""The kinds of off-site store. Each is a module of this package."""


def open_off_site(target: Mapping[str, Any]) -> Store:
    """Return the off-site store that a target describes, without connecting yet.

    `target` has `kind`, perhaps `prune`, and the arguments of that kind's `Store`. Raises
    StoreError for a `kind` that this program does not know.
    """
    settings = dict(target)
    kind = settings.pop("kind", "")
    settings.pop("prune", None)
    if kind not in _KINDS:
        raise StoreError(f"there is no kind of store {kind!r}")
    store: Store = importlib.import_module(f"{__name__}.{kind}").open_store(**settings)
    return store


def is_pruned(target: Mapping[str, Any]) -> bool:
    """Return whether nodes delete old backups in a target."""
    return bool(target.get("prune", True))


@contextlib.contextmanager
def blame_local_file(path: Path) -> Iterator[None]:
    """Turn an OSError while writing the local file `path` into a LocalError.

    An error of this machine's disk is then not mistaken for one of the store or the network.
    """
    try:
        yield
    except OSError as error:
        reason = local_faults.describe(error, path.parent)
        raise LocalError(f"a download cannot be written on this machine: {reason}") from error


@contextlib.contextmanager
def open_download(target: Path) -> Iterator[BinaryIO]:
    """Yield a new private file, and remove it if the download fails. Raises StoreError."""
    with blame_local_file(target):
        descriptor = os.open(target, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW, 0o600)
    stream = os.fdopen(descriptor, "wb")
    try:
        yield stream
        with blame_local_file(target):
            stream.close()
    except BaseException:
        # After a failed write, closing fails for the same reason, which would hide the first error.
        with contextlib.suppress(OSError):
            stream.close()
        target.unlink(missing_ok=True)
        raise
