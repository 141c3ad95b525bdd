"""Log the output of steps, unless `etcd-cluster` takes it from Pulumi's events.

A program sees a step's output only after the step has ended, and never after a successful deletion.
"""

import logging
import os
from dataclasses import dataclass
from typing import Any

import pulumi

from etcd_component.debug_log import handlers
from etcd_component.remote_agent import transcript
from etcd_component.resources.engine import rerun_triggers, run

_LOG = logging.getLogger(__name__)
_SHORTEST_ECHO = 8
"""The minimum length of a line of input that is filtered from the log.

A shorter line, such as `done`, also occurs in ordinary output.
"""


@dataclass(slots=True)
class _RunState:
    hook: pulumi.ErrorHook | None = None


def _is_wanted() -> bool:
    has_log = os.environ.get(handlers.FILE_VARIABLE) or os.environ.get(handlers.RELAY_VARIABLE)
    is_logged_elsewhere = os.environ.get(handlers.STEPS_VARIABLE)
    return bool(has_log) and not is_logged_elsewhere and not pulumi.runtime.is_dry_run()


def follow(name: str, stdout: pulumi.Output[str], stdin: pulumi.Input[str] | None) -> None:
    """Log the output of a step if this update runs the step successfully."""

    def log(known: list[Any]) -> None:
        output = known[0] or ""
        if output and rerun_triggers.is_new_output(name, output):
            _log_lines(name, output, known[1])

    if _is_wanted():
        pulumi.Output.all(stdout, stdin).apply(log)


def hooks() -> pulumi.ResourceOptions:
    """Return the options that log the lines of a failed step, which has no outputs."""
    if not (_is_wanted() and run.can_hook()):
        return pulumi.ResourceOptions()
    state = run.current().state(_RunState)
    state.hook = state.hook or pulumi.ErrorHook("etcd-log", _log_failure)
    return pulumi.ResourceOptions(hooks=pulumi.ResourceHookBinding(on_error=[state.hook]))


async def _log_failure(failed: pulumi.ErrorHookArgs) -> bool:
    inputs = failed.new_inputs or failed.old_inputs or {}
    stdin = await pulumi.Output.from_input(inputs.get("stdin")).future()
    # The first line of the plugin's error quotes the command line, and the output follows it.
    _log_lines(failed.name, failed.errors[0].partition("\n")[2], stdin)
    _LOG.debug("step %s: failed", failed.name)
    return False  # No retry.


def _log_lines(name: str, output: str, stdin: str | None) -> None:
    # Drop lines that repeat the step's input. A login shell may echo that input, and Pulumi masks
    # no secrets in the output that it gives to a program.
    sent = [
        line for line in map(str.strip, (stdin or "").split("\n")) if len(line) >= _SHORTEST_ECHO
    ]
    for line in transcript.for_people(output.split("\n")):
        if not any(each in line for each in sent):
            _LOG.debug("step %s: %s", name, line)
