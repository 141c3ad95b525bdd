"""The command `migrate`: converts the state of release 0.1. It connects to no machine."""

import hashlib
import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from etcd_component.advice.text import Text
from etcd_component.cli import atomic_write, terminal
from etcd_component.cli.commands.recover import recover
from etcd_component.command_lines.stack_name import StackName
from etcd_component.debug_log.errors import ignoring
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend, formats, release_0_1


def run(stack: str) -> None:
    """Save the state and replace it, in one import. Raises ReportedError."""
    # `recover` raises UnknownFormat for a state of release 0.1. Ignore that error: by then
    # `recover` has already made sure that no run is active.
    with ignoring(formats.UnknownFormat):
        recover(stack)
    encrypted = backend.export_state(stack, secrets=False, any_format=True)
    if any(map(formats.is_from_release_0_1, encrypted["deployment"].get("resources") or ())):
        state = backend.export_state(stack, any_format=True)
        state["deployment"] = release_0_1.convert(state["deployment"])
        formats.require_known(state["deployment"])
        file = save(stack, encrypted, "migration")
        terminal.show(f"saved the former state, with its secrets encrypted, in {file}")
        backend.import_state(stack, state)
        terminal.show(
            Text(
                "converted the state; no node was contacted. Next, run {pulumi:up} without an edit"
            )
        )
    else:
        formats.require_known(encrypted["deployment"])
        terminal.show(f"the stack {stack} has no state of release 0.1; nothing to convert")


def save(stack: str, state: Mapping[str, Any], before: str) -> Path:
    """Write a state to a file, and return its path.

    The name has a hash of the content, so that no other saved state is overwritten.
    """
    text = json.dumps(state, indent=2)
    digest = hashlib.sha256(text.encode()).hexdigest()[:8]
    name = f"{StackName.parse(stack).file_stem}-before-{before}-{digest}.json"
    try:
        atomic_write.write_files(Path.cwd(), {name: text})
    except OSError as error:
        raise ReportedError(
            f"cannot save the state in {Path.cwd()}: {error.strerror}. No changes were made"
        ) from None
    return Path.cwd() / name
