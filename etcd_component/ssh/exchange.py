"""Sends a remote command its input and collects its output.

The input may begin with a program, which the command declines if its machine already has a copy.
It may also be held back until the command has printed what shows that it is safe to send.
"""

import io
import os
import re
import selectors
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import BinaryIO

from etcd_component.debug_log.errors import ignoring

_ANSWER = re.compile(rb"etcd-offer-(accepted|declined)\r?\n")
_ANSWER_SECONDS = 8
_CHUNK = 64 * 1024


@dataclass(frozen=True, slots=True, repr=False)
class ProgramOffer:
    """An input that starts with a program which the machine may already have.

    The command first prints whether it accepts or declines the program. If it declines, a newline
    is sent instead. Asking within the same command avoids a second login, which would count towards
    a firewall's rate limit. Without an answer, the program is sent after a while, because a forced
    command may hold back the output, or wait for the end of its input.
    """

    program: bytes
    rest: BinaryIO


@dataclass(frozen=True, slots=True, repr=False)
class HeldInput:
    """An input that is sent only after the command has printed a mark, and `check` has passed."""

    content: bytes | ProgramOffer
    mark: re.Pattern[str]
    check: Callable[[str], object]
    """Gets the output up to the end of the mark. Raises InspectionError to send nothing."""
    seconds: float
    """The time for the mark, from the login on. It does not count towards the command's timeout.

    With 0, the mark must come within that timeout.
    """


Input = bytes | ProgramOffer | HeldInput


def communicate(
    process: subprocess.Popen[bytes], stdin: Input, seconds: float, login_mark: str = ""
) -> tuple[bytes, bytes]:
    """Send the input and return stdout and stderr, like `Popen.communicate`.

    The answer to an offer is removed from the output. `login_mark` is the output that proves the
    login. Raises what the check of a `HeldInput` does.
    """
    if isinstance(stdin, bytes):
        return process.communicate(stdin, timeout=seconds)
    with selectors.DefaultSelector() as selector:
        pipes = _Pipes(process, selector, seconds)
        if isinstance(stdin, HeldInput):
            stdin = pipes.release(stdin, login_mark)
        if isinstance(stdin, bytes):
            pipes.send(io.BytesIO(stdin))
        else:
            is_declined = pipes.is_declined(min(_ANSWER_SECONDS, seconds / 3))
            pipes.send(io.BytesIO(b"\n" if is_declined else stdin.program), stdin.rest)
        return pipes.finish()


class _Pipes:
    """The pipes of a process. Each wait reads the output, and may raise TimeoutExpired."""

    def __init__(
        self, process: subprocess.Popen[bytes], selector: selectors.BaseSelector, seconds: float
    ) -> None:
        self._process, self._selector, self._seconds = process, selector, seconds
        self._deadline = time.monotonic() + seconds
        self._stdout, self._stderr = bytearray(), bytearray()
        for pipe, output in (process.stdout, self._stdout), (process.stderr, self._stderr):
            assert pipe
            selector.register(pipe, selectors.EVENT_READ, (pipe, output))

    def release(self, held: HeldInput, login_mark: str) -> bytes | ProgramOffer:
        """Return the content once its check has passed; nothing if the output has no mark."""
        self._read_until(re.compile(re.escape(login_mark)))
        seconds, left = self._seconds, self._deadline - time.monotonic()
        if held.seconds:
            self._seconds, self._deadline = held.seconds, time.monotonic() + held.seconds
        if (printed := self._read_until(held.mark)) is None:
            return b""
        held.check(printed)
        if held.seconds:
            self._seconds, self._deadline = seconds, time.monotonic() + left
        return held.content

    def _read_until(self, mark: re.Pattern[str]) -> str | None:
        """Return the output up to the end of a mark; None if it ends without one."""
        while not (found := mark.search(self._stdout.decode(errors="replace"))):
            if not self._selector.get_map():
                return None
            self._wait(self._deadline)
        return found.string[: found.end()]

    def is_declined(self, seconds: float) -> bool:
        """Return whether the command declines the offer within this time."""
        until = time.monotonic() + seconds
        while not (answer := _ANSWER.search(self._stdout)):
            if not self._selector.get_map() or time.monotonic() >= until:
                return False
            self._wait(until)
        return answer[1] == b"declined"

    def send(self, *sources: BinaryIO) -> None:
        """Write the sources as far as the command reads them, and close its input."""
        pipe = self._process.stdin
        assert pipe
        os.set_blocking(pipe.fileno(), False)
        self._selector.register(pipe, selectors.EVENT_WRITE)
        with ignoring(BrokenPipeError):
            for source in sources:
                chunk = b""
                while chunk := chunk or source.read(_CHUNK):
                    if self._wait(self._deadline):
                        with ignoring(BlockingIOError):
                            chunk = chunk[os.write(pipe.fileno(), chunk) :]
        self._selector.unregister(pipe)
        pipe.close()

    def finish(self) -> tuple[bytes, bytes]:
        """Wait for the end of the process; return its stdout and stderr."""
        while self._selector.get_map():
            self._wait(self._deadline)
        self._process.wait(self._deadline - time.monotonic())
        return self._output()

    def _output(self) -> tuple[bytes, bytes]:
        return _ANSWER.sub(b"", bytes(self._stdout), count=1), bytes(self._stderr)

    def _wait(self, until: float) -> bool:
        """Wait for any pipe, and read what has arrived. Return whether stdin is writable."""
        if time.monotonic() >= self._deadline:
            raise subprocess.TimeoutExpired("ssh", self._seconds, *self._output())
        has_room = False
        for key, _ in self._selector.select(until - time.monotonic()):
            if key.fileobj is self._process.stdin:
                has_room = True
                continue
            pipe, output = key.data
            if chunk := os.read(key.fd, _CHUNK):
                output.extend(chunk)
            else:
                self._selector.unregister(pipe)
                pipe.close()
        return has_room
