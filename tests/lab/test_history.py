"""The linearizability check for the reads and writes that clients of a random walk record."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from dev.walk import clients

pytestmark = pytest.mark.slow

Call = tuple[str, str, int, int]
"""`write`, `lost write` (without a response) or `read`; the value; start and end time."""


@pytest.fixture(scope="module")
def program(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return clients.build(tmp_path_factory.mktemp("clients"))


@pytest.mark.parametrize(
    ("calls", "linearizable"),
    [
        ([("write", "1", 1, 2), ("read", "1", 3, 4)], True),
        ([("write", "1", 1, 2), ("read", "", 3, 4)], False),
        ([("write", "1", 1, 2), ("write", "2", 3, 4), ("read", "1", 5, 6)], False),
        ([("write", "1", 1, 4), ("write", "2", 3, 6), ("read", "1", 7, 8)], True),
        ([("write", "1", 1, 4), ("read", "1", 2, 3), ("read", "", 3, 4)], True),
        ([("write", "1", 1, 9), ("read", "1", 2, 3), ("read", "", 4, 5)], False),
        ([("lost write", "1", 1, 2), ("read", "", 3, 4), ("read", "1", 5, 6)], True),
        ([("lost write", "1", 1, 2), ("read", "1", 3, 4), ("read", "", 5, 6)], False),
        ([("lost write", "1", 5, 6), ("read", "1", 1, 2)], False),
        ([("read", "1", 1, 2)], False),
    ],
    ids=[
        "read after write",
        "acknowledged write lost",
        "stale read",
        "concurrent writes in either order",
        "read during write",
        "value reverts",
        "timed-out write takes effect late",
        "timed-out write reverts",
        "read before write",
        "value never written",
    ],
)
def test_the_checker_distinguishes_linearizable_histories(
    calls: list[Call], linearizable: bool, program: Path, tmp_path: Path
) -> None:
    operations = [
        {
            "client": number,
            "key": "k",
            "write": "write" in kind,
            "unknown": kind == "lost write",
            "value": value,
            "start": start,
            "end": end,
        }
        for number, (kind, value, start, end) in enumerate(calls)
    ]
    history = tmp_path / "history.jsonl"
    history.write_text("".join(f"{json.dumps(operation)}\n" for operation in operations))
    assert clients.check(program, history).violations == (() if linearizable else ("k",))
