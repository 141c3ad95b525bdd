"""A client that writes to each server of a PostgreSQL pair, and finds lost rows."""

from __future__ import annotations

import threading
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from dev.clients.patroni import Pair


class Rows:
    """Inserts on both servers each second, from construction to `stop`."""

    def __init__(self, pair: Pair) -> None:
        """The pair must have a primary."""
        self._pair = pair
        self.committed: dict[str, str] = {}
        """The server that has committed each row."""
        self._stopped = threading.Event()
        self._on_primary("create table if not exists written (id text)")
        self._insert()
        assert self.committed, "the primary takes no row"
        self._pool = ThreadPoolExecutor(1)
        self._writer = self._pool.submit(self._write)

    def insert_many(self, count: int) -> None:
        """Commit so many rows on the primary at once."""
        leader = self._pair.leader
        rows = self._on_primary(
            "insert into written select md5(random()::text)"  # noqa: S608
            f" from generate_series(1, {count}) returning id"
        ).split()
        assert leader
        assert len(rows) == count, rows[:50]
        self.committed.update(dict.fromkeys(rows, leader))

    def keep_only_those_on(self, number: int) -> None:
        """Give up the rows that this server lacks, because the other is gone for good."""
        kept = set(self._pair.sql_on(number, "select id from written").split())
        assert kept & set(self.committed), f"node{number} shows no row: {kept}"
        for row in set(self.committed) - kept:
            del self.committed[row]

    def lost(self) -> set[str]:
        """Return the committed rows that the primary lacks, as it does after two primaries."""
        expected = set(self.committed)
        return expected.difference(self._on_primary("select id from written").split())

    def stop(self) -> None:
        """Stop writing. Raises the error that has ended the writer early, if any."""
        self._stopped.set()
        self._pool.shutdown()
        self._writer.result()

    def _on_primary(self, statement: str) -> str:
        leader = self._pair.leader
        assert leader, self._pair.journals()
        return self._pair.sql_on(self._pair.lab.naming.number(leader), statement)

    def _insert(self) -> None:
        for number in self._pair.numbers:
            row = uuid.uuid4().hex
            statement = f"insert into written values ('{row}') returning id"  # noqa: S608
            # A commit that no synchronous standby has confirmed comes with a warning.
            if self._pair.sql_on(number, statement) == row:
                self.committed[row] = f"node{number}"

    def _write(self) -> None:
        while not self._stopped.wait(1):
            self._insert()


@contextmanager
def writing_rows(pair: Pair) -> Iterator[dict[str, str]]:
    """Yield `Rows.committed`. At the end, the primary must have all these rows."""
    rows = Rows(pair)
    try:
        yield rows.committed
    finally:
        rows.stop()
    lost = rows.lost()
    assert not lost, f"{len(lost)} of {len(rows.committed)} rows are lost:\n{pair.journals()}"
