"""Finding out why etcd is down: a missing or full disk, or else the error in its log."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.runtime import disks, required_disks
from etcd_component.agent.system import mounts, systemd
from etcd_component.shared.space.disk import advise_on_full_disk
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.system.systemd import UnitState

DATA, MACHINE, UNKNOWN = "data", "machine", "unknown"
_LENGTH = 300
"""Maximum length of the error message, in characters."""
_LINES = 3000
"""Number of journal lines to read."""

_BAD_BLOCK = "input/output error|structure needs cleaning|bad message"
"""Errors that show a faulty disk or file system, perhaps only in one file."""
_MACHINE = re.compile(
    # Limits
    r"no space left|disk quota exceeded|file too large|too many open files|file descriptor limit"
    r"|cannot allocate memory|out of memory|resource temporarily unavailable"
    # Permissions and locks. "timeout" is bbolt's error for a lock that another process holds.
    r"|ermission denied|operation not permitted|file already locked|no locks available"
    r"|failed to open database.*\btimeout\b|device or resource busy"
    # Disks and mounts
    rf"|{_BAD_BLOCK}|ead-only file system|is not mounted|stale (NFS )?file handle|no such device"
    r"|transport endpoint is not connected|remote I/O error"
    # Addresses, certificates and settings
    r"|address already in use|cannot assign requested address|no such host"
    r"|ertificate|x509|private key|tls:"
    r"|failed to verify flags|error verifying flags|failed to load config|flag provided"
)
_DATA = re.compile(
    # Any file
    r"orrupt|checksum|(crc|CRC) mismatch|unexpected EOF|unmarshal|proto:"
    # The write-ahead log
    r"|wal: (conflicting metadata|file not found|file sequence|snapshot (mismatch|not found))"
    r"|max entry size limit|bad wal name|unexpected block type|record is missing type"
    # Snapshots
    r"|snap: (empty|no available) snapshot|snapshot file doesn't exist|snapshot is missing"
    r"|failed to recover from snapshot|does not match with snapshot|snapshot from outdated index"
    # The database
    r"|invalid database|version mismatch|file size too small|the database in .*is missing"
    r"|of the backend is missing|missing (term|confstate) information|failed to find a bucket"
    r"|backend\.(ConsistentIndex|Term)|\bpages? |invalid meta pages|freelist|above high water mark"
    r"|unexpected smaller revision|find revision pair|non-normal revision|required revision"
    # Go's panics, when etcd follows a damaged reference
    r"|(?<!value )out of range|assertion failed|unexpected fault|fatal error: fault|nil pointer"
    # The history or the identity differs from that of the cluster
    r"|tocommit|inconsistency|conflict with committed|permanently removed|another member"
    r"|cluster ID mismatch|^fenced: "
)
"""The patterns of errors that show damaged data.

They are specific, because etcd mentions the WAL, a snapshot or the database in every error about
those files, even if the data is intact.
"""
_PATH = re.compile(r"(?<![\w/])/[^\s:)]*")
_OUR_SETTINGS = "/etc/etcd/"
_REPAIR_FAILED = "failed to repair WAL"
_REPAIR_WARNING = re.compile(
    r'"msg":"failed to (create backup file|read file|copy|truncate|fsync|repair)"'
)
"""etcd logs why it could not cut a torn write off its WAL only in one of these warnings."""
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
    """The error message. One that comes from the log is cut to 300 characters."""
    is_disk_full: bool = False
    """If set, `text` names the full disk and the remedy instead of a log message."""

    @property
    def kind(self) -> str:
        """Where the fault is: `data`, `machine` or `unknown`; empty without a crash.

        A fault of the `machine`, such as a missing permission, is not caused by etcd's data.
        """
        if not self:
            return ""
        # Match without the paths, because a directory's name may contain a word of the patterns.
        without_paths = _PATH.sub("", self.text)
        if self.is_disk_full or _OUR_SETTINGS in self.text or _MACHINE.search(without_paths):
            return MACHINE
        return DATA if _DATA.search(without_paths) else UNKNOWN

    @property
    def outlasts_rejoin(self) -> bool:
        """Whether it is known that etcd would fail with new data too."""
        return self.kind == MACHINE and not re.search(_BAD_BLOCK, self.text)

    @property
    def is_local(self) -> bool:
        """Whether the cause is known to be on this machine, and not in the network."""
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


def observe(instance: Instance, state: UnitState) -> Crash:
    """Return why the member is down, from its disk and its journal since the last boot."""
    if state.is_active:
        return Crash()
    if missing := required_disks.find_missing(instance.paths, str(instance.data), mounts.BRIEF):
        return Crash(str(missing))
    # Check for a full disk before the log: its errors often read like damaged data, and the journal
    # may lack space too.
    disk = disks.observe_all(instance)[0]
    if disk.is_full(is_running=False):
        text = Text(
            "its data disk is {lack}: {disk}; {fix}",
            lack=disk.lack,
            disk=disk,
            fix=advise_on_full_disk(disk),
        )
        return Crash(text, is_disk_full=True)
    return find_in_journal(instance.paths.unit)


def find_in_journal(unit: str) -> Crash:
    """Return the last error that a unit has logged since the last boot."""
    return read(systemd.journal(unit, _LINES, this_boot=True))


def read(journal: str) -> Crash:
    """Return the crash in the journal of a unit that is down. `journal` has only the messages."""
    return Crash(_shorten(last_words(journal.splitlines())))


def _shorten(message: str) -> str:
    """Truncate a long message, but keep its end if that names a fault of the machine."""
    if len(message) > _LENGTH and _MACHINE.search(end := message[-_LENGTH // 3 :]):
        return f"{message[: _LENGTH // 2]} ... {end}"
    return message[:_LENGTH]


def last_words(lines: Iterable[str]) -> str:
    """Return the last fatal error in etcd's journal; empty if etcd was ready after it."""
    message, is_known, repair_error = "", False, ""
    for line in lines:
        if _RUNS.search(line):
            message, is_known = "", False
        elif _NEXT.search(line):
            is_known, repair_error = False, ""
        elif _REPAIR_WARNING.search(line):
            repair_error = _value(line, "error")
        elif _FATAL.search(line) or _ERROR.search(line):
            # Set `is_known`, so that the Go panic that follows, which has fewer details, does not
            # replace this message.
            error = _value(line, "error")
            if _REPAIR_FAILED in line and _MACHINE.search(repair_error):
                error = repair_error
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
    value = first_group(rf'"{name}":"((?:[^"\\]|\\.)*)', line)
    return re.sub(r"\\[nt]", " ", value.replace('\\"', "'"))
