"""Explanations for the commands of an update (its steps) that could not connect over SSH.

Under plain `pulumi`, a resource hook prints these explanations instead.
"""

from collections.abc import Mapping
from functools import cache, partial

from etcd_component.debug_log.errors import ignoring
from etcd_component.model import resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.remote_agent import transcript
from etcd_component.ssh import DEFAULT_PORT
from etcd_component.ssh.diagnosis.equal_failures import MachineFailure, merge_failures
from etcd_component.ssh.diagnosis.plugin_errors import explanation
from etcd_component.state import backend
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.records.stack import UNAVAILABLE, StackRecord


def explain(errors: Mapping[str, str], stack: str) -> list[str]:
    """Return explanations of the connection errors among `errors`, which are keyed by step.

    Errors with the same cause get one explanation, which names the first step.
    """
    # Read the state only if there is a connection error.
    if not any(explanation("", "", DEFAULT_PORT, each, lambda _: "") for each in errors.values()):
        return []
    # Import it only here, because it loads much of the status and the plan, which is slow.
    from etcd_component.status.collect import signs_of_life

    previous, failures = read_record(stack), []
    sign_of_life = cache(partial(signs_of_life.find_for_machine, previous))
    for step, error in errors.items():
        subject = f"The step for {transcript.subject(step)}"
        text = explanation(subject, *_machine(previous, step), error, sign_of_life)
        failures.append(MachineFailure(subject, "", text))
    return [each.words for each in merge_failures(failures)]


def read_record(stack: str) -> StackRecord:
    """Return the record of a stack after a failed run; UNAVAILABLE if it cannot be read."""
    if stack:
        with ignoring(ReportedError):
            return from_export(backend.export_state(stack), resource_types.PACKAGE)
    return UNAVAILABLE


def _machine(previous: StackRecord, step: str) -> tuple[str, int]:
    """Return the address and the SSH port for a step of an instance, as far as they are known."""
    # One instance's name may begin with another's. The reverse order tries the longer name first.
    for name, record in sorted(previous.instances.items(), reverse=True):
        if step.startswith(f"{name}-") and record.pinned_login:
            return record.address, record.pinned_login.port
    return "", DEFAULT_PORT
