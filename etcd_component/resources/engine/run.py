"""What the components of one preview or update share. A process may have many runs at once."""

import os
import shutil
import signal
import tempfile
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from contextvars import ContextVar, copy_context
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from types import FrameType

import pulumi

from etcd_component.advice.message import ShownMessages
from etcd_component.debug_log import handlers
from etcd_component.debug_log.errors import ignoring
from etcd_component.model import Cluster, Login, message_protocol
from etcd_component.model.errors import ReportedError
from etcd_component.model.stack_name import NO_ORGANIZATION
from etcd_component.observe.pulumi_arguments import Invocation, invocation
from etcd_component.plan.patroni.types import Departure, Wait
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources import sdk
from etcd_component.resources.engine import interceptor, sdk_check
from etcd_component.resources.engine.open_connections import OpenConnections
from etcd_component.resources.guards import failed_steps
from etcd_component.resources.messages import display, interruption
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.state import reading, saved_plan
from etcd_component.state.former_inputs import FormerInputs
from etcd_component.state.records.stack import StackRecord
from etcd_component.state.saved_plan import SavedPlan


@dataclass(slots=True)
class EngineRun:
    """The state before the run, and what the program has done so far."""

    previous: StackRecord = field(default_factory=StackRecord)
    former_inputs: FormerInputs = field(default_factory=FormerInputs)
    """For `rerun_triggers` alone."""
    declared: set[str] = field(default_factory=set)
    """The names of the clusters whose constructor was called."""
    reviewed: set[str] = field(default_factory=set)
    """The names of the clusters that a `Review` has spoken of."""
    clusters: dict[str, Cluster] = field(default_factory=dict, repr=False)
    """Their models by name, to check those of different calls against each other."""
    plans: dict[str, ClusterPlan] = field(default_factory=dict, repr=False)
    """A review leaves their plans here, by name, for the components to register."""
    scopes: dict[str, Future[ScopesReading]] = field(default_factory=dict)
    """A review leaves here what it reads of Patroni at the start of an update, by cluster."""
    waits: dict[str, Callable[[Sequence[Departure]], Wait | None]] = field(
        default_factory=dict, repr=False
    )
    """The review's function that asks the nodes how long some departures must wait."""
    proven: dict[str, frozenset[str]] = field(default_factory=dict)
    """By cluster, the prefixes of the scopes whose servers are ready for its change of TLS."""
    comparisons: list[Callable[[], tuple[str, bool]]] = field(default_factory=list, repr=False)
    """Each says at the end what has become of one cluster's scopes, and whether it warns."""
    commands: set[str] = field(default_factory=set)
    """The names of the steps with scripts that were registered."""
    has_acted: bool = False
    """Whether a step, a leader transfer or a delivery may have changed a machine so far."""
    will_run: dict[Login, list[Callable[[], pulumi.Output[bool]]]] = field(default_factory=dict)
    """For each Command of a login, a function that says whether the update runs it."""
    has_prerequisites: bool = False
    """Whether a cluster or the monitor waits for other resources, which may set up its logins."""
    finished: list[pulumi.Resource] = field(default_factory=list)
    """The last resource of each cluster."""
    failed: list[str] = field(default_factory=list)
    """The names of the resources that have failed so far, or were skipped because of that."""
    clean_ups: list[Callable[[], None]] = field(default_factory=list)
    """What removes temporary private keys if the run is interrupted."""
    invoked: Invocation = field(default_factory=Invocation)
    """How `pulumi` was called."""
    saved_plan: SavedPlan | None = None
    """That of `pulumi up --plan`."""
    machines: dict[str, tuple[str, int]] = field(default_factory=dict)
    """The address and the SSH port for each step, by its name, for `error_hook`."""
    error_hook: pulumi.ErrorHook | None = None
    log_hook: pulumi.ErrorHook | None = None
    omit_advice: Callable[[], None] = lambda: None
    """Withdraws the advice for Ctrl-C, because a failed step has its own."""
    warning_hook: pulumi.ResourceHook | None = None
    drift_shown: list[pulumi.Output[None]] = field(default_factory=list)
    """For each review in a preview, an Output that resolves once it has shown the drift."""
    warned: ShownMessages = field(default_factory=ShownMessages)
    """The warnings about nodes that were shown."""
    follows_deletions: bool = False
    """Whether those of deletions will be."""
    file_hashes: dict[str, str] = field(default_factory=dict)
    """The SHA-256 of each file that is uploaded, by its local path."""
    connections: OpenConnections = field(default_factory=OpenConnections, repr=False)

    @contextmanager
    def key_directory(self, prefix: str) -> Iterator[Path]:
        """A temporary directory for private keys, which an interruption removes too."""
        with tempfile.TemporaryDirectory(prefix=prefix) as directory:
            self.clean_ups.append(partial(shutil.rmtree, directory, ignore_errors=True))
            yield Path(directory)

    def has_touched(self, plan: ClusterPlan) -> bool:
        """Return whether this update may concern a cluster's clients. Ask after its delivery.

        Pulumi tells a program of no deletion, so each one that is due counts.
        """
        deletable = {e.name for e in self.previous.deletions if e.cluster == plan.cluster.name}
        deletes = deletable - self.commands or plan.deletes_instances or self.invoked.line.replaced
        return bool(self.has_acted or self.failed or deletes or plan.has_operation)

    def declare(self, name: str) -> None:
        """Note a cluster. Raises RunError for a second one of that name, whatever its parent."""
        if name in self.declared:
            raise display.run_error(
                f"the stack has two clusters named {name}. Fix: rename the new one"
            )
        self.declared.add(name)


_MOCKED: ContextVar[EngineRun] = ContextVar("run")


@contextmanager
def one_run() -> Iterator[None]:
    """Under mocks, have all components share a run of an empty stack."""
    token = _MOCKED.set(EngineRun())
    try:
        yield
    finally:
        _MOCKED.reset(token)


def current() -> EngineRun:
    """The run of the calling program; the first call reads the state. Raises RunError.

    Tests share Pulumi's mocks, so there each call gives a new run, except within `one_run`.
    """
    if sdk.is_mocked():
        # The import takes a tenth of a second.
        from etcd_component.resources.testing import mock_outputs

        mock_outputs.install()
        return _MOCKED.get(None) or EngineRun()
    return _current(partial(_read, inline=is_inline()))


@contextmanager
def reading_state() -> Iterator[None]:
    """Read the state meanwhile, which is mostly waiting for Pulumi. Raises RunError."""
    if sdk.is_mocked() or __name__ in vars(pulumi.runtime.settings.get_monitor()):
        yield
        return
    _start_log(warn=lambda _: None)  # `_current` warns.
    with ThreadPoolExecutor(1) as pool:
        state = pool.submit(copy_context().run, partial(_read, inline=is_inline()))
        yield
        _current(state.result)


def _current(read: Callable[[], reading.Past]) -> EngineRun:
    # The connection to the engine lives exactly as long as the run.
    own: dict[str, EngineRun] = vars(pulumi.runtime.settings.get_monitor())
    if __name__ not in own:
        _start_log(display.warn)
        sdk_check.require_interfaces()
        project = Path(pulumi.get_root_directory() or ".")
        invoked = invocation(project, _full_stack_name() if is_inline() else "")
        with sdk.as_run_error():
            own[__name__] = EngineRun(
                *read(), invoked=invoked, saved_plan=saved_plan.read(invoked.file("plan"))
            )
        interceptor.install()
        sdk.watch_end_of_program(own[__name__].finished)
        _watch_failures(own[__name__])
        _interrupt_quietly(own[__name__])
        _explain_interruption(own[__name__])
    return own[__name__]


def _watch_failures(run: EngineRun) -> None:
    # `destroy --run-program` skips recorded resources without any failure.
    recorded = run.previous.resources if run.invoked.line.is_update else ()
    failed_steps.watch(run.failed, {each.urn for each in recorded})


def is_inline() -> bool:
    """Whether the Automation API runs the program, without the environment of its workspace."""
    return threading.current_thread() is not threading.main_thread()


def can_hook() -> bool:
    """Whether hooks would answer. If one does not, its error may hide that of the step.

    With `--continue-on-error`, the program may end before its steps. An inline program or a package
    shares its process with other runs, so it starts no server for hooks. After Ctrl-C a hook
    may fail too, so `etcd-cluster` does their work itself, from Pulumi's events.
    """
    if message_protocol.runs_under_cli():
        return False
    if sdk.is_mocked() or pulumi.runtime.is_dry_run() or is_inline():
        return False
    is_package = pulumi.runtime.get_root_resource() is None
    return not (is_package or current().invoked.line.is_on("continue-on-error"))


def keeps_connections() -> bool:
    """Return whether the run keeps its machines' connections. `--target` may need none of them."""
    if sdk.is_mocked() or pulumi.runtime.is_dry_run():
        return False
    line = current().invoked.line
    return line.is_whole_update or not line.command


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
        # The engine's function is internal, so a later Pulumi may lack it, or answer otherwise.
        if not inline:
            with ignoring(ReportedError, OSError):
                return reading.read_export(stack)
        if isinstance(error, pulumi.RunError):
            raise
        raise sdk.unsupported_engine(f"hides the clusters in the state of {stack}") from None


def read_state() -> None:
    """Read the stack's state now. Not needed: whatever uses the state reads it."""
    current()


def _interrupt_quietly(run: EngineRun) -> None:
    """Let SIGINT have its usual effect, without tracebacks and without leaving keys behind.

    The engine interrupts a program after a failed step, and the tracebacks would hide its error.
    """
    if is_inline():
        return  # Its host handles signals.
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
