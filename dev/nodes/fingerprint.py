"""What a test can see of a node, as lines that are equal for two nodes in the same condition."""

import functools
import os
import re
import stat
import zlib
from collections.abc import Iterator
from pathlib import Path

from dev.lab import Lab, disk, firewall
from dev.lab.shell import run
from dev.nodes import foreign

_IGNORED = re.compile(
    r"/etc/(machine-id|\.updated|\.pwd\.lock|\w+-)"
    r"|/var/(\.updated|log|lib/systemd|lib/sudo|(lib|cache)/private)"
    f"|.*/__pycache__|{foreign.UNPACKED}"
)
"""Caches, and the records that the system keeps for itself."""

_LARGE = 1 << 16
"""Larger files are compared by their size."""

_IN_MEMORY = r"""
find /dev /run /run/lock -maxdepth 1 ! -name 'motd.*' ! -name 'credentials' -printf '%p %m\n'
find /run/systemd/system -mindepth 1
findmnt -rno TARGET,VFS-OPTIONS
ip -brief address show scope global | sed 's/@if[0-9]* *[A-Z]* */ /'
ip route
systemctl show-environment
systemctl list-units --plain --no-legend --type=socket,timer,path | cut -d' ' -f1
# Neither this script, nor the logins that are just ending.
ps --ppid 1 -o state=,comm= | sed '/^Z/d; s/^[RSD] /process /'
"""


def fingerprint(lab: Lab, number: int) -> set[str]:
    """Its files, mounts, addresses, routes, firewall rules, timers, sockets and processes."""
    save = ["ip", "netns", "exec", lab.naming.namespace(number), f"{firewall.backend()}-save"]
    rules = [line for line in run(save).splitlines() if re.match(r"-A |:\w+ DROP", line)]
    in_memory = lab.exec(number, "sh", "-c", _IN_MEMORY).stdout.splitlines()
    written = disk.home(lab.naming, number) / "upper"
    return {*rules, *in_memory, *_changed_files(written, lab.layers(number))}


def _changed_files(written: Path, system: tuple[Path, ...], directory: str = "") -> Iterator[str]:
    """The disk is an overlay, so only its top layer is read. It has deleted files as devices."""
    for entry in Path(f"{written}{directory}").iterdir():
        path = f"{directory}/{entry.name}"
        if _IGNORED.fullmatch(path):
            continue
        now = _describe(entry)
        original = _original(system, path)
        if now != original:
            yield f"{path} {now}"
        if now.startswith("d"):
            if original and "trusted.overlay.opaque" in os.listxattr(entry):
                yield f"{path} was emptied"
            yield from _changed_files(written, system, path)


@functools.cache
def _original(system: tuple[Path, ...], path: str) -> str:
    return next(filter(None, (_describe(Path(f"{layer}{path}")) for layer in system)), "")


def _describe(path: Path) -> str:
    try:
        status = path.lstat()
    except (FileNotFoundError, NotADirectoryError):
        return ""
    content: Path | int | str = ""
    if stat.S_ISLNK(status.st_mode):
        content = path.readlink()
    elif stat.S_ISREG(status.st_mode):
        content = status.st_size if status.st_size > _LARGE else zlib.crc32(path.read_bytes())
    return f"{stat.filemode(status.st_mode)} {status.st_uid}:{status.st_gid} {content}"
