"""Runs `pulumi` so that neither a signal nor a broken pipe kills it in the middle of a step."""

import io
import os
import signal
import stat
import subprocess
import sys
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass
from functools import partial
from typing import IO, Final, TextIO

from etcd_component.cli import terminal
from etcd_component.command_lines.message_protocol import Request
from etcd_component.command_lines.pulumi_command_line import PulumiCommandLine
from etcd_component.debug_log import children, handlers
from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend
from etcd_component.state.local import files, locks

Reader = Callable[[str], None]
_PipeReader = Callable[[IO[str]], None]
_STDOUT: Final = 1
_STDERR: Final = 2


@dataclass(frozen=True, slots=True)
class PulumiExit:
    """How `pulumi` has exited. Its status may be 0 although it was interrupted."""

    status: int
    was_interrupted: bool = False


def run_in_terminal(words: Sequence[str], read_error: Reader | None = None) -> PulumiExit:
    """Run `pulumi` with its own display and questions. Raises ReportedError."""
    # Pulumi dies at once if it writes to a pipe whose reader has left, even within an update. So
    # it writes to pipes that this process reads to their end, and never to the caller's.
    output = partial(_relay, sys.stdout) if _can_break(_STDOUT) else None
    if read_error:
        return _run(words, output, partial(_read, read=read_error))
    if output and _can_break(_STDERR) and os.path.sameopenfile(_STDOUT, _STDERR):
        # Both streams go to the same place, so use one pipe, which keeps the lines in order.
        return _run(words, output, None, merges_streams=True)
    return _run(words, output, partial(_relay, sys.stderr) if _can_break(_STDERR) else None)


def _can_break(descriptor: int) -> bool:
    with ignoring(OSError):
        mode = os.fstat(descriptor).st_mode
        return stat.S_ISFIFO(mode) or stat.S_ISSOCK(mode)
    return False


def _relay(stream: TextIO, pipe: IO[str]) -> None:
    """Pass on output as it comes: Pulumi shows its progress with dots on an unfinished line."""
    while output := os.read(pipe.fileno(), io.DEFAULT_BUFFER_SIZE):
        # If our own output cannot be written, drop it and keep reading. Otherwise the pipe would
        # fill up, and Pulumi would block in the middle of the update.
        with ignoring(OSError):
            terminal.pass_on(output, stream)


def run_with_events(
    words: Sequence[str], read_event: Reader, read_error: Reader, request: Request
) -> PulumiExit:
    """Run `pulumi`, and pass on each line of its events and errors. Raises ReportedError.

    The events come through a pipe and reach no file. Pulumi replaces the secrets in them.
    """
    words = [*words, "--json", "--color", "never", "--non-interactive"]
    variables = {
        "PULUMI_ENABLE_STREAMING_JSON_PREVIEW": "true",
        # Turn this variable off: it acts like `--yes`, which Pulumi refuses in the preview of a
        # destroy.
        "PULUMI_SKIP_CONFIRMATIONS": "false",
        handlers.STEPS_VARIABLE: "1",
        **request.environment(),
    }
    output, errors = (partial(_read, read=each) for each in (read_event, read_error))
    return _run(words, output, errors, variables)


def _run(
    words: Sequence[str],
    read_output: _PipeReader | None,
    read_error: _PipeReader | None,
    variables: Mapping[str, str] | None = None,
    *,
    merges_streams: bool = False,
) -> PulumiExit:
    output, errors = (subprocess.PIPE if each else None for each in (read_output, read_error))
    errors = subprocess.STDOUT if merges_streams else errors
    watch = _prepare_watch(words)
    with (
        _start(words, output, errors, **(variables or {})) as process,
        watch.watching(process) if watch else nullcontext(),
    ):
        pairs = (process.stdout, read_output), (process.stderr, read_error)
        readers = [threading.Thread(target=read, args=[pipe]) for pipe, read in pairs if read]
        for reader in readers:
            reader.start()
        return _wait(process, readers)


def _prepare_watch(words: Sequence[str]) -> locks.EngineWatch | None:
    """Return the recorder of the engine, if the command locks a stack in a local directory."""
    line = PulumiCommandLine.parse(["pulumi", *words], {})
    stack = line.value("stack")
    if not stack or line.command == "preview" or line.value("preview-only"):
        return None
    found = files.locate(stack)
    return locks.EngineWatch(found) if found and found.state() else None


def _start(
    words: Sequence[str], output: int | None, errors: int | None, **variables: str
) -> subprocess.Popen[str]:
    # Add 127.0.0.1 to no_proxy. Otherwise the Python program would connect to Pulumi's engine
    # through an HTTP proxy.
    direct = os.environ.get("no_proxy") or os.environ.get("NO_PROXY") or "localhost"
    variables["no_proxy"] = direct if direct == "*" else f"{direct},127.0.0.1"
    try:
        return children.start(
            ["pulumi", *words],
            env=os.environ | variables,
            stdout=output,
            stderr=errors,
            encoding="utf-8",
            errors="replace",
        )
    except FileNotFoundError:
        raise ReportedError(backend.NOT_INSTALLED) from None


def _read(lines: Iterable[str], read: Reader) -> None:
    """Pass each line to `read` until the pipe ends, and raise an error of `read` only then.

    If reading stopped early, the pipe would fill up, and Pulumi would block in the middle of the
    update.
    """
    failure = None
    for line in lines:
        try:
            read(line.rstrip("\n"))
        except OSError:
            log_ignored()
            continue  # The terminal is gone, or the disk with our output is full. Drop the line.
        except Exception as error:  # noqa: BLE001 - raised below
            failure = failure or error
    if failure:
        raise failure


def _wait(process: subprocess.Popen[str], readers: Sequence[threading.Thread]) -> PulumiExit:
    was_interrupted = False
    while True:
        try:
            status = process.wait()
            for reader in readers:
                reader.join()
        except KeyboardInterrupt:
            # The terminal sends Ctrl-C to Pulumi too, so keep waiting while Pulumi ends its running
            # steps.
            pass
        except SystemExit:
            process.send_signal(signal.SIGINT)
        else:
            return PulumiExit(status, was_interrupted)
        was_interrupted = True
