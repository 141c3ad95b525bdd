"""Access to the stack's state and configuration through the `pulumi` command line.

All functions need `pulumi` on PATH and the project's directory as the working directory. They raise
ReportedError if a command fails.
"""

import json
import os
import subprocess
import tempfile
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, nullcontext
from contextvars import ContextVar
from enum import Enum
from pathlib import Path
from subprocess import DEVNULL, PIPE
from typing import Any

from etcd_component.advice.text import Text
from etcd_component.debug_log import children
from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model.errors import ReportedError
from etcd_component.model.resource_types import is_foreign
from etcd_component.state.local import damage, files, room
from etcd_component.state.local.last_copy import Keeper

NOT_INSTALLED = "`pulumi` is not on PATH; install it: https://www.pulumi.com/docs/install/"
NO_PASSPHRASE = (
    "this shell does not have the stack's passphrase. Fix: run"  # noqa: S105 - a message
    " `export PULUMI_CONFIG_PASSPHRASE_FILE=FILE`, with the file that has it"
)
_NO_ACCESS = {
    "passphrase must be set with": NO_PASSPHRASE,
    "PULUMI_ACCESS_TOKEN must be set": (
        "Pulumi is not logged in to a backend. Fix: run `pulumi login URL` with the place of the"
        " state, such as file://~/etcd-state, or `pulumi login` for Pulumi Cloud"
    ),
}
"""Our advice, keyed by a substring of Pulumi's error."""
_FULL_NAMES = "--fully-qualify-stack-names"
_SECONDS = 120
"""The timeout of one command. It allows for a remote backend."""


class StackQuery(Enum):
    """The arguments of a `pulumi` command that only reads."""

    STATE = ("stack", "export", "--show-secrets")
    ENCRYPTED_STATE = ("stack", "export")
    CONFIGURATION = ("config", "--json", "--show-secrets")


_STARTED: ContextVar[dict[tuple[str, ...], subprocess.Popen[str]]] = ContextVar("started")
"""The processes of `read_ahead` whose output is still unused, by their command lines."""


class PulumiError(ReportedError):
    """A `pulumi` command has failed or timed out."""

    def __init__(self, stack: str, action: str, reason: str) -> None:
        """Build the message. `reason` is Pulumi's own error, if it has printed one."""
        super().__init__(f"cannot {action} of the stack {stack}: " + reason)
        self.reason = reason


class NoAccessError(PulumiError):
    """The login to the backend or the passphrase is missing."""


class NoStackError(PulumiError):
    """No stack is selected, or the backend has none of that name."""


def advise_on_access(error: str) -> str:
    """Return the advice for Pulumi's error about a missing login or passphrase, or else ""."""
    return next((advice for part, advice in _NO_ACCESS.items() if part in error), "")


@contextmanager
def read_ahead(stack: str, queries: Iterable[StackQuery]) -> Iterator[None]:
    """Start the queries at once, so that Pulumi works while the caller does something else.

    Within the context, the first call that needs a query's answer takes it from that process. So
    the caller must not change the stack before that call. Unused processes are killed at the end.
    """
    started: dict[tuple[str, ...], subprocess.Popen[str]] = {}
    with ExitStack() as context:
        context.callback(_STARTED.reset, _STARTED.set(started))
        for line in (_command_line(stack, each.value) for each in queries):
            with ignoring(OSError):  # The call that needs the answer tries again, and reports it.
                process = children.start(line, stdin=DEVNULL, stdout=PIPE, stderr=PIPE, text=True)
                started[line] = context.enter_context(process)
                context.callback(process.kill)
        yield


def export_state(
    stack: str,
    *,
    secrets: bool = True,
    any_format: bool = False,
    seconds: float = _SECONDS,
    environment: Mapping[str, str] | None = None,
) -> dict[str, Any]:
    """Return the exported state, by default with secrets in plain text.

    The result's `deployment` is always a dict, which is empty for a new stack. `environment`
    replaces the environment of this process. Raises UnknownFormat unless `any_format` is set, so
    that no caller misreads a state.
    """
    # Import it only here, so that `read_ahead` need not wait for the decoders that it loads.
    from etcd_component.state import formats

    arguments = (StackQuery.STATE if secrets else StackQuery.ENCRYPTED_STATE).value
    text = _pulumi(stack, "read the state", arguments, seconds=seconds, environment=environment)
    try:
        exported = json.loads(text)
        deployment = {**(exported["deployment"] or {})}
        if not any_format:
            formats.require_known(deployment)
    except (ValueError, KeyError, TypeError, AttributeError):
        raise ReportedError(f"the exported state of the stack {stack} cannot be parsed") from None
    return {**exported, "deployment": deployment}


def take_state_read_ahead(stack: str) -> dict[str, Any] | None:
    """Return the state without secrets if `read_ahead` has fetched it; None also after a failure.

    The next `export_state` starts Pulumi again.
    """
    if _command_line(stack, StackQuery.ENCRYPTED_STATE.value) in _STARTED.get({}):
        with ignoring(ReportedError):
            return export_state(stack, secrets=False)
    return None


def require_at_rest(stack: str, state: Mapping[str, Any]) -> None:
    """Raise ReportedError if the state has pending operations, and so must not be edited.

    The error advises a refresh, because no update would clear a pending creation.
    """
    if state["deployment"].get("pending_operations"):
        raise ReportedError(
            Text(
                "an update is running, or was interrupted, so the state was not changed. Fix: wait"
                " for its end. If it has ended, run {pulumi:cancel --stack {stack}} for any lock,"
                " then {pulumi:refresh --clear-pending-creates --stack {stack}}, which runs no"
                " step, and repeat this. If the update was creating a resource of your own, omit"
                " --clear-pending-creates, and Pulumi asks what has become of it",
                stack=stack,
            )
        )


def import_state(stack: str, state: Mapping[str, Any]) -> None:
    """Replace the stack's state with `state`, whose secrets may be plain text."""
    pending = state["deployment"].get("pending_operations") or ()
    # An import drops all pending operations. For a resource of the user's own program, the pending
    # operation is the only trace of what may have been created, so refuse the import.
    if any(is_foreign(operation["resource"]) for operation in pending):
        require_at_rest(stack, state)
    with protecting_state(stack):
        _pulumi(stack, "write the state", ["stack", "import"], stdin=json.dumps(state))


@contextmanager
def protecting_state(stack: str, *, watch: bool = False) -> Iterator[None]:
    """Keep a copy of a local state before and after a command that saves it.

    With `watch`, also keep the states in between, for a command that runs no program. Raises
    ReportedError if there is so little room that the command could destroy the state.
    """
    found = files.locate(stack)
    if not found:
        yield
        return
    keeper = Keeper(found)
    keeper.try_to_keep()
    room.require(found)
    with keeper.watching() if watch else nullcontext():
        yield
    keeper.try_to_keep()


def configuration(stack: str) -> Mapping[str, str]:
    """Return the configuration by key, with secrets in plain text and objects as JSON."""
    values = json.loads(_pulumi(stack, "read the configuration", StackQuery.CONFIGURATION.value))
    return {key: value.get("value", "") for key, value in values.items()}


def full_name(stack: str) -> str:
    """Return ORG/PROJECT/STACK of an existing stack, or of the selected stack for ""."""
    return _pulumi(stack, "find the name", ["stack", "--show-name", _FULL_NAMES]).strip()


def list_stacks(stack: str, environment: Mapping[str, str]) -> list[Mapping[str, Any]]:
    """Return the project's entries in `pulumi stack ls`, to look for a stack among them.

    Their names omit the default organization, unless `stack` names an organization itself.
    """
    arguments = ["stack", "ls", "--json", *([_FULL_NAMES] if "/" in stack else [])]
    return [*json.loads(_pulumi(stack, "look for the state", arguments, environment=environment))]


def select_stack(stack: str, *, create: bool) -> None:
    """Select the stack for this project, which also affects `pulumi` in other shells."""
    action, command = ("create the state", "init") if create else ("select the state", "select")
    _pulumi(stack, action, ["stack", command])


def check_passphrase(stack: str, stack_file: Path) -> None:
    """Check the passphrase by having Pulumi encrypt a value in a copy of the stack file.

    Reading would prove nothing, because a stack without secrets opens with any passphrase.
    """
    with tempfile.TemporaryDirectory() as folder:
        copy = Path(folder, stack_file.name)
        copy.write_bytes(stack_file.read_bytes())
        arguments = ["config", "set", "--secret", "check:value", "1", "--config-file", str(copy)]
        _pulumi(stack, "unlock the secrets", arguments)


def _pulumi(
    stack: str,
    action: str,
    arguments: Sequence[str],
    *,
    stdin: str = "",
    seconds: float = _SECONDS,
    environment: Mapping[str, str] | None = None,
) -> str:
    """Run a `pulumi` command and return its standard output. `action` names it in errors."""
    try:
        process = _run(_command_line(stack, arguments), stdin, seconds, environment)
    except FileNotFoundError:
        raise ReportedError(NOT_INSTALLED) from None
    except subprocess.TimeoutExpired:
        log_ignored()
        reason = f"timed out after {seconds:g} s"
    else:
        if process.returncode == 0:
            return str(process.stdout)
        reason = process.stderr.strip().removeprefix("error: ") or "unknown error"
        if "no stack selected" in process.stderr or "no stack named" in process.stderr:
            raise NoStackError(stack, action, reason)
    if advice := advise_on_access(reason):
        raise NoAccessError(stack, action, advice)
    if found := files.locate(stack, environment=environment or os.environ):
        reason = damage.explain(found, stack, reason) or reason
    raise PulumiError(stack, action, reason)


def _command_line(stack: str, arguments: Sequence[str]) -> tuple[str, ...]:
    return "pulumi", *arguments, "--stack", stack, "--non-interactive"


def _run(
    line: tuple[str, ...], stdin: str, seconds: float, environment: Mapping[str, str] | None
) -> subprocess.CompletedProcess[str]:
    """Run a command, or wait for the process that `read_ahead` has started for it."""
    if environment is None and (process := _STARTED.get({}).pop(line, None)):
        output = process.communicate(timeout=seconds)
        return subprocess.CompletedProcess(line, process.returncode, *output)
    if line[1:3] == ("stack", "import") and (found := files.locate(line[-2])) and found.state():
        return _run_with_lock(line, stdin, seconds, found)
    return children.run(
        [*line],
        input=stdin,
        capture_output=True,
        text=True,
        check=False,
        timeout=seconds,
        env=environment,
    )


def _run_with_lock(
    line: tuple[str, ...], stdin: str, seconds: float, found: files.StackFiles
) -> subprocess.CompletedProcess[str]:
    """Run a command that locks a local stack, and record its process in case it is killed."""
    # Import it only here, so that `read_ahead` need not wait for `psutil`.
    from etcd_component.state.local import locks

    watch = locks.EngineWatch(found)
    with (
        children.start(line, stdin=PIPE, stdout=PIPE, stderr=PIPE, text=True) as process,
        watch.watching(process),
    ):
        try:
            output = process.communicate(stdin, timeout=seconds)
        finally:
            process.kill()  # This does nothing if it has ended.
    return subprocess.CompletedProcess(line, process.returncode, *output)
