"""Pulumi's locks, and our records of the engines that hold them.

A lock has only a host name and a PID, which two containers or machines may share. So an engine gets
a record of its identity: from `etcd-cluster` as it starts the engine, and from the program. Writing
one may fail, as on a full disk. That stops no update, but its lock then needs `pulumi cancel`.

The records are beside the locks, where all users of the stack can write. Their names end with
`.attrs`, because Pulumi takes every other file there for a lock.
"""

import hashlib
import json
import os
import socket
import subprocess
import threading
import time
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from datetime import datetime
from pathlib import Path
from typing import Any, Final, Self

import psutil

from etcd_component.debug_log.errors import ignoring
from etcd_component.shared.machine import file_systems
from etcd_component.ssh.workstation import process_identity
from etcd_component.ssh.workstation.process_identity import Liveness, ProcessIdentity, System
from etcd_component.state.local.files import StackFiles

INCOMPLETE: Final = (ValueError, KeyError, TypeError)
"""Raised for a lock or a record that was not written in full."""
_SECONDS_TO_LOCK: Final = 60
"""How long after its start an engine accounts for a lock that it was not yet seen to take."""
_POLL_SECONDS: Final = 0.05


@dataclass(frozen=True, slots=True)
class Lock:
    """A lock of Pulumi."""

    id: str
    """The random part of the file's name, which no other run has."""
    pid: int
    user: str
    host: str
    taken: datetime

    @classmethod
    def read(cls, file: Path) -> Self:
        """Return the lock in a file. Raises OSError, or one of `INCOMPLETE`."""
        lock = json.loads(file.read_text())
        taken = datetime.fromisoformat(lock["timestamp"]).astimezone()
        name = file.name.partition(".")[0]
        return cls(name, lock["pid"], lock["username"], lock["hostname"], taken)


@dataclass(frozen=True, slots=True)
class _Record:
    engine: ProcessIdentity
    host: str
    is_on_local_disk: bool
    since: float = 0
    """When `etcd-cluster` started the engine; 0 in the record that the program writes."""
    lock_id: str = ""
    """Empty until the engine's lock has been seen."""

    def has_pid_of(self, lock: Lock) -> bool:
        return (lock.host, lock.pid) == (self.host, self.engine.pid)

    def accounts_for(self, lock: Lock) -> bool:
        if self.lock_id:
            return lock.id == self.lock_id
        delay = lock.taken.timestamp() - self.since
        return self.has_pid_of(lock) and 0 <= delay <= _SECONDS_TO_LOCK


def check_holder(files: StackFiles, lock: Lock) -> Liveness:
    """Return whether a lock's engine still runs.

    Engines of two namespaces may race for the lock with the same PID. Then both must have ended.
    """
    is_local = _is_on_local_disk(files.lock_directory)
    found = {
        process_identity.check(each.engine, shares_local_disk=is_local and each.is_on_local_disk)
        for each in _read_records(files).values()
        if each.accounts_for(lock)
    }
    return found.pop() if len(found) == 1 else Liveness.UNKNOWN


def record_holder(files: StackFiles, pid: int) -> None:
    """Record the engine with this PID, which the caller knows to hold the stack's lock."""
    record = _new_record(files, pid)
    match [lock for lock in _read_locks(files) if record.has_pid_of(lock)]:
        case [lock]:
            remove_unused_records(files)
            _write(files, replace(record, lock_id=lock.id))


def remove_unused_records(files: StackFiles) -> None:
    """Remove the records that have no lock, except those of engines that may yet take one."""
    # Read the records first, so that the lock of each is either listed or gone for good.
    records, locks = _read_records(files), _read_locks(files)
    for file, record in records.items():
        if any(map(record.accounts_for, locks)):
            continue
        is_overdue = time.time() - record.since > _SECONDS_TO_LOCK
        if record.lock_id or is_overdue or process_identity.check(record.engine) is Liveness.ENDED:
            with ignoring(OSError):
                file.unlink()


class EngineWatch:
    """The recorder of an engine that the caller is about to start, and that may run no program."""

    def __init__(self, files: StackFiles) -> None:
        """Note the locks that cannot be the engine's, because they exist before it."""
        self._files, self._since = files, time.time()
        self._earlier = {lock.id for lock in _read_locks(files)}
        self._has_ended = threading.Event()

    def record_start(self, pid: int) -> _Record:
        """Record the engine before it takes its lock, so that no kill falls between the two."""
        record = _new_record(self._files, pid, self._since)
        _write(self._files, record)
        return record

    @contextmanager
    def watching(self, engine: subprocess.Popen[Any]) -> Iterator[None]:
        """Keep a record of the engine while the body waits for it, and after it was killed."""
        record = self.record_start(engine.pid)
        watcher = threading.Thread(target=self._record_lock, args=[record], daemon=True)
        watcher.start()
        try:
            yield
        finally:
            self._has_ended.set()
            watcher.join()
            # An engine that exits by itself may have been refused the lock. A lock with its PID is
            # then that of another namespace, so only the program's record may outlive the engine.
            if engine.returncode is not None and engine.returncode >= 0:
                with ignoring(OSError):
                    _file_of(self._files, record).unlink()
                remove_unused_records(self._files)

    def _record_lock(self, record: _Record) -> None:
        while not self._has_ended.wait(_POLL_SECONDS):
            for lock in _read_locks(self._files):
                if record.has_pid_of(lock) and lock.id not in self._earlier:
                    _write(self._files, replace(record, lock_id=lock.id))
                    return


def _new_record(files: StackFiles, pid: int, since: float = 0) -> _Record:
    is_local = _is_on_local_disk(files.lock_directory)
    return _Record(process_identity.identify(pid), socket.gethostname(), is_local, since)


def _file_of(files: StackFiles, record: _Record) -> Path:
    name = hashlib.sha256(repr((record.engine, record.since)).encode()).hexdigest()[:32]
    return files.lock_directory / f"engine-{name}.attrs"


def _write(files: StackFiles, record: _Record) -> None:
    new = files.lock_directory / f"new-{uuid.uuid4().hex}.attrs"
    with ignoring(OSError):
        files.lock_directory.mkdir(parents=True, exist_ok=True)
        try:
            new.write_text(json.dumps(asdict(record)))
            new.replace(_file_of(files, record))
        finally:
            new.unlink(missing_ok=True)


def _read_records(files: StackFiles) -> dict[Path, _Record]:
    records = {}
    with ignoring(OSError):
        for file in files.lock_directory.glob("engine-*.attrs"):
            with ignoring(OSError, *INCOMPLETE):
                fields = json.loads(file.read_text())
                engine = fields["engine"] | {"system": System(**fields["engine"]["system"])}
                records[file] = _Record(**fields | {"engine": ProcessIdentity(**engine)})
    return records


def _read_locks(files: StackFiles) -> list[Lock]:
    locks = []
    with ignoring(OSError):
        for file in files.locks():
            with ignoring(OSError, *INCOMPLETE):
                locks.append(Lock.read(file))
    return locks


def _is_on_local_disk(directory: Path) -> bool:
    mounts = []
    with ignoring(OSError, psutil.Error):
        mounts = [(each.mountpoint, each.fstype) for each in psutil.disk_partitions(all=True)]
    return not file_systems.find_remote_type(Path(os.path.realpath(directory)), mounts)
