"""Notes on which settings a running Patroni has loaded. Patroni itself does not reveal them.

A note is a JSON file about one process. The notes are kept in /run, where they outlast an
interrupted update, need no free disk space, and disappear at a reboot, like the processes that they
describe.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import os
import subprocess
import time
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from etcd_component.guest.files import file_set, safe_files
from etcd_component.guest.programs import configuration
from etcd_component.guest.programs.access import TlsPaths
from etcd_component.guest.programs.configuration import ProgramConfiguration
from etcd_component.guest.system.processes import Process
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.values.json_object import json_object

DIRECTORY = Path("/run/etcd-client")
LOCK_SECONDS = 40


class Loaded(NamedTuple):
    """What a Patroni process is known to have loaded."""

    paths: TlsPaths
    """The paths of the TLS files that the process was started with; empty if unknown."""
    proxies: tuple[str, ...] | None
    """The URLs to which `use_proxies` has bound the process since its start.

    None without that setting, and empty if the URLs are unknown. A reload changes only the user and
    the password (`reload_config` in `patroni/dcs/etcd.py`).
    """
    has_login: bool = False
    """Whether the process has loaded the login that its files contain now."""
    reload_is_due: bool = False


def recall(found: ProgramConfiguration, process: Process) -> Loaded:
    """Return what a process has loaded."""
    note = _read_note(process)
    paths = TlsPaths(*note.get("paths", found.access.paths))
    proxies = _recall_proxies(found, process, note)
    if is_unchanged(found.installation.config, process):
        return Loaded(paths, proxies, has_login=True)
    if not note and paths.cert and _birth_time(Path(paths.cert).parent) > process.started:
        # The certificate's directory is newer than the process, so the paths were edited after its
        # start. Treat the loaded paths as unknown.
        paths = TlsPaths()
    return Loaded(paths, proxies, reload_is_due=bool(note.get("due")))


def _recall_proxies(
    found: ProgramConfiguration, process: Process, note: dict[str, Any]
) -> tuple[str, ...] | None:
    if "proxies" in note:  # Missing in the notes of release 0.10 and earlier.
        return None if note["proxies"] is None else tuple(note["proxies"])
    if not found.uses_proxies:
        return None
    return found.access.urls if _precedes_start(found.installation.config, process) else ()


def _precedes_start(config: Path | None, process: Process) -> bool:
    """Return whether the configuration files were last changed before the process started."""
    try:
        times = [*_file_times(configuration.files_of(config)), *_lookup_times(config)]
    except OSError:
        return False
    return max(times, default=0) < process.started


def is_unchanged(config: Path | None, process: Process) -> bool:
    """Return whether the configuration files are unchanged since the process loaded them.

    The files' change times are compared with those in the process's note, or with the process's
    start time if it has no note.
    """
    if not (note := _read_note(process)):
        return _precedes_start(config, process)
    try:
        times, lookup = _file_times(configuration.files_of(config)), _lookup_times(config)
    except OSError:
        return False
    if note.get("loaded") != times:
        return False
    if "lookup" not in note:  # Written by release 0.8 or earlier.
        return max(lookup, default=0) <= _note_path(process).stat().st_mtime
    return lookup <= {*note["lookup"]}


def note_start(found: ProgramConfiguration) -> None:
    """Record what a newly started Patroni has loaded, before a playbook rewrites its files."""
    process = found.installation.process
    if not (found.is_patroni and process) or "proxies" in _read_note(process):
        return
    with contextlib.suppress(OSError, Refusal), locked():
        times, loaded = change_times(found), recall(found, process)
        if loaded.has_login or loaded.proxies is not None:
            remember(found, loaded, times if loaded.has_login else None, due=loaded.reload_is_due)


@contextlib.contextmanager
def keeping_proofs(programs: Iterable[ProgramConfiguration]) -> Iterator[None]:
    """Keep each Patroni recorded as having loaded its login, despite the writes in this block.

    The writes change file times, which would otherwise mean that a reload is needed. A Patroni
    whose login the block changes is not recorded again. The caller holds the lock. Raises Refusal,
    OSError.
    """
    running = [
        (each, recall(each, process))
        for each in programs
        if each.is_patroni and (process := each.installation.process)
    ]
    yield
    for before, loaded in running:
        now = configuration.read(before.installation)
        is_same = (now.access.login, now.older_login) == (before.access.login, before.older_login)
        if loaded.has_login and is_same:
            remember(now, loaded, change_times(now), due=False)


def _birth_time(path: Path) -> int:
    """Return when a path was created; 0 if unknown. `os.stat` does not report this on Linux."""
    with contextlib.suppress(OSError, ValueError, subprocess.SubprocessError):
        return int(subprocess.check_output(["stat", "-Lc%W", path], stderr=subprocess.DEVNULL))
    return 0


def remember(
    found: ProgramConfiguration, loaded: Loaded, times: list[float] | None, *, due: bool
) -> None:
    """Write the note for a Patroni process.

    `loaded` has the TLS paths and the proxies that it was started with. `times` holds the
    `change_times` of its files when it had their login, or None if that is unknown. `due` says
    whether it needs a reload.
    """
    process, lookup = found.installation.process, sorted(_lookup_times(found.installation.config))
    assert process
    start = {"paths": loaded.paths, "proxies": loaded.proxies}
    text = json.dumps({**start, "loaded": times, "lookup": lookup, "due": due})
    safe_files.replace(_note_path(process), safe_files.File(text, os.getuid(), os.getgid()))


def change_times(found: ProgramConfiguration) -> list[float]:
    """Return the ctime of each configuration file, and of each link that leads to such a file.

    The ctime is used because, unlike the mtime, no tool can set it.
    """
    return _file_times(found.texts)


def _file_times(paths: Iterable[Path]) -> list[float]:
    times = []
    for path in paths:
        current = path.resolve().parent.parent / file_set.CURRENT
        links = [path, current] if safe_files.is_same(current, path.resolve().parent) else [path]
        times += [path.stat().st_ctime, *(link.lstat().st_ctime for link in links)]
    return times


def _lookup_times(config: Path | None) -> set[float]:
    """Return the change times of the links and directories that decide which files are read.

    A file that Patroni has loaded may have been deleted or swapped since, and only these times
    reveal that.
    """
    if config is None:
        return set()
    times = {config.stat().st_ctime} if config.is_dir() else set()
    pending, seen = {config, *configuration.entries(config)}, set()
    while pending:
        seen.add(path := pending.pop())
        pending.add(path.parent)
        if path.is_symlink():
            times.add(path.lstat().st_ctime)
            pending.add(Path(os.path.realpath(path.parent), path.readlink()))
        elif path.is_dir():
            # Detect a directory that was swapped by a rename. A rename sets only its ctime, whereas
            # adding an entry, which is harmless, sets its mtime too. So record the ctime only if
            # the two differ. Skip / and top-level directories such as /etc: they are never swapped,
            # but an archive or an overlay may make their times differ.
            status = path.stat()
            if status.st_ctime != status.st_mtime and len(path.parents) > 1:
                times.add(status.st_ctime)
        elif not path.exists() and path.parent.exists():
            times.add(path.parent.stat().st_ctime)
        pending -= seen
    return times


def _read_note(process: Process) -> dict[str, Any]:
    return json_object(files.read_text(_note_path(process)))


def _note_path(process: Process) -> Path:
    return DIRECTORY / f"{process.pid}-{process.ticks}"


@contextlib.contextmanager
def locked() -> Iterator[None]:
    """Hold the lock that keeps concurrent updates from changing this server's client files.

    Raises Refusal, OSError.
    """
    DIRECTORY.mkdir(files.PRIVATE, exist_ok=True)
    descriptor = os.open(DIRECTORY, os.O_RDONLY)
    end = time.monotonic() + LOCK_SECONDS
    try:
        while True:
            with contextlib.suppress(BlockingIOError):
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
                break
            if time.monotonic() > end:
                raise Refusal("another update is delivering files there. Fix: update again later")
            time.sleep(0.1)
        yield
    finally:
        os.close(descriptor)
