"""Clients that write and read while the cluster changes, and record acknowledged writes.

Each thread keeps a connection to every member and stays with one as long as it answers. A
failed request is repeated at once on the next member, until one succeeds. Reads must return what
was acknowledged before, from any member.
"""

import contextlib
import threading
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Self

from dev.clients.gateway import Access, Member, decoded, encoded
from dev.clients.writes import longest_gap, lost
from etcd_component.etcd_api.errors import ApiError, NoLogin, TokenInvalid

THREADS = 6
"""Threads that write."""
READERS = 2
PREFIX = "/bench/"
_PAUSE = 0.03
"""Seconds between two requests of a thread: the clients must not overload the machine."""
_PAGE = 2000
_FIRST_WRITE = 30
"""Seconds that a cluster may take to acknowledge the first writes."""


@dataclass(slots=True)
class Record:
    """What one thread saw."""

    acknowledged: dict[str, float] = field(default_factory=dict)
    """When each key was acknowledged, or first read (monotonic clock)."""
    last: str = ""
    """The key that was acknowledged last."""
    failures: list[tuple[float, str]] = field(default_factory=list)
    """Attempts that were not acknowledged: when, and why."""
    unread: list[str] = field(default_factory=list)
    """Keys that were acknowledged, and that a later read did not find."""


class Writer:
    """Writes, and reads what it has written, as long as its context lasts."""

    pause = _PAUSE
    """Seconds after each successful request of a thread."""

    def __init__(self, access: Access) -> None:
        """Log in, so that the first write need not."""
        self._access = access
        self._stopped = threading.Event()
        access.renew(access.token, Member(access.urls[0], access))
        self._records = [Record() for _ in range(THREADS)]
        self._readings = [Record() for _ in range(READERS)]
        self._threads = [
            threading.Thread(target=work, args=(number, record), daemon=True)
            for work, records in ((self._write, self._records), (self._read, self._readings))
            for number, record in enumerate(records)
        ]

    def __enter__(self) -> Self:
        """Begin, and wait until every thread has written."""
        for thread in self._threads:
            thread.start()
        give_up = time.monotonic() + _FIRST_WRITE
        while not all(record.acknowledged for record in self._records):
            if time.monotonic() > give_up:
                self._stopped.set()
                raise TimeoutError(f"no write succeeds: {self.reasons}")
            time.sleep(_PAUSE)
        return self

    def __exit__(self, *_: object) -> None:
        """End."""
        self._stopped.set()
        for thread in self._threads:
            thread.join()

    @property
    def acknowledged(self) -> dict[str, float]:
        """When each key was acknowledged (monotonic clock)."""
        return {key: when for record in self._records for key, when in record.acknowledged.items()}

    @property
    def failed(self) -> int:
        """How many attempts were not acknowledged; each was repeated at another member."""
        return sum(len(record.failures) for record in self._records)

    @property
    def reasons(self) -> Sequence[str]:
        """Why attempts failed, each reason once."""
        return sorted({reason for record in self._records for _, reason in record.failures})

    def longest_gap(self, start: float | None = None, end: float | None = None) -> float:
        """The longest time in seconds without an acknowledged write, over all threads.

        From the first to the last one, unless times are given.
        """
        times = self.acknowledged.values()
        first = min(times) if start is None else start
        return longest_gap(times, first, max(times) if end is None else end)

    @property
    def reads(self) -> int:
        """How many keys were read; each answer is a quorum's, since the reads are linearizable."""
        return sum(len(reading.acknowledged) for reading in self._readings)

    @property
    def failed_reads(self) -> int:
        """How many attempts to read were not answered; each was repeated at another member."""
        return sum(len(reading.failures) for reading in self._readings)

    def lost(self) -> Sequence[str]:
        """Keys of acknowledged writes that are not there, or that a read did not find.

        There must be none.
        """
        unread = {key for reading in self._readings for key in reading.unread}
        return sorted(unread | set(lost(self.acknowledged, self._stored())))

    def _write(self, number: int, record: Record) -> None:
        client = _Client(self._access, number, self._stopped, record)
        sequence = 0
        while not self._stopped.is_set():
            sequence += 1
            key = f"{PREFIX}{number}/{sequence:08}"
            if client.request("kv/put", {"key": encoded(key), "value": encoded(str(sequence))}):
                record.acknowledged[key] = time.monotonic()
                record.last = key
            time.sleep(self.pause)
        client.close()

    def _read(self, number: int, record: Record) -> None:
        client = _Client(self._access, number, self._stopped, record)
        while not self._stopped.is_set():
            key = self._records[number].last
            answer = client.request("kv/range", {"key": encoded(key)}) if key else None
            if answer:
                record.acknowledged.setdefault(key, time.monotonic())
                if not answer.get("kvs"):
                    record.unread.append(key)
            time.sleep(self.pause)
        client.close()

    def _stored(self) -> list[str]:
        """Every key below the prefix, as a majority of members has it."""
        member = Member(self._access.urls[-1], self._access)
        self._access.renew(self._access.token, member)
        end = PREFIX[:-1] + chr(ord(PREFIX[-1]) + 1)
        first, keys, more = PREFIX, list[str](), True
        while more:
            body = {
                "key": encoded(first),
                "range_end": encoded(end),
                "limit": _PAGE,
                "keys_only": True,
            }
            answer = member.call("kv/range", body)
            keys += [decoded(pair["key"]) for pair in answer.get("kvs", [])]
            more = bool(answer.get("more"))
            first = keys[-1] + "\0" if keys else first
        member.close()
        return keys


class _Client:
    """One thread's connections: it stays with a member until a request fails."""

    def __init__(
        self, access: Access, index: int, stopped: threading.Event, record: Record
    ) -> None:
        self._access = access
        self._members = [Member(url, access) for url in access.urls]
        self._index = index % len(self._members)
        self._stopped = stopped
        self._record = record

    def request(self, path: str, body: Mapping[str, Any]) -> Any:
        """Send a request to one member after another until one answers; None if stopped before."""
        tries = 0
        while not self._stopped.is_set():
            token = self._access.token
            member = self._members[self._index]
            try:
                return member.call(path, body)
            except ApiError as error:
                self._record.failures.append((time.monotonic(), str(error)))
                if isinstance(error, NoLogin | TokenInvalid):
                    # The member was restarted and has forgotten all logins.
                    with contextlib.suppress(ApiError):
                        self._access.renew(token, member)
                self._index = (self._index + 1) % len(self._members)
                tries += 1
                if tries % len(self._members) == 0:
                    time.sleep(_PAUSE)
        return None

    def close(self) -> None:
        for member in self._members:
            member.close()
