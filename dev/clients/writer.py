"""A client that writes and reads while the cluster changes, and records acknowledged writes.

Each thread keeps a connection to every member. After a failed request it goes on with the next
member. Reads must return what was acknowledged before, from any member.
"""

import contextlib
import itertools
import threading
import time
import uuid
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, Protocol, Self, TypeVar

from dev.clients.gateway import decoded, encoded, prefix_range
from dev.clients.writes import Write, longest_gap, lost
from dev.waiting import TimedOut, eventually
from etcd_component.etcd_api.errors import ApiError, NoLogin, TokenInvalid, is_transient

_RETRY = 0.03
"""Seconds to wait after all members have failed."""
_PAGE = 2000
_FIRST_WRITE = 30
"""Seconds that a cluster may take to acknowledge the first writes."""
_PATIENCE = 30
"""Seconds for which the requests before and after the load are repeated."""

_T = TypeVar("_T")


class Session(Protocol):
    """One thread's connection to one member."""

    def log_in(self) -> None:
        """Get a new token. Raises ApiError."""

    def call(self, method: str, body: Mapping[str, Any]) -> Any:
        """The gateway's answer. Raises ApiError."""

    def close(self) -> None:
        """Close the connection, if there is one."""


class Cluster(Protocol):
    """A way to reach the members, such as an `Access`."""

    def sessions(self) -> Sequence[Session]:
        """A new session with each member, which connects when it is used."""


@dataclass(frozen=True)
class Load:
    """How a writer sends its requests."""

    writers: int
    """Threads that write."""
    readers: int
    """Threads that each read the last key of one writing thread."""
    pause: float
    """Seconds between two requests of a thread."""
    probes: bool = False
    """Whether any member may be down, from the start on, or belong to another cluster.

    Each attempt then goes to the next member, after the pause. Otherwise a thread stays with a
    member as long as it answers, and fails over at once.
    """


BUSY = Load(writers=6, readers=2, pause=0.03)
"""Dense enough to measure the gaps between writes."""
LIGHT = Load(writers=6, readers=2, pause=0.3)
"""For a whole `pulumi up` beside other tests, which more would slow down."""
PROBING = Load(writers=1, readers=0, pause=0.3, probes=True)
"""Each write is sent after the answer to the one before, so their order shows a split brain."""


class Writer:
    """Writes, and reads what it has written, as long as its context lasts. It can be reused."""

    def __init__(self, cluster: Cluster, load: Load = BUSY) -> None:
        self.acknowledged: list[Write] = []
        self._cluster, self._load = cluster, load
        # The same key from a former writer would hide a lost write.
        self._prefix = f"/writes/{uuid.uuid4().hex[:8]}/"
        self._numbers = itertools.count()
        self._last: dict[int, str] = {}
        """The last acknowledged key of each writing thread."""
        self._failures: list[str] = []
        self._unread: set[str] = set()
        self._stopped = threading.Event()
        self._threads: list[threading.Thread] = []

    def __enter__(self) -> Self:
        """Begin. Unless the load probes, log in first, and wait until every thread has written."""
        if self._load.probes:
            self._start()
            return self
        with contextlib.closing(self._cluster.sessions()[0]) as session:
            _patiently(session.log_in)
        self._start()
        try:
            eventually(
                "a write of each thread",
                lambda: len(self._last) >= self._load.writers,
                _FIRST_WRITE,
                pause=_RETRY,
            )
        except TimedOut:
            self._stopped.set()
            raise TimeoutError(f"no write succeeds: {self.reasons}") from None
        return self

    def __exit__(self, *_: object) -> None:
        """End, and wait for the last requests."""
        self._stopped.set()
        for thread in self._threads:
            thread.join()

    @property
    def failed(self) -> int:
        """How many attempts to write were not acknowledged."""
        return len(self._failures)

    @property
    def reasons(self) -> Sequence[str]:
        """Why attempts failed, each reason once."""
        return sorted(set(self._failures))

    def longest_gap(self, start: float | None = None, end: float | None = None) -> float:
        """The longest time in seconds without an acknowledged write, over all threads.

        From the first to the last one, unless times are given.
        """
        times = [write.time for write in self.acknowledged]
        first = min(times) if start is None else start
        return longest_gap(times, first, max(times) if end is None else end)

    def lost(self) -> Sequence[str]:
        """Keys of acknowledged writes that the last member lacks, or that a read did not find.

        There must be none.
        """
        keys = [write.key for write in self.acknowledged]
        with contextlib.closing(self._cluster.sessions()[-1]) as session:

            def read() -> list[str]:
                session.log_in()
                return self.stored(session)

            return sorted(self._unread.union(lost(keys, _patiently(read))))

    def write(self, session: Session) -> Write:
        """Write a new key through one member, and record the result. Raises ApiError."""
        number = next(self._numbers)
        key = f"{self._prefix}{number:08}"
        try:
            answer = session.call("kv/put", {"key": encoded(key), "value": encoded(str(number))})
        except ApiError as error:
            self._failures.append(str(error))
            raise
        write = Write(key, int(answer["header"]["cluster_id"]), time.monotonic())
        self.acknowledged.append(write)
        return write

    def stored(self, session: Session) -> list[str]:
        """Return this writer's keys that a member reads through a quorum. Raises ApiError."""
        body = {**prefix_range(self._prefix), "limit": _PAGE, "keys_only": True}
        keys: list[str] = []
        while True:
            answer = session.call("kv/range", body)
            keys += [decoded(pair["key"]) for pair in answer.get("kvs", [])]
            if not answer.get("more"):
                return keys
            body["key"] = encoded(keys[-1] + "\0")

    def _start(self) -> None:
        self._stopped.clear()
        self._last.clear()
        kinds = (self._write_next, self._load.writers), (self._read_last, self._load.readers)
        self._threads = [
            threading.Thread(target=self._repeat, args=(partial(send, number), number), daemon=True)
            for send, count in kinds
            for number in range(count)
        ]
        for thread in self._threads:
            thread.start()

    def _write_next(self, thread: int, session: Session) -> None:
        self._last[thread] = self.write(session).key

    def _read_last(self, thread: int, session: Session) -> None:
        key = self._last.get(thread)
        if key and not session.call("kv/range", {"key": encoded(key)}).get("kvs"):
            self._unread.add(key)

    def _repeat(self, send: Callable[[Session], None], position: int) -> None:
        """Send requests until the writer is stopped, at first to the member at `position`."""
        sessions, failures = self._cluster.sessions(), 0
        while not self._stopped.is_set():
            is_answered = _attempt(send, sessions[position % len(sessions)])
            failures = 0 if is_answered else failures + 1
            if self._load.probes or not is_answered:
                position += 1
            if self._load.probes or is_answered:
                self._stopped.wait(self._load.pause)
            elif failures % len(sessions) == 0:
                self._stopped.wait(_RETRY)
        for session in sessions:
            session.close()


def _patiently(request: Callable[[], _T]) -> _T:
    """Return the answer to a request, which an election or a busy machine may delay."""

    def attempt() -> _T | ApiError:
        try:
            return request()
        except ApiError as error:
            if not is_transient(error):
                raise
            return error

    try:
        answer = eventually(
            "an answer of etcd",
            attempt,
            _PATIENCE,
            accept=lambda result: not isinstance(result, ApiError),
            pause=_RETRY,
        )
    except TimedOut as timeout:
        raise timeout.last from None
    assert not isinstance(answer, ApiError)
    return answer


def _attempt(send: Callable[[Session], None], session: Session) -> bool:
    """Whether the member has answered the request."""
    try:
        send(session)
    except ApiError as error:
        if isinstance(error, NoLogin | TokenInvalid):
            # The member was restarted and has forgotten all logins.
            with contextlib.suppress(ApiError):
                session.log_in()
        return False
    return True
