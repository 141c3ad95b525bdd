"""The command `recover`: cleans up after a killed run, in a `file://` backend."""

import contextlib
import json
import os
import re
import socket
import time
from datetime import datetime
from pathlib import Path
from typing import Any

from etcd_component.cli import project
from etcd_component.cli.terminal import say
from etcd_component.command_lines.stack_name import NO_ORGANIZATION
from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model import resource_names, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend, integrity


def run(stack: str) -> None:
    """Recover a stack in a `file://` backend. Raises ReportedError with advice for others."""
    if _backend_directory() is None:
        raise ReportedError(
            "only the locks of a file:// backend can be checked from here. If no run is active,"
            f" unlock the stack: pulumi cancel --stack {stack}\nThen clear its interrupted steps:"
            " see `etcd-cluster help state/locks`\nIf Pulumi reports a snapshot"
            f" integrity failure, repair the state: pulumi state repair --stack {stack}"
        )
    parts = project.parse_stack_name(stack)
    if parts.organization or not parts.project:
        problem = (
            "this backend has no organizations" if parts.project else "there is no project here"
        )
        full_name = f"{NO_ORGANIZATION}/{parts.project or 'PROJECT'}/{parts.name}"
        raise ReportedError(f"{problem}; write {full_name}")
    recover(stack)
    say(f"The stack {stack} is not locked.")


def recover(stack: str) -> dict[str, Any] | None:
    """Remove the locks, files and pending operations that a killed run has left.

    Return the state if it was read and not changed. Raises ReportedError if a run may be active, or
    if the state is damaged.
    """
    directory, parts = _backend_directory(), project.parse_stack_name(stack)
    owner, name = parts.project, parts.name
    if directory is None or parts.organization or not owner:
        return None
    for lock in sorted((directory / "locks/organization" / owner / name).glob("*.json")):
        # The lock disappears if its run has just ended, so ignore a missing file.
        with contextlib.suppress(FileNotFoundError):
            _remove_stale_lock(lock, stack)
    files = [*(directory / "stacks" / owner).glob(f"{name}.json*")]
    # Remove the temporary files of a killed run, and an empty `.attrs` file. Pulumi replaces the
    # state file atomically, but not the `.attrs` file beside it, and fails if that one is empty.
    for file in files:
        if re.fullmatch(
            rf"{re.escape(name)}\.json(\.gz|\.zst)?(\.bak)?\.?[0-9a-f]+\.tmp", file.name
        ):
            file.unlink(missing_ok=True)
        elif file.suffix == ".attrs" and file.stat().st_size == 0:
            file.unlink()
            say(f"A run on the stack {stack} was killed while it saved; the state is intact.")
    if any(file.suffix in {".json", ".gz", ".zst"} for file in files):
        state = backend.export_state(stack, secrets=False)
        integrity.require(state["deployment"], stack)
        if not state["deployment"].get("pending_operations"):
            return state
        _remove_pending_operations(stack, state)
    return None


def _backend_directory() -> Path | None:
    """Return the `.pulumi` directory of the current backend; None unless it is `file://`."""
    scheme, _, path = project.backend_url().partition("?")[0].partition("://")
    return Path(path).expanduser() / ".pulumi" if scheme == "file" else None


def _remove_stale_lock(file: Path, stack: str) -> None:
    try:
        lock = json.loads(file.read_text())
        pid, user, host = lock["pid"], lock["username"], lock["hostname"]
        taken = datetime.fromisoformat(lock["timestamp"]).astimezone()
    except (ValueError, KeyError):
        log_ignored()
        file.unlink()
        say(f"A run on the stack {stack} was killed; removed its incomplete lock.")
        return
    locked, since = f"the stack {stack} is locked by {user}", f"{taken:%Y-%m-%d %H:%M:%S}"
    if host != socket.gethostname():
        fix = f"If that run has ended, unlock it: pulumi cancel --stack {stack}"
        raise ReportedError(f"{locked} on {host} since {since}. {fix}")
    if _is_running_since(pid, taken.timestamp()):
        fix = f"Wait until that run has finished, or interrupt it: kill -INT {pid}"
        raise ReportedError(f"{locked}, process {pid}, since {since}. {fix}")
    file.unlink()
    say(f"A run of {user} on {stack} was killed (process {pid}, {since}); removed its lock.")


def _is_running_since(pid: int, moment: float) -> bool:
    """Return whether the process runs and started no later than `moment`.

    A process that started later has only reused the ID.
    """
    # Read the clock before the uptime. A delay between the two then makes the process look older,
    # so that a live run is never mistaken for a reused ID.
    now = time.time()
    try:
        with ignoring(PermissionError):
            os.kill(pid, 0)
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        uptime = float(Path("/proc/uptime").read_text().split()[0])
    except OSError as error:
        # Without /proc the process's start time is unknown, so assume that an existing process is
        # the run.
        return not isinstance(error, ProcessLookupError)
    started = now - uptime + int(fields[19]) / os.sysconf("SC_CLK_TCK")
    # Allow one second of tolerance, because the kernel keeps the boot time in whole seconds.
    return fields[0] != "Z" and started <= moment + 1


def _remove_pending_operations(stack: str, state: dict[str, Any]) -> None:
    """Remove the state's pending operations if all of them belong to this package.

    This package's operations are safe to repeat. If any operation belongs to another resource, the
    state is left alone, because `pulumi stack import` would drop that operation too.
    """
    pending = state["deployment"].pop("pending_operations")
    resources = [operation["resource"] for operation in pending]
    names = ", ".join(resource_names.of_urn(resource["urn"]) for resource in resources)
    interrupted = f"The last run was interrupted during: {names}."
    if any(map(resource_types.is_foreign, resources)):
        say(f"{interrupted} Not all of that is etcd's; resolve it: pulumi refresh --stack {stack}")
    else:
        backend.import_state(stack, state)
        say(f"{interrupted} The next one repeats this safely.")
