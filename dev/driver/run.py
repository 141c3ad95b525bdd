"""A running command with all its processes, and its outcome."""

from __future__ import annotations

import contextlib
import os
import re
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Self

from dev.waiting import eventually

SECONDS = 400
"""Timeout of each command."""


@dataclass(frozen=True)
class Outcome:
    """Exit status and output of a command."""

    status: int
    text: str

    @property
    def counts(self) -> dict[str, int]:
        """Numbers of resources by operation (created, unchanged), from the summary."""
        summary = self.text.rpartition("Resources:\n")[2]
        operations = r"created|updated|deleted|replaced|unchanged|create|update|delete|replace"
        counts = re.findall(
            rf"^\s+(?:\S+ |\+-)?(\d+) (?:to )?({operations})$", summary, re.MULTILINE
        )
        return {operation: int(count) for count, operation in counts}

    @property
    def changed(self) -> dict[str, int]:
        """Numbers of changed resources by operation."""
        return {
            operation: count for operation, count in self.counts.items() if operation != "unchanged"
        }


class CommandError(AssertionError):
    """A command failed unexpectedly."""


class Run:
    """A command in a session of processes, such as Pulumi's engine, program and plugins.

    The end of its context kills what is left of them.
    """

    def __init__(
        self, command: list[str], directory: Path, environment: Mapping[str, str], stdin: str
    ) -> None:
        self.command = command
        self.duration = 0.0
        """Seconds from its start until `wait` saw its end."""
        self._begun = time.monotonic()
        self._process = subprocess.Popen(
            command,
            cwd=directory,
            env=dict(environment),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._process.stdin.write(stdin)
        self._process.stdin.close()
        self._lines: list[str] = []
        self._changed = threading.Condition()
        self._ended = False
        self._reader = threading.Thread(target=self._read, args=[self._process.stdout])
        self._reader.start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def _read(self, stream: IO[str]) -> None:
        for line in stream:
            with self._changed:
                self._lines.append(line)
                self._changed.notify_all()
        with self._changed:
            self._ended = True
            self._changed.notify_all()

    @property
    def text(self) -> str:
        """The output so far."""
        return "".join(self._lines)

    @property
    def pid(self) -> int:
        """ID of the process, which is also that of its session."""
        return self._process.pid

    def read_until(self, reached: Callable[[str], bool], seconds: float = SECONDS) -> bool:
        """Block until `reached` accepts the output; False if the process ended before."""
        with self._changed:
            in_time = self._changed.wait_for(lambda: reached(self.text) or self._ended, seconds)
            assert in_time, f"pulumi hangs:\n{self.text}"
            return reached(self.text)

    def wait(self, seconds: float | None = SECONDS) -> Outcome:
        """Wait until the process ends; with None, however long that takes."""
        try:
            status = self._process.wait(seconds)
        except subprocess.TimeoutExpired:
            raise CommandError(f"pulumi hangs after {seconds} s:\n{self.text}") from None
        self.duration = time.monotonic() - self._begun
        self._reader.join(10)
        return Outcome(status, self.text)

    def session_pids(self) -> list[int]:
        """PIDs of all running processes of the session."""
        return [
            int(entry.name)
            for entry in Path("/proc").iterdir()
            if entry.name.isdigit() and _session(entry) == self.pid
        ]

    def kill(self) -> None:
        """Kill the engine, the program and all plugins at once."""
        while pids := self.session_pids():
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
        self._process.wait()
        self._reader.join(10)

    def wait_until_gone(self, seconds: float) -> None:
        """Wait until all processes of the session have ended.

        The official language host does not count: it checks only every five minutes whether its
        engine still runs.
        """

        def remaining() -> list[str]:
            return [
                command
                for command in map(command_line, self.session_pids())
                if command and "/pulumi-language-python" not in command.split("\0")[0]
            ]

        eventually("the end of all processes", remaining, seconds, accept=lambda left: not left)

    def kill_engine(self) -> None:
        """Kill the engine alone, as the kernel does when memory is short."""
        self._process.kill()
        self._process.wait()


def command_line(pid: int) -> str:
    """The arguments of a process, each ended by a NUL; empty if it has ended."""
    try:
        return Path(f"/proc/{pid}/cmdline").read_text()
    except OSError:
        return ""


def _session(process: Path) -> int | None:
    """The session of a running process; None if it has ended."""
    try:
        state, _, _, session = (process / "stat").read_text().rpartition(")")[2].split()[:4]
    except OSError:
        return None
    return None if state in "ZX" else int(session)
