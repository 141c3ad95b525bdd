"""Makes an effect of each system call that changes a file. Only for a forked process."""

import builtins
import contextlib
import io
import itertools
import os
import re
import stat
import tempfile
from collections.abc import Iterator
from pathlib import Path

from tests.unit.sweep.effects import disk_error, effect, is_recorded


def _opens_for_change(path, flags, *_):
    return flags & (os.O_TRUNC if os.path.lexists(path) else os.O_CREAT)


def _changes_mode(path, mode):
    return path.exists() and stat.S_IMODE(path.stat().st_mode) != mode


def _changes_owner(path, user, group):
    status = path.lstat()
    return user not in {-1, status.st_uid} or group not in {-1, status.st_gid}


def _always(*_):
    return True


# The function of `os`: its verb, the position of its target, and whether a call changes anything.
_CALLS = {
    "open": ("create", 0, _opens_for_change),
    "mkdir": ("mkdir", 0, lambda path, *_: path.parent.exists() and not os.path.lexists(path)),
    "rmdir": ("rmdir", 0, lambda path: path.is_dir() and not any(path.iterdir())),
    **dict.fromkeys(("unlink", "remove"), ("delete", 0, os.path.lexists)),
    **dict.fromkeys(("rename", "replace"), ("rename to", 1, _always)),
    **dict.fromkeys(("link", "symlink"), ("link", 1, _always)),
    **dict.fromkeys(("chmod", "fchmod"), ("chmod", 0, _changes_mode)),
    **dict.fromkeys(("chown", "fchown", "lchown"), ("chown", 0, _changes_owner)),
    **dict.fromkeys(("write", "pwrite", "writev", "sendfile"), ("write", 0, _always)),
    **dict.fromkeys(("truncate", "ftruncate", "posix_fallocate"), ("resize", 0, _always)),
    **dict.fromkeys(("setxattr", "removexattr", "utime"), ("set attributes of", 0, _always)),
    "copy_file_range": ("write", 1, _always),
}
_open, _scandir = io.open, os.scandir


def _path(target, directory=None):
    if isinstance(target, int):
        return Path(f"/proc/self/fd/{target}").readlink()
    if opened := re.fullmatch(r"/proc/self/fd/(\d+)/?(.*)", os.fsdecode(target)):
        return _path(int(opened[1])) / opened[2]
    return ((Path() if directory is None else _path(directory)) / os.fsdecode(target)).absolute()


def _recorded(function, root, verb, position, changes):
    def call(*arguments, **options):
        if is_recorded():
            path = _path(arguments[position], options.get("dir_fd", options.get("dst_dir_fd")))
            is_file = path.is_absolute() and not str(path).startswith(("/dev/null", "/memfd:"))
            if is_file and changes(path, *arguments[position + 1 :]):
                assert path.is_relative_to(root), f"{verb} {path}: not on the fake machine"
                with effect(f"{verb} {path.relative_to(root)}", failure=disk_error(path)):
                    return function(*arguments, **options)
        return function(*arguments, **options)

    return call


class _File(io.FileIO):
    """A file that writes through `os`. What is still in a buffer above it dies with the run."""

    _error = None

    def write(self, data):
        # Closing a buffer repeats its failed write, which must not make up for it.
        if self._error:
            raise self._error
        try:
            return os.write(self.fileno(), data)
        except OSError as error:
            self._error = error
            raise

    def truncate(self, size=None):
        size = self.tell() if size is None else size
        os.ftruncate(self.fileno(), size)
        return size


def _open_file(file, mode="r", buffering=-1, *text, closefd=True, opener=None, **options):
    if not {*mode} & {*"wax+"}:
        return _open(file, mode, buffering, *text, closefd=closefd, opener=opener, **options)
    opener = opener or (lambda path, flags: os.open(path, flags, 0o666))
    raw = _File(file, mode.replace("t", ""), closefd, opener)
    if buffering == 0:
        return raw
    buffered = (io.BufferedRandom if "+" in mode else io.BufferedWriter)(raw)
    return buffered if "b" in mode else io.TextIOWrapper(buffered, *text, **options)


class _SortedEntries(contextlib.AbstractContextManager, Iterator):
    """`os.scandir` in an order that does not depend on the file system or its history."""

    def __init__(self, path="."):
        self._entries = iter(sorted(_scandir(path), key=lambda entry: entry.name))

    def __next__(self):
        return next(self._entries)

    def __exit__(self, *_):
        pass


def intercept(root):
    """Record changes below a directory from now on, and fail for any other."""
    for name in _CALLS.keys() & vars(os).keys():
        setattr(os, name, _recorded(getattr(os, name), root, *_CALLS[name]))
    builtins.open = io.open = _open_file
    # Effects keep their order and their names in a replay.
    os.scandir = _SortedEntries
    names = (f"{number:08}" for number in itertools.count())
    tempfile._get_candidate_names = lambda: names
