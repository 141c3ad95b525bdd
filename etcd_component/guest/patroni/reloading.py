"""Reloading of Patroni, with proof that it has loaded its etcd login.

SIGHUP only sets a flag. Before its next cycle, Patroni reads its configuration, rewrites
PostgreSQL's configuration, runs `pg_ctl reload`, and stores the login last. An error on the way
skips the remaining steps, and Patroni's log may be turned off. So inotify provides the proof: the
files that these steps read must be read in this order.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import time
from pathlib import Path

from etcd_component.guest.files import file_events
from etcd_component.guest.patroni import memory
from etcd_component.guest.programs import configuration
from etcd_component.guest.programs.configuration import ProgramConfiguration
from etcd_component.guest.system import accounts, mounts, processes, systemd
from etcd_component.guest.system.processes import Process
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.protocol.delivery import RELOAD_SECONDS
from etcd_component.shared.values.json_object import json_object

SETTLE_SECONDS = 1.5
"""The wait after all watched files were read, so that Patroni has stored the login.

Patroni sleeps for a second between reloading PostgreSQL and storing the login.
"""
_FREE_BYTES = 256 * 1024
_FAILED = re.compile("Failed to reload config_file|Exception when reloading local configuration")
_REJECTED = 3
_TRIAL = f"""
import json, os, sys
script, config, environment = json.load(sys.stdin)
sys.path[0] = os.path.dirname(os.path.realpath(script))
os.environ.update(environment)
from patroni.config import Config
try:
    Config(config)
except Exception:
    sys.exit({_REJECTED})
"""


def reload(found: ProgramConfiguration, process: Process) -> None:
    """Reload Patroni, wait for the reload to finish, and record it. Raises Refusal, OSError."""
    title = found.installation.title
    times, loaded = memory.change_times(found), memory.recall(found, process)
    if obstacle := _find_obstacle(found, process):
        raise Refusal(f"{title} was not reloaded, because {obstacle}")
    log = found.directory("log", "dir") / "patroni.log"
    logged, since, seconds = files.size_of(log), time.time(), _cycle_seconds(found)
    steps = _files_read_by_reload(found)
    with file_events.watching(steps) as wait:
        os.kill(process.pid, signal.SIGHUP)
        seen = wait(seconds)
    fix = "Fix: remove the cause that its log names, and update again"
    if not seen:
        raise Refusal(f"{title} has not read its files within {seconds:g} s of SIGHUP. {fix}")
    time.sleep(SETTLE_SECONDS)
    lines = systemd.journal(process.pid, since) + _read_new_log_lines(process, log, logged)
    if seen < len(steps) or _FAILED.search(lines) or not process.is_alive:
        raise Refusal(
            f"{title} has not finished its reload, so it may keep its former login. {fix}"
        )
    memory.remember(found, loaded, times, due=False)


def _find_obstacle(found: ProgramConfiguration, process: Process) -> str:
    if not process.catches_hangup:
        return "it is just starting, and the signal would end it. Fix: update again"
    if not found.texts:
        return "it has no configuration file. Fix: put that back, and update again"
    for key in ("data_dir", "config_dir"):
        directory = found.directory("postgresql", key)
        if directory.is_dir() and shutil.disk_usage(directory).free < _FREE_BYTES:
            return (
                f"the disk of {directory} is full, and a reload rewrites postgresql.conf."
                " Fix: free space there, and update again"
            )
    if _is_config_rejected(found, process):
        config = found.installation.config
        return f"it rejects its configuration. Fix: see `patroni --validate-config {config}` there"
    if not process.is_alive or configuration.read(found.installation).texts != found.texts:
        return "it has stopped, or its files have changed meanwhile. Fix: update again"
    return ""


def _is_config_rejected(found: ProgramConfiguration, process: Process) -> bool:
    """Return whether Patroni's own code, run as its user, rejects the configuration.

    This is tested beforehand, because a real reload continues after that error, and could look
    successful.
    """
    if "python" not in Path(process.argv[0]).name:
        return False
    account, environment = process.account, process.environment
    script = next(word for word in process.argv[1:] if not word.startswith("-"))
    needed = re.compile(r"PYTHON\w+|PATH|HOME|LANG|LC_\w+|LD_LIBRARY_PATH")
    with contextlib.suppress(OSError, subprocess.TimeoutExpired):
        done = subprocess.run(
            [process.argv[0], "-Bc", _TRIAL],
            input=json.dumps([script, str(found.installation.config), environment]).encode(),
            env={name: value for name, value in environment.items() if needed.fullmatch(name)},
            cwd=process.directory,
            user=account.uid,
            group=account.gid,
            extra_groups=None if os.getuid() else account.groups,
            capture_output=True,
            timeout=20,
            check=False,
        )
        return done.returncode == _REJECTED
    return False


def _files_read_by_reload(found: ProgramConfiguration) -> list[Path]:
    """Return the files that Patroni, `pg_ctl` and a running PostgreSQL open for a reload."""
    data = found.directory("postgresql", "data_dir")
    pid = accounts.read_as(found.installation.account, data / "postmaster.pid").partition("\n")[0]
    is_up = pid.isdigit() and processes.find(int(pid))
    of_postgres = (data / "postmaster.pid", data / "postgresql.auto.conf") if is_up else ()
    own = mounts.path_seen_by(found.installation.process, max(found.texts))
    return [own, *(path for path in of_postgres if path.exists())]


def _cycle_seconds(found: ProgramConfiguration) -> float:
    """Return how long a cycle of Patroni may take, with its sleep."""
    ttl = str(json_object(accounts.read_as(found.installation.account, found.cache)).get("ttl"))
    return min(int(ttl) if ttl.isdigit() else 30, RELOAD_SECONDS)


def _read_new_log_lines(process: Process, log: Path, size: int) -> str:
    if not log.is_file():
        return ""
    with (
        accounts.acting_as(process.account),
        contextlib.suppress(OSError),
        log.open("rb") as stream,
    ):
        stream.seek(size if size <= files.size_of(log) else 0)
        return stream.read().decode(errors="replace")
    return ""
