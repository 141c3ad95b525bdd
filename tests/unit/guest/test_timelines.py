"""A visit reads the timeline of a stopped PostgreSQL from the names of its WAL files."""

import pytest

from tests.unit.guest.database_server import OWN

FIRST, THIRD = "000000010000000000000007", "000000030000000000000009"


@pytest.mark.parametrize(
    ("names", "timeline"),
    [
        ((FIRST, "archive_status/00000005.history.done", "xlogtemp.99"), 1),
        ((FIRST, "00000002.history"), 2),
        ((THIRD, "00000002.history", f"{FIRST}.partial"), 3),
        ((THIRD, "0000001A.history"), 26),
        (("RECOVERYHISTORY",), 0),
        ((), 0),
    ],
)
def test_the_highest_timeline_is_reported(server, etcd, names, timeline):
    data = server.write("data/PG_VERSION", "17").parent
    for name in names:
        server.write(f"data/pg_wal/{name}", "")
    text = f"{OWN}  data_dir: {data}\n" + server.copy(bundle := etcd.bundle())
    server.install(server.write("patroni.yml", text))
    assert server.visit(bundle, tries_login=False).programs[0].timeline == timeline
