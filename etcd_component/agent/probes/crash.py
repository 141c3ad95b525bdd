"""Why etcd is down: a missing or full disk, or else what its own log says."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.runtime import disks, required_disks
from etcd_component.agent.system import mounts, systemd
from etcd_component.shared.space.disk import free_space
from etcd_component.shared.values.parsing import captured

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.system.systemd import UnitState

DATA, MACHINE, UNKNOWN = "data", "machine", "unknown"
_LENGTH = 300
"""Maximum length of the error message, in characters."""
_LINES = 3000
"""Number of journal lines to read."""

_MACHINE = re.compile(
    r"address already in use|cannot assign requested address|ermission denied"
    r"|operation not permitted|ead-only file system|no space left|disk quota exceeded"
    r"|too many open files|cannot allocate memory|out of memory|ertificate|x509|private key|tls:"
    r"|failed to verify flags|error verifying flags|failed to load config|flag provided"
    r"|no such host|/etc/etcd/|is not mounted|file descriptor limit"
)
_DATA = re.compile(
    r"tocommit|inconsistency|orrupt|checksum|crc mismatch|CRC mismatch|page |freelist|bolt"
    r"|invalid database|version mismatch|no snapshot|snapshot|wal:|WAL|walpb|unexpected EOF"
    r"|out of range|conflict with committed|assertion failed|unexpected fault|fatal error: fault"
    r"|file size too small|backend|database|input/output error|permanently removed|another member"
    r"|cluster ID mismatch|nil pointer|revision|unmarshal|proto:|^fenced: "
)
_NETWORK = re.compile("cannot assign requested address|no such host")
_RUNS = re.compile(r"ready to serve client requests|^Started ")
_NEXT = re.compile(r"^(Starting|Stopped) ")
_FATAL = re.compile(r'"level":"(fatal|panic)"')
_ERROR = re.compile(
    r'"level":"(error|warn)".*(failed to verify flags|failed to load config|checkInitialHashKV)'
    r'|(failed to verify flags|failed to load config|checkInitialHashKV).*"level":"(error|warn)"'
)
_NOT_STARTED = re.compile(
    r"^the data in .* belongs to another member|^the database in .* is missing|^fenced: "
)
"""Messages of `start.stamp`, which explain why etcd was not started."""
_CONSOLE = re.compile(r"^.*\t(?:fatal|FATAL|panic|PANIC)\t(.*)")
_GO = re.compile(r"^(panic|fatal error|unexpected fault address)[: ]")


@dataclass(frozen=True)
class Crash:
    """The last error of an etcd that is down; empty if it is running or was stopped."""

    text: str = ""
    """From the log: at most 300 characters."""
    is_disk_full: bool = False
    """Then `text` names the disk and the remedy instead."""

    @property
    def kind(self) -> str:
        """data, machine (other data would not fix it) or unknown; empty without a crash."""
        if not self:
            return ""
        if self.is_disk_full or _MACHINE.search(self.text):
            return MACHINE
        return DATA if _DATA.search(self.text) else UNKNOWN

    @property
    def is_local(self) -> bool:
        """Whether it is known that no repair of the network would end it."""
        return self.kind in {DATA, MACHINE} and not _NETWORK.search(self.text)

    def __bool__(self) -> bool:
        return bool(self.text)

    def __str__(self) -> str:
        if not self:
            return ""
        fix = Remedy(
            "; raise {rejoin} on its {host} to let it join again (a copy of its data is kept)",
            rejoin=Edit("etcd_rejoin", EditKind.RAISE),
        )
        return Text(
            "does not run: {text}{fix}", text=self.text, fix=fix if self.kind == DATA else ""
        )


def look(instance: Instance, state: UnitState) -> Crash:
    """Why the member is down, from its disk and its journal since the last boot."""
    if state.is_active:
        return Crash()
    if missing := required_disks.missing(instance.paths, str(instance.data), mounts.BRIEF):
        return Crash(str(missing))
    # What etcd logs then often reads like damaged data, and the journal may lack space too.
    disk = disks.of_instance(instance)[0]
    if disk.is_full(is_running=False):
        text = Text(
            "its data disk is {lack}: {disk}; {fix}",
            lack=disk.lack,
            disk=disk,
            fix=free_space(disk),
        )
        return Crash(text, is_disk_full=True)
    return in_journal(instance.paths.unit)


def in_journal(unit: str) -> Crash:
    """The last error that a unit has logged since the last boot."""
    return read(systemd.journal(unit, _LINES, this_boot=True))


def read(journal: str) -> Crash:
    """The crash in the journal of a unit that is down (messages only)."""
    return Crash(last_words(journal.splitlines())[:_LENGTH])


def last_words(lines: Iterable[str]) -> str:
    """The last fatal error in etcd's journal; empty if etcd was ready after it."""
    message, is_known = "", False
    for line in lines:
        if _RUNS.search(line):
            message, is_known = "", False
        elif _NEXT.search(line):
            is_known = False
        elif _FATAL.search(line) or _ERROR.search(line):
            # The log line has more details than the panic that follows it.
            error = _value(line, "error")
            message = _value(line, "msg") + (f": {error}" if error else "") or message
            is_known = True
        elif _NOT_STARTED.search(line):
            message, is_known = line, True
        elif console := _CONSOLE.match(line):
            message, is_known = console[1] or message, True
        elif _GO.search(line):
            message = message if is_known else line
            is_known = True
    return message


def _value(line: str, name: str) -> str:
    value = captured(rf'"{name}":"((?:[^"\\]|\\.)*)', line)
    return re.sub(r"\\[nt]", " ", value.replace('\\"', "'"))
