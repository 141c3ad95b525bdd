"""Snapshots of the database as files: receiving and inspecting them."""

from __future__ import annotations

import base64
import hashlib
import json
import re
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.agent.system.process import run
from etcd_component.etcd_api.errors import UnexpectedAnswer
from etcd_component.shared.io import files
from etcd_component.shared.io.output import progress
from etcd_component.shared.values.sizes import MIB

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.etcd_api.connection import Connection

_DIGEST = 32
"""The length of the SHA-256 at the end of a snapshot, which covers all bytes before it."""
_REPORT_SECONDS = 5.0
_COMPLAINT = 300


@dataclass(frozen=True)
class SnapshotContents:
    """The output of `etcdutl snapshot status`."""

    revision: int
    keys: int
    """The number of key revisions, including those that a compaction will remove."""
    size: int
    """The size of the database in bytes."""
    version: str
    """The version of etcd that wrote the snapshot; empty before 3.6."""


def receive(
    connection: Connection, token: str, part: Path, name: str, size: int, stall: float
) -> bool:
    """Save the snapshot of the member `name` to a file that only root can read.

    Returns whether its checksum is correct. `size` is the expected number of bytes, `stall` the
    timeout in seconds for each piece. Raises ApiError.

    `etcdctl snapshot save` (3.5 to 3.7) needs less processor time, but cannot replace the gateway.
    etcdctl strips leading and trailing spaces, which root's password may have, from standard input,
    and secrets must stay out of arguments and the environment. etcdctl also verifies the address
    that it dials, and the kept certificate of an adopted member behind NAT may lack a local one.
    """
    digest, tail, received = hashlib.sha256(), b"", 0
    next_report = time.monotonic() + _REPORT_SECONDS
    with files.writing_large(part, overwrite=True) as writer:
        for record in connection.stream("maintenance/snapshot", {}, token, stall):
            try:
                piece = base64.b64decode(str(record.get("blob") or ""), validate=True)
            except ValueError:
                raise UnexpectedAnswer("a piece of it cannot be read") from None
            received += writer.write(piece)
            held = tail + piece
            digest.update(held[:-_DIGEST])
            tail = held[-_DIGEST:]
            if time.monotonic() >= next_report:
                next_report += _REPORT_SECONDS
                progress(f"{name}: received {received // MIB} of {size // MIB} MiB of the snapshot")
    return received > _DIGEST and digest.digest() == tail


def inspect(utility: Path, file: Path) -> SnapshotContents | str:
    """Return the contents of a snapshot, or the error as text if etcdutl cannot read it.

    Raises Refusal for a fault of this machine, which says nothing about the snapshot.
    """
    done = run(str(utility), "snapshot", "status", str(file), "-w", "json")
    done.refuse_local_fault("etcdutl", file.parent)
    try:
        result = json.loads(done.out) if done.ok else {}
        return SnapshotContents(
            result["revision"],
            result["totalKey"],
            result["totalSize"],
            str(result.get("version", "")),
        )
    except (ValueError, KeyError, TypeError):
        return complaint(done.err)


def complaint(stderr: str) -> str:
    """Return why etcdutl failed, in one line, without its log and Go's stack traces."""
    if crash := re.search(r"^(?:panic|fatal error): (.*)", stderr, re.MULTILINE):
        return f"it is damaged (etcdutl crashed: {crash[1][:_COMPLAINT]})"
    error = re.search(r"^Error: .*", stderr, re.MULTILINE)
    line = error[0] if error else stderr.strip().rpartition("\n")[2]
    return line[:_COMPLAINT].rstrip(".") or "etcdutl reports nothing about it"
