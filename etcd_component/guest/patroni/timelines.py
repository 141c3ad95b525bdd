"""The timeline of a PostgreSQL that may be stopped, for which Patroni's keys show none."""

from __future__ import annotations

import contextlib
import re

from etcd_component.guest.programs.configuration import ProgramConfiguration
from etcd_component.guest.system import accounts

_WAL_FILE = re.compile(r"(?P<timeline>[0-9A-F]{8})(\.history|[0-9A-F]{16})")


def find_highest(found: ProgramConfiguration) -> int:
    """Return the highest timeline of a file in `pg_wal`; 0 if none can be seen.

    A promotion writes its history file before any commit, and PostgreSQL never removes that file.
    """
    directory = found.directory("postgresql", "data_dir") / "pg_wal"
    with accounts.acting_as(found.installation.account), contextlib.suppress(OSError):
        matches = filter(None, (_WAL_FILE.fullmatch(each.name) for each in directory.iterdir()))
        return max((int(each["timeline"], 16) for each in matches), default=0)
    return 0
