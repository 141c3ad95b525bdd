"""What a running Patroni has loaded, which it tells nobody.

The notes are in /run: they outlast an interrupted update, need no free disk, and end with a reboot,
like the processes that they describe.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import os
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from etcd_component.guest import file_set, safe_files
from etcd_component.guest.access import TlsPaths
from etcd_component.guest.configuration import ProgramConfiguration
from etcd_component.guest.processes import Process
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.values.json_object import json_object

DIRECTORY = Path("/run/etcd-client")
LOCK_SECONDS = 40


class Loaded(NamedTuple):
    """What is known of a process."""

    paths: TlsPaths
    has_login: bool = False
    """Whether it has the login that its files have now."""
    reload_is_due: bool = False


def recall(found: ProgramConfiguration, process: Process) -> Loaded:
    """Return what a process has loaded."""
    note = json_object(files.read_text(_note(process)))
    paths = TlsPaths(*note.get("paths", found.access.paths))
    times = change_times(found)
    config = found.installation.config
    # Only the directory shows that a file was deleted.
    listed = [config.stat().st_ctime] if config and config.is_dir() else []
    is_as_started = not note and max([*times, *listed], default=0) < process.started
    if is_as_started or note.get("loaded") == times:
        return Loaded(paths, has_login=True)
    if not note and paths.cert and _birth(Path(paths.cert).parent) > process.started:
        paths = (
            TlsPaths()
        )  # They were edited by hand since its start, and the former ones are lost.
    return Loaded(paths, reload_is_due=bool(note.get("due")))


def note_start(found: ProgramConfiguration) -> None:
    """Note what a new Patroni has loaded, while no playbook has written its files again."""
    process = found.installation.process
    if not (found.is_patroni and process) or _note(process).exists():
        return
    with contextlib.suppress(OSError, Refusal), locked():
        times, loaded = change_times(found), recall(found, process)
        if loaded.has_login:
            remember(process, loaded.paths, times, due=False)


def _birth(path: Path) -> int:
    """Return when a path was created, which Python cannot ask; 0 if that is unknown."""
    with contextlib.suppress(OSError, ValueError, subprocess.SubprocessError):
        return int(subprocess.check_output(["stat", "-Lc%W", path], stderr=subprocess.DEVNULL))
    return 0


def remember(process: Process, paths: TlsPaths, loaded: list[float] | None, *, due: bool) -> None:
    """Note the paths of a process, and the `change_times` of files whose login it has."""
    text = json.dumps({"paths": paths, "loaded": loaded, "due": due})
    safe_files.replace(_note(process), safe_files.File(text, os.getuid(), os.getgid()))


def change_times(found: ProgramConfiguration) -> list[float]:
    """Return when each file, and each link to one, was last changed. No tool can set these."""
    times = []
    for path in found.texts:
        current = path.resolve().parent.parent / file_set.CURRENT
        links = [path, current] if safe_files.is_same(current, path.resolve().parent) else [path]
        times += [path.stat().st_ctime, *(link.lstat().st_ctime for link in links)]
    return times


def _note(process: Process) -> Path:
    return DIRECTORY / f"{process.pid}-{process.ticks}"


@contextlib.contextmanager
def locked() -> Iterator[None]:
    """Keep other visits from changing anything. Raises Refusal, OSError."""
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
