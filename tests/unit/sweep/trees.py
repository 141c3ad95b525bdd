"""Reads a directory tree into a value, and puts that back."""

import os
import shutil
import stat
from dataclasses import dataclass, field
from pathlib import Path


@dataclass(frozen=True)
class Entry:
    """A file, link or directory. Its time is kept, but not compared."""

    mode: int
    owner: tuple[int, int]
    content: bytes
    modified: int = field(compare=False)

    def __repr__(self):
        return f"{stat.filemode(self.mode)} {self.owner} {self.content!r}"


def read(directory, prefix=""):
    """Return the entries by their relative paths, each directory before its contents."""
    found = {}
    for each in os.scandir(directory):
        name, status, content = prefix + each.name, each.stat(follow_symlinks=False), b""
        if each.is_symlink():
            content = bytes(Path(each).readlink())
        elif each.is_file():
            with open(each, "rb", buffering=0) as file:  # noqa: PTH123 - twice as fast
                content = file.read()
        owner = status.st_uid, status.st_gid
        found[name] = Entry(status.st_mode, owner, content, status.st_mtime_ns)
        if stat.S_ISDIR(status.st_mode):
            found |= read(each, f"{name}/")
    return found


def restore(root, entries):
    present = read(root)
    for name, entry in reversed(present.items()):
        former = entries.get(name)
        if stat.S_ISDIR(entry.mode):
            if entry != former:
                shutil.rmtree(root / name)
        elif entry != former or entry.modified != former.modified:
            (root / name).unlink()
    for name, entry in entries.items():
        if not os.path.lexists(f"{root}/{name}"):
            _create(root / name, entry)


def _create(path, entry):
    if stat.S_ISLNK(entry.mode):
        path.symlink_to(os.fsdecode(entry.content))
    elif stat.S_ISDIR(entry.mode):
        path.mkdir()
    else:
        path.write_bytes(entry.content)
    os.lchown(path, *entry.owner)
    if not path.is_symlink():
        path.chmod(stat.S_IMODE(entry.mode))
    os.utime(path, ns=(entry.modified, entry.modified), follow_symlinks=False)
