"""Slow down the disk of a member."""

from __future__ import annotations

import contextlib
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from dev.driver.run import command_line
from dev.lab import Lab, cgroups, check


def etcd_process(lab: Lab, number: int) -> int:
    """The ID of etcd's process on this node, as the host sees it."""
    (etcd,) = (
        process.pid
        for process in cgroups.members(lab.naming, number)
        if Path(command_line(process.pid).split("\0")[0]).name == "etcd"
    )
    return etcd


@contextlib.contextmanager
def slow_disk(lab: Lab, number: int, seconds: float) -> Iterator[None]:
    """Delay each fdatasync of etcd on this node by so many seconds, as an overloaded disk does."""
    etcd = etcd_process(lab, number)
    delay = f"inject=fdatasync:delay_enter={round(seconds * 1_000_000)}"
    with subprocess.Popen(
        [strace(), "-f", "-qq", "-o/dev/null", "-etrace=fdatasync", f"-e{delay}", f"-p{etcd}"]
    ) as tracing:
        try:
            yield
            assert tracing.poll() is None, "strace ended, so the disk was not slow all the time"
        finally:
            tracing.terminate()


def strace() -> str:
    check.install(lambda: [] if shutil.which("strace") else ["strace"], print)
    return "strace"
