"""The diagnosis of an etcd process that is suspended, has reached a limit, or was killed."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import Action, Command, Remedy, by_hand
from etcd_component.shared.diagnosis.cause import DiagnosedCause, member_cause
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity
from etcd_component.shared.diagnosis.machine_readings import OUT_OF_MEMORY, SIGNALLED
from etcd_component.shared.values.sizes import format_size

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.shared.diagnosis.readings import Readings

ETCD_SUSPENDED = FindingType(
    "etcd-suspended",
    Section.PROCESSES,
    "A signal has stopped the process, or its unit is frozen. The finding has the command that"
    " resumes it.",
)
OPEN_FILES = FindingType(
    "open-files",
    Section.PROCESSES,
    "etcd is within 150 files of its limit, or fails for that reason.",
)
MEMORY_EXHAUSTED = FindingType(
    "out-of-memory",
    Section.PROCESSES,
    "etcd is within 5 % of its memory limit, or fails for that reason.",
)
START_LIMIT = FindingType(
    "start-limit",
    Section.PROCESSES,
    "A drop-in has given the unit a start limit, and systemd has given up.",
)
ETCD_KILLED = FindingType(
    "etcd-killed",
    Section.PROCESSES,
    "A signal or the OOM killer has ended etcd within the last hour, and systemd has restarted it.",
    severity=Severity.NOTE,
)

_AT_LIMIT = 0.95
_RESERVED_FILES = 150
"""The file descriptors that etcd keeps for itself.

etcd accepts no further client when only these are left (`server/embed/etcd.go`).
"""
_RECENT = 3600
"""For how many seconds after a kill the status still notes it, although etcd runs again."""


def find_suspension(name: str, seen: Readings) -> Iterator[DiagnosedCause]:
    """Yield a cause if the process exists, but is frozen or stopped by a signal."""
    process = seen.process
    if process.is_frozen:
        problem, line = "etcd's unit is frozen", f"systemctl thaw {process.name}"
    elif process.is_suspended:
        problem = "etcd's process is suspended by a signal such as SIGSTOP"
        line = f"systemctl kill -s CONT {process.name}"
    else:
        return
    remedy = Remedy("run {resume} on its node", resume=Command(line, name))
    yield member_cause(ETCD_SUSPENDED, name, problem, remedy)


def find_file_exhaustion(name: str, seen: Readings) -> Iterator[DiagnosedCause]:
    """Yield a cause if the process cannot open another file or connection."""
    process, words = seen.process, seen.ending.last_words
    if process.file_limit and process.open_files >= process.file_limit - _RESERVED_FILES:
        evidence = f"it has {process.open_files}, and its limit is {process.file_limit}"
    elif re.search("too many open files|file descriptor limit", words):
        evidence = words
    else:
        return
    limit = "the sysctl fs.file-max" if "in system" in words else "LimitNOFILE of etcd's unit"
    fix = (
        f"raise {limit} on {name} and restart etcd there, or stop the client that holds too many"
        " connections (`ss -tn` lists them)"
    )
    problem = f"etcd is at its limit of open files: {evidence}"
    yield member_cause(OPEN_FILES, name, problem, by_hand(Action.OTHER, fix, name))


def find_memory_exhaustion(name: str, seen: Readings) -> Iterator[DiagnosedCause]:
    """Yield a cause if the process lacks memory.

    The unit exempts etcd from the OOM killer, so a memory limit stalls etcd instead of killing it.
    """
    process, ending = seen.process, seen.ending
    if process.memory_limit and process.memory >= _AT_LIMIT * process.memory_limit:
        evidence = f"it has reached its unit's limit of {format_size(process.memory_limit)}"
    elif ending.kind == OUT_OF_MEMORY and not ending.is_overcome:
        evidence = str(ending)
    elif re.search("out of memory|cannot allocate memory|failed to reserve", ending.last_words):
        evidence = ending.last_words
    else:
        return
    yield member_cause(MEMORY_EXHAUSTED, name, f"out of memory: {evidence}", _more_memory(name))


def find_exit_cause(name: str, seen: Readings) -> Iterator[DiagnosedCause]:
    """Yield a cause if systemd has given up on etcd, or a note if etcd was recently killed."""
    ending = seen.ending
    # Report the start limit only if etcd logged no fatal error. After such an error, resetting the
    # limit would only let etcd fail again.
    if ending.hit_start_limit and not ending.last_words:
        problem = "systemd has given up at the start limit of etcd's unit"
        remedy = Remedy(
            "run {reset} and {start} on its node",
            reset=Command(f"systemctl reset-failed {ending.unit}", name),
            start=Command(f"systemctl start --no-block {ending.unit}", name),
        )
        last = f"; {ending}" if ending.kind else ""
        yield member_cause(START_LIMIT, name, problem + last, remedy)
    elif ending.is_overcome and ending.age < _RECENT and ending.kind in {SIGNALLED, OUT_OF_MEMORY}:
        look = f"the sender is unknown; see `journalctl --since -1h | grep -i kill` on {name}"
        remedy = (
            by_hand(Action.LOOK, look, name) if ending.kind == SIGNALLED else _more_memory(name)
        )
        yield DiagnosedCause(ETCD_KILLED, f"{ending}, and runs again", remedy, name, is_note=True)


def _more_memory(name: str) -> Remedy:
    words = (
        f"give etcd on {name} more memory: raise MemoryMax, MemoryHigh or LimitAS if its unit has"
        " one, or else free or add memory"
    )
    return by_hand(Action.OTHER, words, name)
