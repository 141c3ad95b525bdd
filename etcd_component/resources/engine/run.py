"""The state that the components of one preview or update share.

One process may have many runs at once.
"""

import os
import shutil
import signal
import tempfile
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from contextvars import ContextVar, copy_context
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from types import FrameType
from typing import TypeVar, cast

import pulumi

from etcd_component.command_lines import message_protocol
from etcd_component.command_lines.stack_name import NO_ORGANIZATION
from etcd_component.debug_log import handlers
from etcd_component.debug_log.errors import ignoring
from etcd_component.model.errors import ReportedError
from etcd_component.observe.pulumi_arguments import Invocation, invocation
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources import sdk
from etcd_component.resources.engine import interceptor, sdk_check
from etcd_component.resources.engine.capabilities import Capabilities
from etcd_component.resources.engine.open_connections import OpenConnections
from etcd_component.resources.engine.registered_steps import RegisteredSteps
from etcd_component.resources.guards import failed_steps, last_whole_state
from etcd_component.resources.messages import display, interruption
from etcd_component.state import reading, saved_plan
from etcd_component.state.former_inputs import FormerInputs
from etcd_component.state.local import locks
from etcd_component.state.local.files import StackFiles
from etcd_component.state.records.secrets_provider import SecretsProvider
from etcd_component.state.records.stack import StackRecord
from etcd_component.state.saved_plan import SavedPlan

_State = TypeVar("_State")


@dataclass(slots=True)
class EngineRun:
    """One preview or update: its inputs, its progress, and what to release at its end."""

    previous: StackRecord = field(default_factory=StackRecord)
    """The stack's state before this run."""
    former_inputs: FormerInputs = field(default_factory=FormerInputs)
    """The recorded inputs of the steps. Only `rerun_triggers` reads them."""
    secrets_provider: SecretsProvider | None = None
    """What encrypts the state's secrets; None if the program cannot export the state."""
    capabilities: Capabilities = field(default_factory=Capabilities.detect, kw_only=True)
    """What this run can use. It is decided here, once."""
    invoked: Invocation = field(default_factory=Invocation)
    """How `pulumi` was called."""
    saved_plan: SavedPlan | None = None
    """The plan that was passed to `pulumi up --plan`."""
    state_files: StackFiles | None = None
    """The files of the state, if it is in a local directory."""
    copy_guard: last_whole_state.CopyGuard | None = None
    """The keeper of the last whole state, in an update with `state_files`."""

    has_acted: bool = False
    """Whether this run may have changed a machine so far.

    A step, a leader transfer and the delivery of files to a client's server all count.
    """
    finished: list[pulumi.Resource] = field(default_factory=list)
    """The resource `finished` of each cluster, and a monitor that has a review of its own."""
    under_way: list[pulumi.Resource] = field(default_factory=list)
    """The resource `finished` of each cluster whose steps run."""
    failed: list[str] = field(default_factory=list)
    """The names of the resources that have failed so far, or were skipped because of that."""

    connections: OpenConnections = field(default_factory=OpenConnections, repr=False)
    """The SSH connections that stay open between steps."""
    clean_ups: list[Callable[[], None]] = field(default_factory=list)
    """The functions that remove temporary private keys if the run is interrupted."""
    omit_advice: Callable[[], None] = lambda: None
    """A function that cancels the message which would advise the user after Ctrl-C.

    It is called when a step fails, because the step's error has its own advice.
    """

    _states: dict[type, object] = field(default_factory=dict, repr=False)

    def state(self, kind: type[_State]) -> _State:
        """Return this run's only instance of a class, which is created at its first use.

        A module keeps its state this way instead of in a global variable, which the concurrent
        runs of the Automation API would share.
        """
        # `setdefault` is atomic, so callers in several threads get the same instance.
        return cast("_State", self._states.setdefault(kind, kind()))

    @contextmanager
    def key_directory(self, prefix: str) -> Iterator[Path]:
        """Yield a temporary directory for private keys, which is also removed on SIGINT."""
        with tempfile.TemporaryDirectory(prefix=prefix) as directory:
            self.clean_ups.append(partial(shutil.rmtree, directory, ignore_errors=True))
            yield Path(directory)

    def may_affect_clients(self, plan: ClusterPlan) -> bool:
        """Return whether this update may have affected a cluster's clients.

        Call this after the clients' files were delivered to their servers. Pulumi does not report
        deletions to a program, so each deletion that is due counts as done.
        """
        deletable = {e.name for e in self.previous.deletions if e.cluster == plan.cluster.name}
        deleted = deletable - self.state(RegisteredSteps).names
        deletes = deleted or plan.deletes_instances or self.invoked.line.replaced
        return bool(self.has_acted or self.failed or deletes or plan.has_operation)


_MOCKED: ContextVar[EngineRun] = ContextVar("run")


@contextmanager
def share_mocked_run() -> Iterator[None]:
    """Make all components under mocks share one run of an empty stack."""
    token = _MOCKED.set(EngineRun())
    try:
        yield
    finally:
        _MOCKED.reset(token)


def current() -> EngineRun:
    """Return the run of the calling program. The first call reads the state. Raises RunError.

    Tests share Pulumi's mocks, so under mocks each call returns a new run, except within
    `share_mocked_run`.
    """
    if begun := _find_begun():
        return begun
    capabilities = Capabilities.detect()
    if capabilities.has_engine:
        return _begin(capabilities, partial(_read, inline=is_inline()))
    if not capabilities.has_stack:
        return EngineRun(capabilities=capabilities)
    # Imported only here, because the import takes a tenth of a second.
    from etcd_component.resources.testing import mock_outputs

    mock_outputs.install()
    return _MOCKED.get(None) or EngineRun(capabilities=capabilities)


@contextmanager
def read_state_in_background() -> Iterator[None]:
    """Read the state in a thread while the body of the `with` runs. Raises RunError.

    This saves time, because the read mostly waits for Pulumi.
    """
    capabilities = Capabilities.detect()
    if _find_begun() or not capabilities.has_engine:
        yield
        return
    _start_log(warn=lambda _: None)  # `_begin` shows any warning later.
    with ThreadPoolExecutor(1) as pool:
        state = pool.submit(copy_context().run, partial(_read, inline=is_inline()))
        _record_engine(_find_invocation())
        yield
        if not _find_begun():
            _begin(capabilities, state.result)


def _find_begun() -> EngineRun | None:
    """Return the engine's run, if it has begun."""
    monitor = pulumi.runtime.settings.get_monitor()
    return vars(monitor).get(__name__) if monitor else None


def _begin(capabilities: Capabilities, read: Callable[[], reading.Past]) -> EngineRun:
    """Begin a run of the engine: read its state, and install what watches it. Raises RunError."""
    _start_log(display.warn)
    sdk_check.require_interfaces()
    invoked = _find_invocation()
    _record_engine(invoked)
    with sdk.as_run_error():
        run = EngineRun(
            *read(),
            capabilities=capabilities,
            invoked=invoked,
            saved_plan=saved_plan.read(invoked.file("plan")),
        )
    # Store the run on the resource monitor, which lives exactly as long as the run.
    vars(pulumi.runtime.settings.get_monitor())[__name__] = run
    interceptor.install()
    sdk.watch_end_of_program(run.finished, run.under_way)
    _keep_whole_state(run)
    _watch_failures(run)
    _interrupt_quietly(run)
    _explain_interruption(run)
    return run


def _find_invocation() -> Invocation:
    project = Path(pulumi.get_root_directory() or ".")
    return invocation(project, _full_stack_name() if is_inline() else "")


def _record_engine(invoked: Invocation) -> None:
    """Record which process holds the stack's lock, so that `recover` can prove its end."""
    # `pulumi up` holds the lock during its preview too. `pulumi preview` takes none.
    is_up = invoked.line.command in {"up", "update"}
    if pulumi.runtime.is_dry_run() and not is_up:
        return
    if found := last_whole_state.find_files(_full_stack_name(), invoked, is_inline=is_inline()):
        # The search for the engine omits process 1, which the engine may be in a container.
        locks.record_holder(found, invoked.pid or 1)


def _keep_whole_state(run: EngineRun) -> None:
    found = last_whole_state.find_files(_full_stack_name(), run.invoked, is_inline=is_inline())
    run.state_files = found
    if not found:
        last_whole_state.warn_of_unknown_backend(run.invoked, is_inline=is_inline())
    elif not pulumi.runtime.is_dry_run():
        run.copy_guard = last_whole_state.CopyGuard(found, stack_name())


def _watch_failures(run: EngineRun) -> None:
    # Count a skipped resource as failed only in an update. `destroy --run-program` skips recorded
    # resources although nothing has failed.
    recorded = run.previous.resources if run.invoked.line.is_update else ()
    failed_steps.watch(run.failed, {each.urn for each in recorded})


def is_inline() -> bool:
    """Return whether the Automation API runs the program inline.

    An inline program does not have the environment variables of its workspace.
    """
    return threading.current_thread() is not threading.main_thread()


def can_hook() -> bool:
    """Return whether this run can use resource hooks.

    A hook that does not answer causes an error that may hide the step's own error. So besides
    previews and mocks, there are no hooks in these cases:

    - With `--continue-on-error`, because the program may end before its steps.
    - In an inline program or a package, which shares its process with other runs and so starts
      no server for hooks.
    - Under `etcd-cluster`, because a hook may fail after Ctrl-C. That command does the work of the
      hooks itself, from Pulumi's events.
    """
    if message_protocol.runs_under_cli():
        return False
    if not current().capabilities.changes_machines or is_inline():
        return False
    is_package = pulumi.runtime.get_root_resource() is None
    return not (is_package or current().invoked.line.is_on("continue-on-error"))


def keeps_connections() -> bool:
    """Return whether the run keeps SSH connections to its machines open.

    A limited update, such as with `--target`, does not, because it may need no connection.
    """
    run = current()
    line = run.invoked.line
    return run.capabilities.changes_machines and (line.is_whole_update or not line.command)


def stack_name() -> str:
    """Return the stack's name for a command line. Only Pulumi Cloud has real organizations."""
    organization, stack = pulumi.get_organization(), pulumi.get_stack()
    return f"{organization}/{stack}" if organization and organization != NO_ORGANIZATION else stack


def _full_stack_name() -> str:
    return f"{pulumi.get_organization()}/{pulumi.get_project()}/{pulumi.get_stack()}"


def _start_log(warn: Callable[[str], None]) -> None:
    variables = handlers.FILE_VARIABLE, handlers.RELAY_VARIABLE
    handlers.write_to(handlers.file_writers(*variables, warn=warn))


def _read(*, inline: bool) -> reading.Past:
    stack = _full_stack_name()
    may_export = not inline or "PULUMI_BACKEND_URL" in os.environ
    try:
        return reading.read(stack, sdk.resource_outputs, may_export=may_export, verify=not inline)
    except (pulumi.RunError, reading.IncompleteAnswerError) as error:
        # The engine's function is internal, so a later Pulumi may lack it or change its answer.
        # Fall back on an export of the state.
        if not inline:
            with ignoring(ReportedError, OSError):
                return reading.read_export(stack)
        if isinstance(error, pulumi.RunError):
            raise
        raise sdk.unsupported_engine(f"hides the clusters in the state of {stack}") from None


def _interrupt_quietly(run: EngineRun) -> None:
    """Let SIGINT have its usual effect, without tracebacks and without leaving keys behind.

    The engine interrupts a program after a failed step, and the tracebacks would hide its error.
    """
    if is_inline():
        return  # The program that embeds this run handles signals.
    former = signal.getsignal(signal.SIGINT)

    def interrupted(number: int, _: FrameType | None) -> None:
        for clean_up in run.clean_ups:
            clean_up()
        signal.signal(number, signal.SIG_DFL if former is signal.default_int_handler else former)
        signal.raise_signal(number)

    signal.signal(signal.SIGINT, interrupted)


def _explain_interruption(run: EngineRun) -> None:
    """Prepare the advice for Ctrl-C, if this process is a program that `pulumi up` has started."""
    is_program = not is_inline() and pulumi.runtime.get_root_resource() is not None
    is_update = run.invoked.line.is_update and not pulumi.runtime.is_dry_run()
    # `etcd-cluster up` gives its own advice.
    if is_program and is_update and not message_protocol.runs_under_cli():
        run.omit_advice = interruption.advise_if_stopped()
