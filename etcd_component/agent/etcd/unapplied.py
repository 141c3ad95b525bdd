"""Finding the keys whose writes are in a member's WAL but not yet in its database.

That happens after a crash. The field numbers are those of etcd's `raft_internal.proto` and
`rpc.proto`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.etcd import wal
from etcd_component.shared.restore import protobuf

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

_KEY = "key"
_PARTS = {
    "request": {4: "write", 5: "write", 6: "transaction"},
    "transaction": {2: "operation", 3: "operation"},
    "operation": {2: "write", 3: "write", 4: "transaction"},
    "write": {1: _KEY},
}
"""For each kind of message, the fields that lead to the key of a put or a deletion."""


def written_keys(member: Path, applied: int) -> dict[bytes, int]:
    """Return the keys that entries after index `applied` may write, each with its last index."""
    found: dict[bytes, int] = {}
    for index, request in wal.entries_after(member, applied):
        for key in _keys(request):
            found.setdefault(key, index)
    return found


def _keys(request: bytes) -> Iterator[bytes]:
    messages = [("request", request)]
    while messages:
        kind, content = messages.pop()
        if kind == _KEY:
            yield content
            continue
        messages += (
            (_PARTS[kind][field], value)
            for field, value in protobuf.iter_fields(content)
            if field in _PARTS[kind] and isinstance(value, bytes)
        )
