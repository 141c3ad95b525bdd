"""Reading and changing files.

`atomic_write`, `replace_link` and `move` are atomic. They and the functions that create directories
or delete files flush the change to disk before they return, so a power failure cannot reorder such
changes, even across file systems.
"""

from __future__ import annotations

import contextlib
import errno
import glob
import grp
import hashlib
import os
import pwd
import re
import shutil
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

from etcd_component.shared.io import write_errors
from etcd_component.shared.io.output import Refusal

if TYPE_CHECKING:
    from collections.abc import Iterator

OWN = r"^# Written by etcd-(node|monitor)"
"""The pattern for a line in every unit and wrapper script of etcd-node and etcd-monitor."""

_FLUSHED_AT = 1024 * 1024
"""The bytes that `SteadyWriter` writes between two flushes. That takes a few milliseconds."""
_NO_FSYNC = {errno.EINVAL, errno.ENOTSUP, errno.ENOSYS, errno.EROFS}
"""The errors of file systems that cannot flush a directory, such as SMB and mounted buckets."""
PRIVATE = 0o700
"""The mode of a directory that only its owner can enter."""


def read_text(path: Path) -> str:
    """Return the text of a file, or "" if it is missing or unreadable."""
    try:
        return path.read_text(encoding="utf-8", errors="replace")
    except OSError:
        return ""


def read_bytes(path: Path) -> bytes:
    """Return the content of a file, or no bytes if it is missing or unreadable."""
    try:
        return path.read_bytes()
    except OSError:
        return b""


def has_content(path: Path) -> bool:
    """Return whether the path is a file that is not empty."""
    return size_of(path) > 0


def size_of(path: Path) -> int:
    """Return the size of a file in bytes, or 0 if it is missing or not a file."""
    try:
        return path.stat().st_size if path.is_file() else 0
    except OSError:
        return 0


def mtime_of(path: Path) -> float:
    """Return when a file was last written, in seconds since 1970, or 0 if it is missing."""
    try:
        return path.stat().st_mtime
    except OSError:
        return 0


def sha256_of(path: Path) -> str:
    """Return the SHA-256 of a file in hexadecimal, or "" if it is missing or unreadable."""
    digest = hashlib.sha256()
    try:
        with path.open("rb") as stream:
            for piece in iter(lambda: stream.read(1 << 20), b""):
                digest.update(piece)
    except OSError:
        return ""
    return digest.hexdigest()


def atomic_write(
    path: Path, content: str | bytes, mode: int = 0o644, user: str = "root", group: str = ""
) -> None:
    """Replace a file in a directory that only root can write. Raises Refusal.

    If the write fails, the previous content is kept and no temporary file is left.
    """
    data = content.encode() if isinstance(content, str) else content
    new = _prepare_temporary(path)
    try:
        descriptor = os.open(new, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW, 0o600)
        with os.fdopen(descriptor, "wb") as stream:
            stream.write(data)
            stream.flush()
            os.fchown(stream.fileno(), *resolve_ids(user, group))
            os.fchmod(stream.fileno(), mode)
            os.fsync(stream.fileno())
        move(new, path)
    except OSError as error:
        with contextlib.suppress(OSError):
            new.unlink()
        raise Refusal(
            f"{path} cannot be written ({error.strerror}); its previous content was kept."
            f" {write_errors.advice(path, error.errno)} and run this again"
        ) from None


def _prepare_temporary(path: Path) -> Path:
    """Return a hidden temporary path for a file's next content.

    Also delete the temporary files that killed writers of the file have left.
    """
    _remove_abandoned(path)
    return path.with_name(f".{path.name}.{os.getpid()}.new")


def _remove_abandoned(path: Path) -> None:
    """Delete the temporary files that killed writers of a file have left."""
    for left in path.parent.glob(f".{glob.escape(path.name)}.*.new"):
        writer = left.name.split(".")[-2]
        if writer.isdigit() and not Path("/proc", writer).exists():
            with contextlib.suppress(OSError):
                remove(left)


class SteadyWriter:
    """Writes a large file in small flushes.

    A single flush at the end would delay the writes of etcd's WAL.
    """

    def __init__(self, stream: BinaryIO) -> None:
        """Wrap `stream`, a file that is open for writing."""
        self._stream = stream
        self._pending = 0

    def write(self, piece: bytes) -> int:
        """Write a chunk and return its length."""
        self._stream.write(piece)
        self._pending += len(piece)
        if self._pending >= _FLUSHED_AT:
            self.flush()
        return len(piece)

    def flush(self) -> None:
        """Flush everything to disk."""
        self._stream.flush()
        os.fsync(self._stream.fileno())
        self._pending = 0


@contextlib.contextmanager
def writing_large(path: Path, *, overwrite: bool = False) -> Iterator[SteadyWriter]:
    """Write a file that only its owner can read, and flush it to disk. Raises OSError."""
    flags = os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW | (os.O_TRUNC if overwrite else os.O_EXCL)
    with os.fdopen(os.open(path, flags, 0o600), "wb") as stream:
        writer = SteadyWriter(stream)
        yield writer
        writer.flush()


@contextlib.contextmanager
def private_file(directory: Path, prefix: str, flags: int = 0) -> Iterator[tuple[int, int]]:
    """Create a file safely in a directory that other users can write. Raises OSError.

    Another user could place a link where root is about to write, so the file is created in a
    private subdirectory. Yields the descriptors of the file, which is called `new`, and of that
    subdirectory; both are removed at the end.
    """
    private = Path(tempfile.mkdtemp(prefix=prefix, dir=directory))
    inside = os.open(private, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        status = os.fstat(inside)
        if (status.st_uid, status.st_mode & 0o777) != (os.geteuid(), PRIVATE):
            raise PermissionError(f"{private} was replaced by another user")
        new = os.open("new", os.O_WRONLY | os.O_CREAT | os.O_EXCL | flags, 0o600, dir_fd=inside)
        try:
            yield new, inside
        finally:
            os.close(new)
            with contextlib.suppress(FileNotFoundError):
                os.unlink("new", dir_fd=inside)
    finally:
        os.close(inside)
        remove_if_empty(private)


@contextlib.contextmanager
def scratch_directory(path: Path) -> Iterator[Path]:
    """Yield an empty private directory, and delete it afterwards.

    Whatever a killed run has left at `path` is deleted first.
    """
    shutil.rmtree(path, ignore_errors=True)
    make_directory(path.parent)
    path.mkdir(mode=PRIVATE)
    try:
        yield path
    finally:
        shutil.rmtree(path, ignore_errors=True)


@contextlib.contextmanager
def replacing_among_others(path: Path) -> Iterator[int]:
    """Yield the descriptor of a `private_file`, which then replaces `path`. Raises OSError.

    The private directories that killed runs have left for `path` are deleted first.
    """
    discard_abandoned_replacements(path)
    with private_file(path.parent, f"{path.name}.{os.getpid()}.") as (new, inside):
        yield new
        os.replace("new", path, src_dir_fd=inside)


def discard_abandoned_replacements(path: Path) -> None:
    """Delete the directories that killed runs of `replacing_among_others` have left."""
    # The process ID in the name is optional, because releases up to 0.7 did not write one.
    for left in list_matching(path.parent, rf"{re.escape(path.name)}\.(\d+\.)?[a-z0-9_]{{8}}"):
        writer = left.stem.removeprefix(path.name).lstrip(".")
        if writer and Path("/proc", writer).exists():
            continue
        with contextlib.suppress(FileNotFoundError):  # Another run may be deleting it too.
            status = left.lstat()
            is_private = (status.st_uid, status.st_mode & 0o777) == (os.geteuid(), PRIVATE)
            if is_private and {each.name for each in left.glob("*")} <= {"new"}:
                discard(left)


def atomic_write_among_others(path: Path, content: str) -> None:
    """Replace a world-readable file in a directory that other users can write. Raises OSError."""
    with replacing_among_others(path) as new:
        os.fchmod(new, 0o644)
        with open(new, "w", encoding="utf-8", closefd=False) as stream:
            stream.write(content)


def replace_link(path: Path, target: str) -> None:
    """Create or replace a symbolic link atomically."""
    new = _prepare_temporary(path)
    remove(new)
    new.symlink_to(target)
    move(new, path)


def move(source: Path, target: Path) -> None:
    """Rename a file or a directory whose content is on the disk already. Raises OSError."""
    source.replace(target)
    synchronize(*dict.fromkeys((target.parent, source.parent)))


def make_directory(path: Path, mode: int = 0o777) -> None:
    """Create a directory and its parents if they are missing. Raises OSError.

    `mode` does not apply to the parents.
    """
    missing = [part for part in (path, *path.parents) if not part.exists()]
    path.mkdir(mode=mode, parents=True, exist_ok=True)
    synchronize(*(part.parent for part in missing))


def synchronize(*paths: Path) -> None:
    """Flush files, or the entries of directories, to disk. Raises OSError.

    Paths that are missing or may not be opened are skipped.
    """
    for path in paths:
        try:
            # Open with O_NONBLOCK: another user may have put a named pipe at the path, which would
            # block the call.
            descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
        except (FileNotFoundError, PermissionError):
            continue
        try:
            os.fsync(descriptor)
        except OSError as error:
            if error.errno not in _NO_FSYNC:
                raise
        finally:
            os.close(descriptor)


def synchronize_tree(directory: Path) -> None:
    """Flush a directory with its contents, and its own entry. Raises OSError.

    Use it for files that other programs have written. Links are not followed.
    """
    for folder, _, names in os.walk(directory, topdown=False):
        paths = (Path(folder, name) for name in names)
        synchronize(*(path for path in paths if not path.is_symlink()), Path(folder))
    synchronize(directory.parent)


def flush_upload(path: Path) -> None:
    """Flush a file that was uploaded by SFTP, if it exists. Raises OSError.

    sshd does not flush the file, and Pulumi would not upload it again after a power failure.
    """
    if path.is_file() and not path.is_symlink():
        synchronize(path, path.parent, path.parent.parent)


def link_target(path: Path) -> str:
    """Return the target of a symbolic link, or "" if the path is not a link."""
    try:
        return str(path.readlink())
    except OSError:
        return ""


def remove(*paths: Path) -> None:
    """Delete files, and the temporary files of their killed writers. Ignore missing files."""
    for path in paths:
        _remove_abandoned(path)
        with contextlib.suppress(FileNotFoundError):
            path.unlink()
            synchronize(path.parent)


def remove_tree(path: Path) -> None:
    """Delete a file, a link, or a directory with its contents. Raises OSError."""
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
        synchronize(path.parent)
    else:
        remove(path)


def discard(directory: Path) -> None:
    """Delete as much of a directory as possible; what remains only takes space."""
    with contextlib.suppress(OSError):
        if directory.is_dir():
            shutil.rmtree(directory, ignore_errors=True)
            synchronize(directory.parent)


def discard_temporary(parent: Path, prefix: str) -> None:
    """Delete the private directories that `tempfile` made with this prefix in killed runs."""
    for path in list_matching(parent, rf"{re.escape(prefix)}[a-z0-9_]{{8}}"):
        if path.lstat().st_mode & 0o777 == PRIVATE:
            discard(path)


def list_matching(directory: Path, pattern: str) -> list[Path]:
    """Return the entries whose whole name matches a regex; none if the directory is missing.

    Use it instead of a glob to find what to delete. A glob could also match a copy that an
    administrator has made.
    """
    return sorted(path for path in directory.glob("*") if re.fullmatch(pattern, path.name))


def remove_if_empty(*directories: Path) -> None:
    """Remove the directories that are empty."""
    for path in directories:
        with contextlib.suppress(OSError):
            path.rmdir()
            synchronize(path.parent)


def is_ours(path: Path) -> bool:
    """Return whether etcd-node or etcd-monitor wrote this unit or wrapper."""
    return re.search(OWN, read_text(path), re.MULTILINE) is not None


def walk(directory: Path) -> Iterator[Path]:
    """Yield all files below a directory; none if it is missing."""
    for folder, _, names in os.walk(directory):
        yield from (Path(folder, name) for name in names)


def resolve_ids(user: str, group: str) -> tuple[int, int]:
    """Return the IDs of a user and a group. The default group is the user's primary one."""
    if user == "root" and group in {"", "root"}:
        return 0, 0
    entry = pwd.getpwnam(user)
    return entry.pw_uid, grp.getgrnam(group).gr_gid if group else entry.pw_gid


def chown_tree(directory: Path, user: int, group: int) -> None:
    """Change the owner of a directory and its contents; does nothing if it is missing.

    Links are not followed, even if another process changes the directory at the same time.
    """
    if not directory.is_dir():
        return
    os.chown(directory, user, group, follow_symlinks=False)
    for _, folders, names, descriptor in os.fwalk(directory):
        for name in (*folders, *names):
            # Ignore a missing file, because a running member may delete files at the same time.
            with contextlib.suppress(FileNotFoundError):
                status = os.stat(name, dir_fd=descriptor, follow_symlinks=False)
                if (status.st_uid, status.st_gid) != (user, group):
                    os.chown(name, user, group, dir_fd=descriptor, follow_symlinks=False)
