"""An error hook that explains the `command` plugin's errors for an unreachable machine.

The engine ends a program after a failed step, so only an error hook can add to that error. A
destroy gets no explanation: it runs no program, and the engine then ignores the hook that the state
names.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cache, partial

import pulumi

from etcd_component.resources.engine import run
from etcd_component.resources.messages import display
from etcd_component.ssh import DEFAULT_PORT
from etcd_component.ssh.diagnosis.plugin_errors import explanation
from etcd_component.status.collect import signs_of_life

_CANCELLED = "context canceled"
"""The error of a step that Ctrl-C ended before it had a connection."""


@dataclass(slots=True)
class _RunState:
    hook: pulumi.ErrorHook | None = None
    machines: dict[str, tuple[str, int]] = field(default_factory=dict)
    """The address and the SSH port of each step's machine, by step name."""


def explain_on_error(name: str, address: str, port: int) -> pulumi.ResourceOptions:
    """Return options that explain a connection error of the step `name` to this address."""
    if not run.can_hook():
        return pulumi.ResourceOptions()
    current = run.current()
    state = current.state(_RunState)
    state.machines[name] = address, port
    if state.hook is None:
        sign_of_life = cache(partial(signs_of_life.find_for_machine, current.previous))
        report = partial(_report, current, sign_of_life)
        state.hook = pulumi.ErrorHook("etcd-ssh", report)
    return pulumi.ResourceOptions(hooks=pulumi.ResourceHookBinding(on_error=[state.hook]))


def _report(
    current: run.EngineRun,
    sign_of_life: Callable[[str], str],
    failed: pulumi.ErrorHookArgs,
) -> bool:
    # This run has not registered a step that is being deleted, so its machine is unknown. Use an
    # empty address for such a step.
    address, port = current.state(_RunState).machines.get(failed.name, ("", DEFAULT_PORT))
    if text := explanation(failed.name, address, port, failed.errors[0], sign_of_life):
        display.warn(text)
    if _CANCELLED not in failed.errors[0]:
        current.omit_advice()
    return False  # No retry.
