"""Finding disks on a path that fstab or a mount unit declares, but that are not mounted.

Files that are written to such a path land on the underlying disk, and are hidden once the missing
disk is mounted again.
"""

from __future__ import annotations

import os
import re
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from etcd_component.agent.system import host, process
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine import missing_disk
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from collections.abc import Iterator

FSTAB = Path("/etc/fstab")
UNIT_DIRECTORIES = (
    "/etc/systemd/system",
    "/run/systemd/system",
    "/run/systemd/generator",
    "/usr/local/lib/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
)
PATIENT, BRIEF = 30.0, 1.5
"""Seconds to wait for an automount: `PATIENT` before a change, `BRIEF` for a report."""


class _Declared(NamedTuple):
    file: str
    source: str
    options: str

    @property
    def is_bind(self) -> bool:
        return self.source[:1] == "/" and not {"bind", "rbind"}.isdisjoint(self.options.split(","))


def require(*paths: Path) -> None:
    """Raise Refusal if a disk is missing along one of these paths."""
    if found := find_missing(*paths):
        refuse(str(found))


def find_missing(*paths: Path, seconds: float = PATIENT) -> missing_disk.Missing | None:
    """Return the first disk that is missing along these paths, which need not exist.

    The search follows links, and the sources of bind mounts.
    """
    search = _Search(seconds)
    return next((found for path in paths for found in search.find_along(path)), None)


def find_missing_for_data(data: Path, seconds: float = PATIENT) -> missing_disk.Missing | None:
    """Return a missing disk of a data directory, whose WAL or database may have its own disk."""
    parts = (data / "member/wal", data / "member/snap")
    for part, content in zip(parts, ("*.wal", "db")):
        if found := find_missing(part, seconds=seconds):
            if found.is_automount or not any(part.glob(content)):
                return found
            covers_all = find_missing(part.parent, seconds=seconds)
            return replace(found, would_hide=str(part.parent if covers_all else part / "*"))
    return None


class _Search:
    """Compares what is declared with what is mounted, once for each directory."""

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds
        self._seen = {"/"}
        self._mounted = _mount_types()
        self._units = _unit_names()
        # Resolve links only in the points that are not mounted. A mounted point has no links in its
        # path, and accessing it may hang if its server is down.
        self._fstab = {
            point if point in self._mounted else os.path.realpath(point): declared
            for point, declared in _fstab()
        }

    def find_along(self, path: Path) -> Iterator[missing_disk.Missing]:
        for point in host.iter_visited_paths(path):
            if point not in self._seen:
                self._seen.add(point)
                if declared := self._find_declaration(point):
                    yield from self._compare(point, declared)

    def _find_declaration(self, point: str) -> _Declared | None:
        if point in self._fstab:
            return self._fstab[point]
        return _read_mount_unit(self._units[point]) if point in self._units else None

    def _compare(self, point: str, declared: _Declared) -> Iterator[missing_disk.Missing]:
        if declared.is_bind:
            yield from self.find_along(Path(declared.source))
        if self._mounted.get(point) == "autofs":
            # An automount is mounted by its first use, which blocks while its disk is missing. So
            # trigger it from a child process with a timeout.
            process.run("stat", f"{point}/.", seconds=self._seconds)
            self._mounted = _mount_types()
        kind = self._mounted.get(point)
        if kind is None:
            yield missing_disk.Missing(point, declared.file, has_directory=os.path.lexists(point))
        elif kind == "autofs":
            yield missing_disk.Missing(point, declared.file, is_automount=True)
        elif declared.is_bind and _is_stale_bind(declared.source, point):
            yield missing_disk.Missing(point, declared.file, is_stale_bind=True)


def _is_stale_bind(source: str, point: str) -> bool:
    """Return whether a bind mount shows another directory than its source; False if unknown.

    The answer is unknown if a sandbox may hide the source, or if the bind mount itself covers it.
    """
    if host.is_below(source, point) or host.mounts() != host.mounts("1"):
        return False
    try:
        return not Path(source).samefile(point)
    except OSError:
        return False


def _mount_types() -> dict[str, str]:
    """Return the file system type of each mount point, as systemd sees it.

    This process's own view misleads: in a service's sandbox, each of its `ReadWritePaths` looks
    like a mounted disk.
    """
    return {mount.point: mount.kind for mount in host.mounts("1") or host.mounts()}


def _fstab() -> Iterator[tuple[str, _Declared]]:
    for line in files.read_text(FSTAB).splitlines():
        source, point, kind, options, *_ = (*map(host.unescape, line.split()), "", "", "", "")
        if point.startswith("/") and not source.startswith("#") and kind != "swap":
            yield point.rstrip("/") or "/", _Declared(str(FSTAB), source, options)


def _unit_names() -> dict[str, str]:
    """Return the mount units that have a file, by the mount point that their name encodes."""
    names = (file.name for each in UNIT_DIRECTORIES for file in Path(each).glob("*.mount"))
    return {_point_of(name): name for name in names}


def _point_of(unit: str) -> str:
    path = os.fsencode("/" + unit[: -len(".mount")].replace("-", "/"))
    return os.fsdecode(re.sub(rb"\\x([0-9a-f]{2})", lambda code: bytes([int(code[1], 16)]), path))


def _read_mount_unit(unit: str) -> _Declared | None:
    """Read a mount unit with its drop-ins; None if it is masked or was generated from fstab."""
    # Use `systemctl cat`: for a mounted bind mount, `systemctl show` reports the device instead of
    # the source directory.
    text = process.run("systemctl", "cat", "--", unit).out
    values = dict(re.findall(r"(?m)^[ \t]*(\w+)[ \t]*=[ \t]*(.*?)[ \t]*$", text))
    if "What" not in values or values.get("SourcePath") == str(FSTAB):
        return None
    return _Declared(first_group(r"^# (/.*)$", text), values["What"], values.get("Options", ""))
