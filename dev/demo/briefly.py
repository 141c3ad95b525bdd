"""One line of progress in place of a command's steps: `python -m dev.demo.briefly PHASE LOG ...`.

Warnings, errors and the closing lines are printed. The file LOG gets everything.
"""

from __future__ import annotations

import contextlib
import os
import re
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.cli import progress, terminal

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

_STEPS = {
    "nodes": re.compile("."),
    # A step's line begins with the name of its member or cluster: see `transcript.prefix_subject`.
    "cluster": re.compile(r"\w+-\S+ |(?!warning|error)[a-z]\w*: "),
}
_PROGRESS = re.compile(r"\[\d+ s\] ")


def run(phase: str, log: Path, command: Sequence[str]) -> int:
    """Run the command to its end, also after a signal; return its exit status."""
    with (
        open(log, "w", buffering=1, encoding="utf-8", opener=_private) as file,
        progress.show("Starting", in_logs=True) as shown,
        subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, encoding="utf-8"
        ) as process,
        ThreadPoolExecutor(1) as pool,
    ):
        # The terminal sends Ctrl-C to the command too, and Pulumi needs time to stop.
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        for number in (signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, lambda received, _: process.send_signal(received))

        def logged(lines: Iterable[str] | None) -> Iterator[str]:
            for line in lines or ():
                file.write(line)
                yield line.rstrip("\n")

        errors = pool.submit(_pass_errors, logged(process.stderr))
        _pass_output(logged(process.stdout), _STEPS[phase], shown)
        errors.result()
    return process.returncode if process.returncode >= 0 else 128 - process.returncode


def _private(path: str, flags: int) -> int:
    return os.open(path, flags, 0o600)


def _pass_output(lines: Iterable[str], step: re.Pattern[str], shown: progress.Progress) -> None:
    is_closing = False
    for line in lines:
        is_closing |= not line
        if step.match(line) and not is_closing:
            shown.update(line)
        else:
            with contextlib.suppress(OSError):  # The update goes on if the reader has gone.
                terminal.paragraphs(line)


def _pass_errors(lines: Iterable[str]) -> None:
    for line in lines:
        if not _PROGRESS.match(line):
            with contextlib.suppress(OSError):
                terminal.say(line)


if __name__ == "__main__":
    sys.exit(run(sys.argv[1], Path(sys.argv[2]), sys.argv[3:]))
