"""The commands `up` and `preview`, which recover from a killed run and then run Pulumi."""

import json
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from etcd_component.cli import advised_commands, project, secrets_provider, virtualenv
from etcd_component.cli.commands.recover import recover
from etcd_component.cli.engine.run import pulumi
from etcd_component.cli.terminal import say
from etcd_component.command_lines.pulumi_command_line import PulumiCommandLine
from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.inventory import stack_file
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.records.stack import StackRecord

MAX_BYTES: Final = 128 * 1024
"""The size limit of the variable with the stack's configuration: Linux's `MAX_ARG_STRLEN`."""
_MOST_GROWTH: Final = 8
"""A bound on the bytes of that variable per character of a file; `<` in an object takes seven."""


def preview(stack: str, options: Sequence[str] = (), *, diff: bool = False) -> int:
    """Preview an update; return Pulumi's exit status. Raises ReportedError."""
    virtualenv.require_working(stack)
    # The export fails for a stack that does not exist. That is intended, because Pulumi would offer
    # to create the stack.
    state = recover(stack) or backend.export_state(stack, secrets=False)
    _check_stack_file(stack, options, state)
    return pulumi("preview", stack, *options, state=state, diff=diff)


def up(stack: str, options: Sequence[str] = (), **flags: bool) -> int:
    """Update the stack; return Pulumi's exit status. Raises ReportedError."""
    virtualenv.require_working(stack)
    before = recover(stack) or _export_or_none(stack)
    _check_stack_file(stack, options, before)

    def say_what_is_new() -> None:
        if after := _decode_or_none(_export_or_none(stack)):
            _say_how_to_connect(stack, _decode_or_none(before), after)

    return pulumi(
        "up", stack, *options, state=before, question="", on_success=say_what_is_new, **flags
    )


def _export_or_none(stack: str) -> Mapping[str, Any] | None:
    with ignoring(ReportedError):
        return backend.export_state(stack, secrets=False)
    return None


def _decode_or_none(state: Mapping[str, Any] | None) -> StackRecord | None:
    with ignoring(ReportedError):
        return from_export(state) if state else None
    return None


def _check_stack_file(stack: str, options: Sequence[str], state: Mapping[str, Any] | None) -> None:
    if state:
        file = PulumiCommandLine.parse(["pulumi", *options], os.environ).value("config-file")
        secrets_provider.require_current(stack, state["deployment"], Path(file) if file else None)
    if _is_surely_small(stack):
        return
    try:
        size = config_size(backend.configuration(stack))
    except ReportedError:
        log_ignored()
        # The configuration cannot be read, so skip the size check. Pulumi will report the error
        # itself, or ask for the missing passphrase.
        return
    if size > MAX_BYTES:
        raise ReportedError(
            f"the configuration of the stack {stack} is too large: {size // 1024} KiB, but Linux"
            f" limits it to {MAX_BYTES // 1024} KiB. Move etcd:inventory into a file, and set"
            " etcd:inventoryFile to its path."
        )


def _is_surely_small(stack: str) -> bool:
    """Return whether the files show that the configuration is far below the limit.

    Only Pulumi knows the exact size, but it must derive the stack's key to tell it.
    """
    keys = stack_file.top_level_keys(stack, Path.cwd())
    settings = stack_file.settings(stack, Path.cwd())
    is_read = bool(settings if "config" in keys else keys)
    # An environment of Pulumi ESC adds values that are in no file.
    if not is_read or "environment" in keys:
        return False
    return len(repr((settings, project.settings().get("config")))) * _MOST_GROWTH < MAX_BYTES


def config_size(values: Mapping[str, str]) -> int:
    """Return the size of PULUMI_CONFIG with these values, in bytes, with its final NUL."""
    text = json.dumps(values, ensure_ascii=False, separators=(",", ":"))
    # Pulumi's JSON encoder writes each of `<>&` as an escape such as `\u003c`, so add 5 bytes for
    # each.
    escaped = sum(text.count(character) for character in "<>&")
    return len(f"PULUMI_CONFIG={text}".encode()) + 1 + 5 * escaped


def _say_how_to_connect(stack: str, before: StackRecord | None, after: StackRecord) -> None:
    """Say how to connect to each cluster or monitor that this update has created.

    Other updates print nothing here, so that they end with their own closing lines.
    """
    urls = {
        name: ",".join(f"https://{endpoint}" for endpoint in cluster.endpoints)
        for name, cluster in after.clusters.items()
        if not (before and before.cluster(name).endpoints)
    }
    if urls:
        which = f" --cluster {min(urls)}" if len(after.clusters) > 1 else ""
        say("", *(f"{name} answers at {url}" for name, url in urls.items() if url))
        say(f"To talk to {min(urls) if which else 'it'}, type or paste:", "")
        # Under `make`, `etcd-cluster` may not be on the user's PATH yet. `make` then sets this
        # variable to the shell line that fixes that, so print the line first.
        if setup := os.environ.get("ETCD_SHELL_SETUP"):
            say(f"  {setup}")
        say(f'  eval "$(etcd-cluster etcdctl {stack}{which})"', "  etcdctl member list -w table")
    if (url := after.monitor.url) and not (before and before.monitor.url):
        say("", f"The monitor answers at {url}. Its dashboards in a browser:")
        say("", f"  {advised_commands.line('dashboards', stack)}")
