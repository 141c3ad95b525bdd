"""Safe access to files in directories that another user controls.

That user may plant a symbolic link at any moment. A path is therefore opened one component at a
time, a user's link may only lead to what that user owns, and all further work goes through the open
descriptor.
"""

from __future__ import annotations

import contextlib
import errno
import os
import stat
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from etcd_component.guest.system import accounts
from etcd_component.shared.io.output import Refusal

_MOST_LINKS = 40
_LABEL, _ACL = "security.selinux", "system.posix_acl_access"
PRIVATE, PUBLIC_DIRECTORY = 0o600, 0o755


class File(NamedTuple):
    """The content and the attributes of a file."""

    text: str
    uid: int
    gid: int
    mode: int = PRIVATE
    label: bytes = b""
    """Its SELinux context; without one it inherits that of its directory."""
    acl: bytes = b""
    """The file's access ACL. With an ACL, the group bits of `mode` are the ACL's mask."""


@contextlib.contextmanager
def opened(path: Path, *, create: bool = False) -> Iterator[Path]:
    """Open a path, and yield a `/proc/self/fd` path to it that no link can redirect.

    `create` makes missing directories. Raises OSError, and Refusal for a planted link.
    """
    with contextlib.ExitStack() as stack:
        here, rest = Path("/"), list(path.parts)
        link_owners: list[int] = []
        while rest:
            entry = here / rest.pop(0)
            if create and not os.path.lexists(entry):
                _check_links(path, link_owners, here)
                # A user's link may only lead to what that user owns, so create the directory as the
                # link's owner. With a separate `chown`, a kill in between would leave a directory
                # of root, which later runs would refuse.
                owner = max(link_owners, default=0) or os.getuid()
                with accounts.acting_as(accounts.own()._replace(uid=owner)):
                    entry.mkdir(PUBLIC_DIRECTORY)
                flush(here)
            descriptor = os.open(entry, os.O_PATH | os.O_NOFOLLOW)
            stack.callback(os.close, descriptor)
            status = os.fstat(descriptor)
            if not stat.S_ISLNK(status.st_mode):
                here = Path(f"/proc/self/fd/{descriptor}")
                continue
            link_owners.append(status.st_uid)
            if len(link_owners) > _MOST_LINKS:
                raise OSError(errno.ELOOP, os.strerror(errno.ELOOP))
            rest[:0] = Path(os.readlink("", dir_fd=descriptor)).parts
        _check_links(path, link_owners, here)
        yield here


def _check_links(path: Path, link_owners: list[int], target: Path) -> None:
    if {*link_owners} - {0, target.stat().st_uid}:
        raise Refusal(
            f"{path} leads through a link whose owner does not own {target.readlink()}, so root"
            " does not follow it. Fix: if the link is right, give it to root with `chown -h`"
        )


def read(path: Path) -> File | None:
    """Return a file; None if it is missing. Raises OSError, Refusal."""
    try:
        with opened(path) as file:
            status, label, acl = file.stat(), _attribute(file, _LABEL), _attribute(file, _ACL)
            mode = status.st_mode & 0o777
            return File(accounts.read(file), status.st_uid, status.st_gid, mode, label, acl)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise OSError(error.errno, error.strerror, str(path)) from None  # Name the real path.


def _attribute(path: Path, name: str) -> bytes:
    with contextlib.suppress(OSError):
        return os.getxattr(path, name)
    return b""


def read_text(path: Path) -> str:
    """Return the text of a file; empty if it is missing. Raises OSError, Refusal."""
    file = read(path)
    return file.text if file else ""


def create(path: Path, file: File) -> None:
    """Write a new file into an `opened` directory. Raises OSError."""
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, PRIVATE), "wb") as stream:
        stream.write(file.text.encode(errors="surrogateescape"))
        stream.flush()
        os.fchown(stream.fileno(), file.uid, file.gid)
        if file.acl:
            os.setxattr(stream.fileno(), _ACL, file.acl)
        os.fchmod(stream.fileno(), file.mode)
        if file.label:
            # Ignore a failure: a file system that is mounted with a fixed SELinux context accepts
            # no other context.
            with contextlib.suppress(OSError):
                os.setxattr(stream.fileno(), _LABEL, file.label)
        os.fsync(stream.fileno())


def replace(path: Path, content: File | Path, *, modified: float | None = None) -> None:
    """Atomically put a file, or a link to a path, into an `opened` directory. Raises OSError."""
    new = path.with_name(f".{path.name}.new")
    new.unlink(missing_ok=True)
    try:
        if isinstance(content, File):
            create(new, content)
        else:
            new.symlink_to(content)
        if modified is not None:
            os.utime(new, (modified, modified), follow_symlinks=False)
        new.replace(path)
    finally:
        new.unlink(missing_ok=True)
    flush(path.parent)


def overwrite(path: Path, file: File) -> None:
    """Overwrite an `opened` text file in place, so that it keeps its inode. Raises OSError.

    A full disk or a kill leaves the former text or the new one, at worst with empty lines after it.
    """
    content = file.text.encode(errors="surrogateescape")
    with path.open("ab") as stream:
        stream.write(b"\n" * (len(content) - stream.tell()))
        size = stream.tell()
    os.chown(path, file.uid, file.gid)
    path.chmod(file.mode)
    with path.open("r+b") as whole:
        whole.write(content.ljust(size, b"\n"))
        whole.truncate(len(content))
        os.fsync(whole.fileno())


def flush(directory: Path) -> None:
    """Write the entries of a directory to disk. Raises OSError."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def is_same(one: Path | str, other: Path | str) -> bool:
    """Return whether two paths lead to the same place, which need not exist."""
    return os.path.realpath(one) == os.path.realpath(other)
