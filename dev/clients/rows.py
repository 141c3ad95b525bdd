"""A client that writes to each server of a PostgreSQL pair, and finds lost rows."""

from __future__ import annotations

import threading
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from dev.clients.patroni import Pair
from dev.lab.errors import LabError
from dev.nodes.inspection import shell


@contextmanager
def writing_rows(pair: Pair) -> Iterator[dict[str, str]]:
    """Insert on both servers each second. Yields the server that has committed each row.

    At the end the primary must have all these rows, which it cannot if there were two primaries.
    """
    rows: dict[str, str] = {}
    stopped = threading.Event()

    def sql(number: int, statement: str) -> str:
        # A commit that no synchronous standby has confirmed comes with a warning.
        psql = "timeout 30 psql -U postgres -qAt 2>&1"
        try:
            return shell(pair.lab, number, psql, stdin=statement, check=False)
        except LabError:
            return ""  # The server is down.

    def on_primary(statement: str) -> str:
        leader = pair.leader
        assert leader, pair.journals()
        return sql(pair.lab.naming.number(leader), statement)

    def insert() -> None:
        for number in pair.numbers:
            row = uuid.uuid4().hex
            if sql(number, f"insert into written values ('{row}') returning id") == row:  # noqa: S608
                rows[row] = f"node{number}"

    def write() -> None:
        while not stopped.wait(1):
            insert()

    on_primary("create table if not exists written (id text)")
    insert()
    assert rows, "the primary takes no row"
    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            yield rows
        finally:
            stopped.set()
        writer.result()
    lost = rows.keys() - on_primary("select id from written").split()
    assert not lost, f"{len(lost)} of {len(rows)} rows are lost:\n{pair.journals()}"
