"""The command `recover`: cleans up after a killed run or a full disk, in a `file://` backend."""

import contextlib
import re
from pathlib import Path
from typing import Any

from etcd_component.cli import project
from etcd_component.cli.terminal import say
from etcd_component.command_lines.stack_name import NO_ORGANIZATION
from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import resource_names, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.ssh.workstation import local_failures
from etcd_component.ssh.workstation.process_identity import Liveness
from etcd_component.state import backend, integrity, repair
from etcd_component.state.local import files, locks, truncation
from etcd_component.state.local.files import StackFiles


def run(stack: str) -> None:
    """Recover a stack in a `file://` backend. Raises ReportedError with advice for others."""
    if not project.backend_url().startswith("file://"):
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
    """Remove what a killed run or a full disk has left, and replace a state that was cut off.

    Return the state if it was read and not changed. Raises ReportedError if a run may be active, or
    if the state stays damaged.
    """
    if not (found := files.locate(stack)):
        return None
    early = backend.take_state_read_ahead(stack)
    with local_failures.translate_errors(found.root.parent), found.exclusively():
        for lock in found.locks():
            # The lock disappears if its run has just ended, so ignore a missing file.
            with contextlib.suppress(FileNotFoundError):
                _remove_stale_lock(found, lock, stack)
                lock.with_name(f"{lock.name}.attrs").unlink()
        locks.remove_unused_records(found)
        _remove_unfinished_files(found, stack)
        if done := repair.repair(found):
            say(
                f"The state of the stack {stack} was damaged, as after a full disk. It was"
                " replaced by its newest whole copy, of"
                f" {done.copy.saved.astimezone():%Y-%m-%d %H:%M:%S}. The damaged file is now"
                f" {done.damaged}."
            )
    if found.state():
        # The early state was read before the check of the locks, so it must not be written back.
        if done or (early and early["deployment"].get("pending_operations")):
            early = None
        state = early or backend.export_state(stack, secrets=False)
        integrity.require(state["deployment"], stack)
        if not state["deployment"].get("pending_operations"):
            return state
        _remove_pending_operations(stack, state)
    return None


def _remove_unfinished_files(found: StackFiles, stack: str) -> None:
    """Remove temporary files, and the incomplete files other than the state that stop Pulumi."""
    temporary = rf"{re.escape(found.name)}\.json(\.gz|\.zst)?(\.bak)?\.?[0-9a-f]+\.tmp"
    for file in found.directory.glob(f"{found.name}.json*"):
        if re.fullmatch(temporary, file.name):
            file.unlink(missing_ok=True)
        elif file.suffix == ".attrs" and file.stat().st_size == 0:
            # Pulumi replaces the state by a rename, but writes the file beside it in place.
            file.unlink()
            say(f"A run on the stack {stack} was killed while it saved; removed an empty file.")
    entries = (each for end in files.FORMATS for each in found.history.glob(f"*.history{end}"))
    if (last := max(entries, default=None)) and not truncation.is_whole(last):
        last.unlink()  # `pulumi stack history` would fail for ever.
        say(f"The history of the stack {stack} had an incomplete entry; removed it.")


def _remove_stale_lock(found: StackFiles, file: Path, stack: str) -> None:
    """Remove a lock that is incomplete, or whose engine has provably ended; else raise an error."""
    try:
        lock = locks.Lock.read(file)
    except locks.INCOMPLETE:
        log_ignored()
        file.unlink()
        say(f"Removed an incomplete lock of the stack {stack}, from a killed run or a full disk.")
        return
    pid, user, since = lock.pid, lock.user, f"{lock.taken:%Y-%m-%d %H:%M:%S}"
    locked = f"the stack {stack} is locked by {user}"
    liveness = locks.check_holder(found, lock)
    if liveness is Liveness.RUNNING:
        fix = f"Wait until that run has finished, or interrupt it: kill -INT {pid}"
        raise ReportedError(f"{locked}, process {pid}, since {since}. {fix}")
    if liveness is Liveness.UNKNOWN:
        raise ReportedError(
            f"{locked} on {lock.host}, process {pid}, since {since}. That run may still be active,"
            " also in another container or on another machine of that name. If it has ended,"
            f" unlock the stack: pulumi cancel --stack {stack}"
        )
    file.unlink()
    say(f"A run of {user} on {stack} was killed (process {pid}, {since}); removed its lock.")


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
