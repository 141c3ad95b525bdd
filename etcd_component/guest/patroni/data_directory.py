"""What the data directory shows of a PostgreSQL, also while Patroni is stopped and has no keys."""

from __future__ import annotations

import contextlib
import re
from pathlib import Path
from typing import NamedTuple

from etcd_component.guest.files import safe_files
from etcd_component.guest.programs.configuration import ProgramConfiguration
from etcd_component.guest.system import accounts, processes
from etcd_component.guest.system.accounts import UnixAccount

_WAL_FILE = re.compile(r"(?P<timeline>[0-9A-F]{8})((?P<history>\.history)|[0-9A-F]{16})")
_PID = re.compile(r"[0-9]{1,9}(?=\n)")
"""The start of a postmaster's `postmaster.pid`. A single-user backend writes a negative ID."""
_PROGRAM = re.compile(r"postgres|postmaster")
_VERSION = re.compile(r"[0-9]{1,3}")
FIRST_WITH_STANDBY_SIGNAL = 12


class DataDirectory(NamedTuple):
    """The data directory of a Patroni. Its files are read as Patroni's user, and nothing raises."""

    path: Path
    account: UnixAccount

    @classmethod
    def of(cls, found: ProgramConfiguration) -> DataDirectory:
        """Return the directory that a Patroni's configuration names, which need not exist."""
        return cls(found.directory("postgresql", "data_dir"), found.installation.account)

    def find_timeline(self) -> int:
        """Return the highest timeline that `pg_wal` has a history of; 0 if it shows none.

        A promotion writes its history file before any commit, and only a rewind removes that file.
        A rewind may leave segments of the discarded timeline, so the lowest segment counts only if
        there is no history file, as on timeline 1.
        """
        files = [*filter(None, map(_WAL_FILE.fullmatch, self._list("pg_wal") or ()))]
        histories = [int(each["timeline"], 16) for each in files if each["history"]]
        segments = (int(each["timeline"], 16) for each in files)
        return max(histories) if histories else min(segments, default=0)

    def has_postmaster(self) -> bool:
        """Return whether a postmaster runs on this directory.

        `postmaster.pid` outlives a crash, and any process may have its ID after a reboot. So the
        process must also be a PostgreSQL that works in this directory, as each postmaster does.
        """
        pid = _PID.match(self._read("postmaster.pid"))
        process = processes.find(int(pid[0])) if pid else None
        if not (process and process.argv):
            return False
        is_postgres = bool(_PROGRAM.search(Path(process.argv[0]).name))
        return is_postgres and safe_files.is_same(process.directory, self.path)

    def is_standby(self) -> bool | None:
        """Return whether PostgreSQL is set up as a standby; None if the directory is unreadable."""
        names = self._list(".")
        if names is None:
            return None
        is_old = 0 < self.find_version() < FIRST_WITH_STANDBY_SIGNAL
        return ("recovery.conf" if is_old else "standby.signal") in names

    def find_version(self) -> int:
        """Return the first number of the database's PostgreSQL version; 0 if it has no database."""
        version = _VERSION.match(self._read("PG_VERSION"))
        return int(version[0]) if version else 0

    def _list(self, folder: str) -> list[str] | None:
        with accounts.acting_as(self.account), contextlib.suppress(OSError):
            return [each.name for each in (self.path / folder).iterdir()]
        return None

    def _read(self, name: str) -> str:
        return accounts.read_as(self.account, self.path / name)
