"""Running programs, as /proc shows them."""

from __future__ import annotations

import contextlib
import os
import re
import signal
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from etcd_component.guest.system import accounts
from etcd_component.guest.system.accounts import UnixAccount
from etcd_component.shared.io import files


class Process(NamedTuple):
    """A process, with the arguments, environment and user that it was started with."""

    pid: int
    parent: int
    ticks: int
    """The start time in clock ticks since boot, which distinguishes a reused process ID."""
    account: UnixAccount
    argv: list[str]
    environment: dict[str, str]
    directory: str
    unit: str
    """The system service whose control group it is in."""
    catches_hangup: bool

    @property
    def started(self) -> float:
        """The start time as a Unix time."""
        boot = time.time() - time.clock_gettime(time.CLOCK_BOOTTIME)
        return boot + self.ticks / os.sysconf("SC_CLK_TCK")

    @property
    def is_alive(self) -> bool:
        """Whether it still runs."""
        now = find(self.pid)
        return now is not None and now.ticks == self.ticks


def find(pid: int) -> Process | None:
    """Return a process; None if it has ended."""
    at = Path("/proc", str(pid))
    with contextlib.suppress(OSError):
        lines = accounts.read(at / "status").splitlines()
        status = {line.partition(":")[0]: line.split()[1:] for line in lines}
        account = accounts.find(status["Uid"][0])
        assert account
        unit = re.search(
            r"(?m)^(?!.*/user\.slice/).*/([^/\n]+\.service)$", accounts.read(at / "cgroup")
        )
        return Process(
            pid,
            int(status["PPid"][0]),
            int(accounts.read(at / "stat").rpartition(")")[2].split()[19]),
            account._replace(gid=int(status["Gid"][0]), groups=tuple(map(int, status["Groups"]))),
            _read_strings(at / "cmdline"),
            dict(each.partition("=")[::2] for each in _read_strings(at / "environ")),
            str((at / "cwd").readlink()),
            unit[1] if unit else "",
            bool(int(status["SigCgt"][0], 16) & 1 << signal.SIGHUP - 1),
        )
    return None


def find_running(program: str, *, in_container: bool = False) -> list[Process]:
    """Return the main processes of a program, either of this machine or of its containers."""
    found = {}
    for at in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            is_it = (
                _is_daemon(program, _read_strings(at / "cmdline"))
                and (at / "root").samefile("/") != in_container
            )
            if is_it and (process := find(int(at.name))):
                found[process.pid] = process
    return [process for _, process in sorted(found.items()) if process.parent not in found]


def arguments(program: str, argv: Sequence[str]) -> list[str]:
    """Return the words after the name of a program, which a wrapper or Python may precede."""
    for number, word in enumerate(argv, start=1):
        if Path(word).name in {program, f"{program}.py"}:
            return [*argv[number:]]
    return []


def _is_daemon(program: str, argv: list[str]) -> bool:
    names = [word.rpartition("/")[2] for word in argv if not word.startswith("-")]
    if names and "python" in names[0]:
        del names[0]
    is_brief = any(re.match("--(validate|generate|version|help)", word) for word in argv)
    return names[:1] in ([program], [f"{program}.py"]) and not is_brief


def _read_strings(path: Path) -> list[str]:
    return [os.fsdecode(each) for each in files.read_bytes(path).split(b"\0") if each]
