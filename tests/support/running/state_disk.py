"""A small file system for a state, which tests fill."""

import os
import subprocess
from contextlib import contextmanager


@contextmanager
def mounted(directory, *files):
    """Cover a directory with a tmpfs that has copies of these files."""
    contents = {file: file.read_bytes() for file in files}
    options = "size=32m,nr_inodes=200,mode=700"
    subprocess.run(["mount", "-t", "tmpfs", "-o", options, "state", directory], check=True)
    try:
        for file, content in contents.items():
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content)
        yield
    finally:
        subprocess.run(["umount", "--lazy", directory], check=True)


def fill(directory, leave=0):
    """Use up the free space, except for so many bytes."""
    disk = os.statvfs(directory)
    with (directory / "filler").open("ab", buffering=0) as filler:
        # A run may be writing too. An unbuffered write then stops short, without an error.
        filler.write(bytes(max(disk.f_bavail * disk.f_frsize - leave, 0)))


def use_up_inodes(directory):
    for number in range(os.statvfs(directory).f_favail):
        (directory / f"filler-{number}").touch()


def free(directory):
    for filler in directory.glob("filler*"):
        filler.unlink()
