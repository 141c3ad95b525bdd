"""Measure the duration of a command, and the memory and writes of its process tree."""

import contextlib
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from dev.driver.run import Run

_INTERVAL = 1.0
"""Seconds between two memory samples. For each, the kernel walks all pages of all processes."""


class Failed(Exception):  # noqa: N818 - what happened
    """A program that is measured failed, so there is nothing to report."""


@dataclass(frozen=True, slots=True)
class Measured:
    """One run of a program."""

    seconds: float
    peak_mib: float
    """Proportional set size of the process and all its descendants, at the worst moment."""
    written_mib: float
    """What the process and all its descendants wrote to disks."""
    output: str


def measure(run: Run) -> Measured:
    """Follow a command that has just started to its end. Raises Failed with its last output."""
    with run:
        written = _written_mib()
        memory = _Memory(run.pid)
        memory.start()
        outcome = run.wait(None)
        memory.stop()
    if outcome.status != 0:
        command = " ".join(run.command)
        raise Failed(f"`{command}` failed with status {outcome.status}:\n{_reason(outcome.text)}")
    return Measured(run.duration, memory.peak_mib, _written_mib() - written, outcome.text)


def _written_mib() -> float:
    """Written by this process and by all child processes that have ended."""
    lines = Path("/proc/self/io").read_text().splitlines()
    counted = dict(line.split(": ") for line in lines)
    return int(counted["write_bytes"]) / 2**20


def _reason(text: str) -> str:
    """Pulumi's diagnostics, without the stack outputs that follow."""
    _, diagnostics, rest = text.partition("Diagnostics:\n")
    return rest.partition("Outputs:\n")[0] if diagnostics else text[-2000:]


class _Memory(threading.Thread):
    """Samples the memory of a process tree until it is stopped."""

    def __init__(self, root: int) -> None:
        super().__init__(daemon=True)
        self._root = root
        self._stopped = threading.Event()
        self.peak_mib = 0.0

    def run(self) -> None:
        while not self._stopped.wait(_INTERVAL):
            now = sum(_proportional_kib(pid) for pid in _tree(self._root)) / 1024
            self.peak_mib = max(self.peak_mib, now)

    def stop(self) -> None:
        """Stop sampling."""
        self._stopped.set()
        self.join()


def _tree(pid: int) -> Iterator[int]:
    yield pid
    with contextlib.suppress(OSError):
        for children in Path(f"/proc/{pid}/task").glob("*/children"):
            with contextlib.suppress(OSError):
                for child in children.read_text().split():
                    yield from _tree(int(child))


def _proportional_kib(pid: int) -> int:
    with contextlib.suppress(OSError):
        for line in Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines():
            if line.startswith("Pss:"):
                return int(line.split()[1])
    return 0
