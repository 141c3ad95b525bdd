"""The code around every command (the frame): command line, locks, time limit and errors.

A step is a command that `pulumi up` runs. A machine is claimed if a file on it names the stack and
the instance that own it, which keeps other stacks from changing it.
"""

from __future__ import annotations

import contextlib
import gc
import importlib
import os
import signal
import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, Generic, NamedTuple

from etcd_component.agent.runtime.options import NodeOptions, Options
from etcd_component.agent.runtime.parsing import parse
from etcd_component.agent.system import locking, process
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.errors import ApiError, is_transient
from etcd_component.shared.diagnosis.symptom import CauseScope, SymptomRefusal
from etcd_component.shared.io import local_faults, output
from etcd_component.shared.io.output import Refusal, complain, refuse
from etcd_component.shared.io.printable import printable
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.operations.verdict import LeaveAlone, Proceed, RefuseVerdict
from etcd_component.shared.protocol.result import Result

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from typing_extensions import TypeVar

    from etcd_component.shared.operations.verdict import Verdict

    _Options_co = TypeVar("_Options_co", bound=Options, covariant=True, default=NodeOptions)
else:
    # Python has defaults of type variables only from 3.13.
    from typing import TypeVar

    _Options_co = TypeVar("_Options_co", covariant=True)


_TIMED_OUT = 124
"""The exit status after a timeout, the same as timeout(1)."""


_GRACE = 10
"""Seconds that a run has to clean up after its time limit."""


class TimeLimit(BaseException):
    """The run exceeded its time limit. Not an Exception, so that no handler catches it."""


class Stopped(BaseException):
    """The run received SIGTERM. Not an Exception, so that no handler starts a rollback."""


class Subcommand(NamedTuple):
    """A subcommand, and how the frame runs it."""

    module: str
    """The command's function, as `MODULE:FUNCTION` below `etcd_component.agent`.

    Without `:FUNCTION`, the function is `run`.
    """
    help: str
    """The help text, on one line."""
    options: type[Options] = NodeOptions
    authorize: str = ""
    """A function to use instead of `Program.authorize`, in the format of `module`."""
    for_people: bool = False
    """Whether people run the command by hand; the others are called by `pulumi up`."""
    limit: int = 120
    """The time limit in seconds. With 0 the command has no limit, and the frame takes no locks."""
    locks: tuple[str, ...] = ("{cluster}",)
    removes: bool = False
    """Whether the command removes something, and so succeeds if its instance is not here."""
    needs_root: bool = True
    claimed: bool = True
    """Whether the command runs only if the machine is claimed for its instance."""
    raw: bool = False
    """Whether the command passes its arguments and environment on to another program."""

    def load(self) -> Callable[[Run[Any]], None]:
        """Import and return the command's function."""
        function: Callable[[Run[Any]], None] = _load(self.module)
        return function


class Program(NamedTuple):
    """One of the programs `etcd-node` and `etcd-monitor`."""

    name: str
    directory: Path
    """The program's directory below /run, which holds its locks."""
    about: str
    commands: Mapping[str, Subcommand]
    authorize: str
    """The function that authorizes a run, in the format of `Subcommand.module`."""
    last_words: Callable[[Run[Any]], str]
    """A function that returns the log lines to show after a timeout."""
    notes: str = ""
    require_known_format: Callable[[Options], None] = lambda _: None
    """Raises Refusal if the machine has files of a release whose format is unknown."""
    recorded_terms: Callable[[Any], str] = lambda _: ""
    """Takes a run's options, and returns the --terms (the wording of messages) in the claim."""
    require_disks: Callable[[Run[Any]], None] = lambda _: None
    """Raises Refusal if a command would change a claimed machine while a disk is missing."""
    explain: str = ""
    """The function that diagnoses why a step failed, in the format of `Subcommand.module`."""
    around: Callable[[Run[Any]], contextlib.AbstractContextManager[Any]] = contextlib.nullcontext
    """The context in which a command is authorized, and in which its function runs."""


@dataclass(frozen=True)
class Run(Generic[_Options_co]):
    """One run of a program.

    A function that needs more than `NodeOptions` declares that in its annotation:
    `Run[PeerOptions]`.
    """

    program: Program
    word: str
    """The name of the command."""
    command: Subcommand
    options: _Options_co
    waits: Waits
    argv: tuple[str, ...] = ()
    """The arguments of a raw command."""
    _read: list[str] = field(default_factory=list, repr=False)
    result: Result = field(default_factory=Result)
    """The result of a step, in which the command records what it did."""

    @property
    def paths(self: Run[NodeOptions]) -> Paths:
        """The paths of the cluster's instance. Raises Refusal for an invalid cluster name."""
        return Paths(self.options.cluster)

    @property
    def limit(self) -> int:
        """The time limit in seconds; 0 for none."""
        return int(self.waits.limit) or self.command.limit

    @property
    def has_result(self) -> bool:
        """Whether the run prints a result: steps of an update do, except removals."""
        return bool(self.options.owner) and not (self.command.for_people or self.command.removes)

    @property
    def stdin(self) -> str:
        """The text of standard input. It may contain secrets."""
        if not self._read:
            self._read.append(sys.stdin.buffer.read().decode(errors="replace"))
        return self._read[0]


def main(program: Program, argv: Sequence[str]) -> int:
    """Run a program with command-line arguments. Returns its exit status."""
    run: Run[Options] | None = None
    command = program.commands.get(argv[0]) if argv else None
    if command is None or not command.raw:
        os.umask(0o022)
        process.clean_environment()
    try:
        if not argv or argv[0] in {"help", "-h", "--help"}:
            print(usage(program))
            return 0
        run = _parse_command_line(program, argv)
        _execute(run)
    except Refusal as refusal:
        text = (
            _explain_failure(run, refusal.problem, refusal.scope)
            if isinstance(refusal, SymptomRefusal)
            else ""
        )
        _fail(program, text or str(refusal), refusal.details)
        return refusal.status
    except (Stopped, KeyboardInterrupt):
        text = f"stopped while {output.current_activity()}; it is safe to run this again"
        return _fail(program, text)
    except TimeLimit:
        assert run is not None
        symptom = f"gave up after {run.limit} s while {output.current_activity()}"
        text = _explain_failure(run, symptom, CauseScope.UNKNOWN)
        _fail(program, text or _timeout_message(run), program.last_words(run))
        return _TIMED_OUT
    except ApiError as error:
        text = f"failed while {output.current_activity()}: " + str(error)
        scope = CauseScope.ANY if is_transient(error) else CauseScope.UNKNOWN
        return _fail(program, _explain_failure(run, text, scope) or text + ". Run this again")
    except BrokenPipeError:
        # The reader of the output has closed the pipe. Redirect the output to /dev/null, so that
        # Python's flush at exit does not fail again.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 1
    except OSError as error:
        return _fail(program, describe_os_error(error))
    return 0


def describe_os_error(error: OSError) -> str:
    """Return the message of a run that an error of this machine has ended."""
    return f"failed while {output.current_activity()}: {local_faults.describe(error)}"


def _parse_command_line(program: Program, argv: Sequence[str]) -> Run[Options]:
    command = program.commands.get(argv[0])
    if command is None:
        complain(usage(program))
        refuse(f"there is no subcommand `{argv[0]}`")
    if command.raw:
        return Run(program, argv[0], command, command.options(), Waits(), tuple(argv[1:]))
    options = parse(command.options, program.name, argv, command.help)
    if command.needs_root and os.geteuid() != 0:
        refuse("only root can do this; run it with sudo")
    with output.refusing(ValueError):
        waits = Waits.from_environment()
    return Run(program, argv[0], command, options, waits)


def _execute(run: Run[Options]) -> None:
    command = run.command
    if command.needs_root:
        run.program.require_known_format(run.options)
        output.use_terms(run.options.terms or run.program.recorded_terms(run.options))
    function = command.load()
    output.use_annotations(enabled=bool(run.options.owner) and not command.for_people)
    authorize = _load(command.authorize or run.program.authorize) if command.claimed else None
    gc.freeze()
    gc.enable()
    if command.limit:
        signal.signal(signal.SIGTERM, _stop)
        for name in command.locks:
            lock = name.format(cluster=getattr(run.options, "cluster", ""))
            locking.hold(run.program.directory, lock, run.program.name, run.waits.lock)
        _set_limit(run)
    with run.program.around(run):
        verdict: Verdict = authorize(run) if authorize else Proceed()
        if isinstance(verdict, RefuseVerdict):
            refuse(verdict.reason)
    if isinstance(verdict, LeaveAlone):
        output.say(verdict.reason)
    else:
        if command.limit and command.claimed:
            run.program.require_disks(run)
        with run.program.around(run):
            function(run)
    signal.alarm(0)
    if command.limit:
        if run.options.owner and output.warnings():
            _log(output.annotated_warnings())
        output.prove(run.program.name, run.word, _result(run))


def _log(warnings: Sequence[str]) -> None:
    """Write warnings to the journal. A failure to do so does not fail the step."""
    lines = "\n".join([*warnings, ""]).encode()
    process.run("systemd-cat", "-t", output.JOURNAL_TAG, "-pwarning", stdin=lines, seconds=_GRACE)


def _result(run: Run[Options]) -> str:
    """Return the lines of the result; empty for a run that has none."""
    if not run.has_result:
        return ""
    run.result.apply({**vars(run.options), "run": os.urandom(4).hex()})
    return run.result.encode()


def _stop(_signal: int, _frame: Any) -> None:
    raise Stopped


def _load(reference: str) -> Any:
    module, _, name = reference.partition(":")
    return getattr(importlib.import_module(f"etcd_component.agent.{module}"), name or "run")


def _set_limit(run: Run[Options]) -> None:
    def be_gone(_signal: int, _frame: Any) -> None:
        os.write(2, f"{run.program.name}: {printable(_timeout_message(run))}\n".encode())
        os._exit(_TIMED_OUT)

    def give_up(_signal: int, _frame: Any) -> None:
        # The cleanup may block too, so a second alarm ends the process.
        signal.signal(signal.SIGALRM, be_gone)
        signal.alarm(_GRACE)
        raise TimeLimit

    signal.signal(signal.SIGALRM, give_up)
    signal.alarm(run.limit)


def _timeout_message(run: Run[Options]) -> str:
    doing = output.current_activity()
    return f"gave up after {run.limit} s while {doing}; it is safe to run this again"


def _explain_failure(run: Run[Options] | None, symptom: str, scope: CauseScope) -> str:
    """Return the message of a failed step with the cause that the probes find, or ""."""
    if run is None or not (run.program.explain and run.command.limit):
        return ""
    # Suspend the run's time limit, because the probes have their own.
    remaining = signal.alarm(0)
    try:
        return str(_load(run.program.explain)(run, symptom, scope))
    except (OSError, Refusal, Stopped, KeyboardInterrupt):
        return ""
    finally:
        signal.alarm(remaining and _GRACE)


def _fail(program: Program, text: str, details: str = "") -> int:
    sys.stdout.flush()
    output.conclude(f"{program.name}: " + text, details)
    return 1


def usage(program: Program) -> str:
    """Return the help text: commands for people first, then those that `pulumi up` calls."""
    width = max(map(len, program.commands)) + 2

    def listed(*, for_people: bool) -> str:
        return "\n".join(
            f"  {name.ljust(width)}{command.help}"
            for name, command in program.commands.items()
            if command.for_people == for_people
        )

    return (
        f"usage: {program.name} COMMAND [options]\n\n{program.about}\n\nFor people:\n"
        f"{listed(for_people=True)}\n\nCalled by `pulumi up`, which knows their order:\n"
        f"{listed(for_people=False)}\n{program.notes}"
    )
