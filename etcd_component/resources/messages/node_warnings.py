"""Show the warnings of nodes among Pulumi's closing diagnostics.

Pulumi's `command` plugin shows a step's output only in the step's row, while the step runs. The
error of a failed step quotes all of its output, so only the steps that succeed are handled here.
"""

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import copy_context
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import pulumi

from etcd_component.command_lines import message_protocol
from etcd_component.debug_log.errors import ignoring
from etcd_component.model import Login
from etcd_component.remote_agent import transcript
from etcd_component.remote_agent.journal import Follower
from etcd_component.resources import sdk
from etcd_component.resources.engine import interceptor, rerun_triggers, run
from etcd_component.resources.engine.registered_steps import RegisteredSteps
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.engine.transport import StepCommand
from etcd_component.resources.engine.update_end import During
from etcd_component.resources.messages import display
from etcd_component.resources.messages.shown_warnings import ShownWarnings
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh.errors import InspectionError, WorkstationError


@dataclass(slots=True)
class _RunState:
    hook: pulumi.ResourceHook | None = None
    follows_deletions: bool = False


def show(current: EngineRun, step: str, stdout: str) -> None:
    """Show the warnings in the output of a step of this update, each once."""
    shown = current.state(ShownWarnings)
    for each in transcript.warnings(step, stdout.split("\n")):
        if each not in shown:
            shown.add(each)
            display.show(each)


def hooks() -> pulumi.ResourceOptions:
    """Return the options that show a Command's warnings after it has run.

    Hooks are used because the engine waits for them. Once another step has failed, the engine does
    not wait for the program to read a step's output.
    """
    if not run.can_hook():
        return pulumi.ResourceOptions()
    current = run.current()

    async def ran(step: pulumi.ResourceHookArgs) -> None:  # The SDK needs a function with a name.
        await _show_new_warnings(current, step)

    state = current.state(_RunState)
    if state.hook is None:
        options = pulumi.ResourceHookOptions(ignore_errors=True)
        state.hook = pulumi.ResourceHook("etcd-warnings", ran, options)
    binding = pulumi.ResourceHookBinding(after_create=[state.hook], after_update=[state.hook])
    return pulumi.ResourceOptions(hooks=binding)


async def _show_new_warnings(current: EngineRun, step: pulumi.ResourceHookArgs) -> None:
    # Unwrap the output, which a program may have marked as secret. It is safe to show, because the
    # agent prints no secrets.
    old, new = [
        await pulumi.Output.from_input((outputs or {}).get("stdout")).future()
        for outputs in (step.old_outputs, step.new_outputs)
    ]
    # Skip an unchanged output: the update of a Command without a script keeps the output of its
    # last run.
    if new and new != old:
        show(current, step.name, new)


def follow_step(command: StepCommand) -> None:
    """In a run without hooks, show a Command's warnings before the steps that depend on it."""
    if run.can_hook():
        return
    current, name = run.current(), command.pulumi_resource_name

    def relay(stdout: str | None) -> None:
        if stdout and rerun_triggers.is_new_output(name, stdout):
            show(current, name, stdout)

    sdk.require(command, command.stdout, relay)


def follow_deletions() -> None:
    """Show the warnings of this update's deletions, whose output the plugin discards.

    Do nothing under `etcd-cluster`, which reads the output from the steps' rows itself.
    """
    current = run.current()
    if not current.capabilities.changes_machines:
        return
    state = current.state(_RunState)
    if not (state.follows_deletions or message_protocol.runs_under_cli()):
        state.follows_deletions = True
        interceptor.update_end().during(During.JOURNALS, partial(_follow_journals, current))


@contextmanager
def _follow_journals(current: EngineRun) -> Iterator[None]:
    registered = current.state(RegisteredSteps).names
    deleted = (each for each in current.previous.deletions if each.name not in registered)
    logins, context = {each.login for each in deleted}, copy_context()

    def follow(keys: Path, login: Login) -> Follower | None:
        # Pulumi's log functions find the engine in context variables, which a new thread lacks.
        in_context: Callable[..., None] = context.copy().run
        # Keep the last two lines, because a warning may be preceded by a line with its annotation.
        recent: deque[str] = deque(maxlen=2)

        def take(line: str) -> None:
            recent.append(line)
            in_context(show, current, login.host, "\n".join(recent))

        # A node that cannot be followed must not prevent the deletions.
        with ignoring(InspectionError, WorkstationError, OSError):
            return Follower(login, keys, take)
        return None

    with current.key_directory("etcd-journal-") as keys:
        followers = [*filter(None, for_each(partial(follow, keys), logins))]
    try:
        yield
    finally:
        for_each(Follower.close, followers)
