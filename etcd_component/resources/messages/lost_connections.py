"""Explains the errors that Pulumi's plugin has for a machine that goes away during an update.

The engine ends a program after a failed step, so only an error hook can add to that error. A
destroy runs no program; the engine then ignores the hook that the state names.
"""

import re
from collections.abc import Mapping
from functools import partial
from typing import Final

import pulumi

from etcd_component.resources.engine import run
from etcd_component.resources.messages import display

_LOST: Final = re.compile(
    r"without exit status|connection (lost|closed|reset|timed out)|broken pipe|\bEOF\b",
    re.IGNORECASE,
)
_SILENT: Final = re.compile(r"failed attempts: (dial tcp |ssh: rejected: connect failed)")
_BASTION: Final = re.compile(r"proxy: after \d+ failed attempts: dial tcp ")
_REFUSED: Final = re.compile(
    r"handshake failed: ssh: host key mismatch|sudo: (a password|sorry|(command )?not found)"
)
_NO_LOGIN: Final = re.compile(r"failed attempts: ")
"""The words of Go's libraries for SSH, SFTP and TCP, which the plugin passes on."""


def explained(name: str, address: str) -> pulumi.ResourceOptions:
    """The options of the step `name`, which connects to the machine with this address."""
    if not run.can_hook():
        return pulumi.ResourceOptions()
    current = run.current()
    current.machines[name] = address
    if current.error_hook is None:
        current.error_hook = pulumi.ErrorHook("etcd-ssh", partial(_report, current.machines))
    return pulumi.ResourceOptions(hooks=pulumi.ResourceHookBinding(on_error=[current.error_hook]))


def _report(machines: Mapping[str, str], failed: pulumi.ErrorHookArgs) -> bool:
    # A step that is deleted was not registered in this run.
    if text := explanation(failed.name, machines.get(failed.name, ""), failed.errors[0]):
        display.warn(text)
    return False  # No retry.


def explanation(step: str, address: str, error: str) -> str:
    """What an error of the plugin means; empty unless the machine has gone away or refuses."""
    # The command line and its output follow, which may have any words.
    own = re.split(r': running "|\n', error)[0]
    if _REFUSED.search(error):
        return f"{step}: the host key or sudo stops the login; `pulumi preview` shows the fix"
    if _SILENT.search(own):
        event = "does not answer: it is off or cut off, or has another address or SSH port"
    elif _LOST.search(own) and not _NO_LOGIN.search(own):
        event = "went away during this step: it lost power, was restarted, or was cut off"
    else:
        return ""
    if _BASTION.search(own):
        return f"{step}: the bastion {event}. Fix: bring it back and run `pulumi up` again"
    machine = f"the machine {address}" if address else "its machine"
    return (
        f"{step}: {machine} {event}. Fix: bring it back and run `pulumi up` again, which repeats"
        " the step safely. If it is gone for good, see `etcd-cluster help dead-machine`"
    )
