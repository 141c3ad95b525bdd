"""Facts about a machine: disks, mounts, addresses and ports."""

from __future__ import annotations

import ipaddress
import os
import re
import shutil
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.system import systemd
from etcd_component.shared.io import files, write_errors
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine import file_systems
from etcd_component.shared.values.parsing import as_number, first_group

if TYPE_CHECKING:
    from collections.abc import Iterator

PROC = Path("/proc")
_LISTENING = "0A"
_LONGEST_WAY = 400
"""The maximum number of steps in resolving a path, since links can be circular."""
_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


@dataclass(frozen=True)
class Mount:
    """A mounted file system."""

    point: str
    kind: str
    """The file system type, such as ext4 or tmpfs."""
    options: frozenset[str]
    """The options of the mount and of the file system: `ro`, `noexec` ..."""
    device: str = ""
    """`MAJOR:MINOR`, the same for all mounts of one file system."""
    root: str = "/"
    """The directory of the file system that is mounted; not `/` for a bind mount of a part."""


def require_space(
    purpose: str, directory: Path, size: int, outcome: str = "", spare: int = 64 << 20
) -> None:
    """Raise Refusal unless `size` plus `spare` bytes are free; see `runtime.disks.require_space`.

    `purpose` begins the message, such as "a backup"; `outcome` says what became of the change.
    """
    require_inodes(purpose, directory, outcome)
    needed, free = (size + spare) >> 20, free_mib(directory)
    if free < needed:
        refuse(
            f"{purpose} needs {needed} MiB in {directory}, where {free} are free{outcome}. Free"
            " that much"
        )


def require_inodes(purpose: str, directory: Path, outcome: str = "") -> None:
    """Raise Refusal if the directory's disk is out of inodes. See `require_space`."""
    if not has_inodes(directory):
        refuse(
            f"{purpose} needs new files in {directory}, whose disk is out of inodes{outcome}."
            " Delete files there (`df -i` shows it)"
        )


def free_mib(path: Path) -> int:
    """Return the free space in MiB for users without privileges; 0 if unknown."""
    try:
        return shutil.disk_usage(path).free >> 20
    except OSError:
        return 0


def has_inodes(path: Path) -> bool:
    """Return whether the file system has free inodes, or no limit; True if unknown."""
    return not write_errors.lacks_inodes(path)


def available_memory_mib() -> int:
    """Return the available memory in MiB; 0 if unknown."""
    kib = first_group(r"^MemAvailable: +(\d+) kB$", files.read_text(PROC / "meminfo"))
    return as_number(kib) >> 10


def first_unprivileged_port() -> int:
    """Return the lowest port on which a process without privileges may listen."""
    setting = files.read_text(PROC / "sys/net/ipv4/ip_unprivileged_port_start")
    return int(setting or 1024)


def size_bytes(path: Path) -> int:
    """Return the size of the file system in bytes; 0 if unknown."""
    try:
        return shutil.disk_usage(path).total
    except OSError:
        return 0


def existing_parent(path: Path) -> Path:
    """Return the path itself if it is a directory, otherwise the nearest existing parent."""
    while not path.is_dir() and path != path.parent:
        path = path.parent
    return path


def architecture() -> str:
    """Return `amd64` or `arm64`, as in etcd's releases, or else the kernel's name."""
    machine = os.uname().machine
    return _ARCHITECTURES.get(machine, machine)


def own_addresses() -> list[str]:
    """Return all addresses that a server here can bind to, including link-local ones."""
    addresses: dict[str, None] = {}
    last = ""
    for line in files.read_text(PROC / "net/fib_trie").splitlines():
        if line.lstrip().startswith("|--"):
            last = line.split()[-1]
        elif "/32 host LOCAL" in line:
            addresses[last] = None
    for line in files.read_text(PROC / "net/if_inet6").splitlines():
        addresses[str(ipaddress.IPv6Address(int(line.split()[0], 16)))] = None
    return list(addresses)


def holder_of_port(port: int, unit: str) -> str | None:
    """Describe the process that listens on a TCP port.

    Return "" for the main process of `unit`, and None if the port is free.
    """
    sockets = set(_listeners(port))
    if not sockets:
        return None
    sockets.difference_update(open_files(systemd.show(unit).main_pid))
    if not sockets:
        return ""
    for path in PROC.iterdir():
        if path.name.isdigit() and sockets.intersection(open_files(int(path.name))):
            return f"`{files.read_text(path / 'comm').strip()}` (process {path.name})"
    # No process has the socket. Check the port again before blaming the kernel: an etcd that
    # crashes at each start listens for a moment, and may have ended during the search.
    return "the kernel" if sockets.intersection(_listeners(port)) else None


def listening_ports() -> set[int]:
    """Return the TCP ports that a program listens on, at any address."""
    return {port for port, _ in _listening_sockets()}


def _listeners(port: int) -> Iterator[str]:
    return (link for each, link in _listening_sockets() if each == port)


def _listening_sockets() -> Iterator[tuple[int, str]]:
    """Yield each listening port with its socket, written like a link in /proc/PID/fd."""
    for name in ("net/tcp", "net/tcp6"):
        for line in files.read_text(PROC / name).splitlines()[1:]:
            columns = line.split()
            if columns[3] == _LISTENING:
                yield int(columns[1].rpartition(":")[2], 16), f"socket:[{columns[9]}]"


def open_files(process: int) -> list[str]:
    """Return the files and sockets that a process has open; none if it has ended."""
    try:
        return [files.link_target(path) for path in (PROC / str(process) / "fd").iterdir()]
    except OSError:
        return []


def mounts(process: str = "self") -> list[Mount]:
    """Return all mounts that a process sees, in mount order."""
    return [*map(_mount, files.read_text(PROC / process / "mountinfo").splitlines())]


@lru_cache(maxsize=4096)
def _mount(line: str) -> Mount:
    """Parse a line of mountinfo. It is cached, because a command reads each line many times."""
    before, after = (part.split() for part in line.split(" - ", 1))
    options = frozenset(f"{before[5]},{after[-1]}".split(","))
    return Mount(unescape(before[4]), after[0], options, before[2], unescape(before[3]))


def mount_of(path: Path, process: str = "") -> Mount | None:
    """Return the mount that contains an absolute path without links.

    If `process` is given, use the mounts that this process sees.
    """
    seen = mounts(process) if process else mounts()
    covering = [mount for mount in seen if is_below(str(path), mount.point)]
    # Of several mounts at the same point, the last one hides the others, so search from the end.
    return max(reversed(covering), key=lambda mount: len(mount.point), default=None)


def first_mount_below(path: Path) -> str:
    """Return the first mount point below a directory; empty if there is none."""
    prefix = f"{str(path).rstrip('/')}/"
    return next((mount.point for mount in mounts() if mount.point.startswith(prefix)), "")


def names_of(path: Path | str) -> list[str]:
    """Return the path with links resolved, followed by its aliases through bind mounts."""
    real = Path(os.path.realpath(path))
    names = [real]
    if own := mount_of(real):
        inside = Path(own.root) / real.relative_to(own.point)
        for mount in mounts():
            if mount.device == own.device and is_below(str(inside), mount.root):
                name = Path(mount.point) / inside.relative_to(mount.root)
                # Skip an alias that another mount covers, because it leads to other files.
                if mount_of(name) == mount:
                    names.append(name)
    return list(dict.fromkeys(map(str, names)))


def is_inside(path: Path | str, directory: Path | str) -> bool:
    """Return whether a path is `directory` or below it, also through links and bind mounts."""
    return any(is_below(name, os.path.realpath(directory)) for name in names_of(path))


def overlap(first: Path | str, second: Path | str) -> bool:
    """Return whether one of two directories is inside the other."""
    return is_inside(first, second) or is_inside(second, first)


def file_system_type(path: Path) -> str:
    """Return the file system type of a path, which need not exist; empty if unknown."""
    mount = mount_of(Path(os.path.realpath(existing_parent(path))))
    return mount.kind if mount else ""


def find_remote_type(path: Path) -> str:
    """Return the type of the remote file system of a path, which need not exist; "" if local."""
    real = Path(os.path.realpath(path))
    return file_systems.find_remote_type(real, ((each.point, each.kind) for each in mounts()))


def visited_paths(path: Path) -> list[str]:
    """Return all paths that the kernel visits to resolve an absolute path, including links."""
    return list(iter_visited_paths(path))


def iter_visited_paths(path: Path) -> Iterator[str]:
    """Yield the paths that the kernel visits to resolve an absolute path, including links.

    Each path is yielded before it is accessed, so a caller can stop before a dead disk.
    """
    left, here = list(reversed(path.parts[1:])), Path("/")
    yield "/"
    for _ in range(_LONGEST_WAY):
        if not left:
            return
        part = left.pop()
        if part == "..":
            here = here.parent
            continue
        here /= part
        yield str(here)
        if link := files.link_target(here):
            target = Path(link)
            here = Path("/") if target.is_absolute() else here.parent
            left.extend(reversed(target.parts[1:] if target.is_absolute() else target.parts))


def is_below(path: str, point: str) -> bool:
    """Return whether `path` is the directory `point` or below it."""
    return f"{path}/".startswith(f"{point.rstrip('/')}/")


def unescape(word: str) -> str:
    """Decode a path from mountinfo or fstab, where spaces are octal escapes."""
    return re.sub(r"\\([0-7]{3})", lambda match: chr(int(match[1], 8)), word)
