"""Snapshots of the database as files: receiving and inspecting them."""

from __future__ import annotations

import base64
import hashlib
import json
import os
import re
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.agent.system import files
from etcd_component.agent.system.output import say
from etcd_component.agent.system.process import run
from etcd_component.etcd_api.errors import UnexpectedAnswer

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from etcd_component.etcd_api.connection import Connection

_MIB = 1024 * 1024
_DIGEST = 32
"""The last bytes of a snapshot are the SHA-256 of all bytes before them."""
_REPORT_SECONDS = 5.0
_COMPLAINT = 300


@dataclass(frozen=True)
class Contents:
    """The output of `etcdutl snapshot status`."""

    revision: int
    keys: int
    """The number of key revisions, including those that a compaction will remove."""
    size: int
    """The size of the database in bytes."""
    version: str
    """The version that wrote it; empty before 3.6."""


class Progress:
    """Reports the progress of a transfer every few seconds."""

    def __init__(self, name: str, size: int) -> None:
        """`size` is the expected size in bytes."""
        self._name = name
        self._size = size
        self._next = time.monotonic() + _REPORT_SECONDS

    def report(self, received: int) -> None:
        """Report the number of received bytes, if a message is due."""
        if time.monotonic() >= self._next:
            self._next += _REPORT_SECONDS
            say(
                f"{self._name}: received {received // _MIB} of {self._size // _MIB} MiB of the"
                " snapshot"
            )


def receive(
    connection: Connection, token: str, part: Path, progress: Progress, stall: float
) -> bool:
    """Save a member's snapshot to a file that only root can read.

    Returns whether its checksum is correct. etcdctl would need the password in its environment or
    arguments, so the gateway is used. `stall` is the timeout in seconds for each piece. Raises
    ApiError.
    """
    records = connection.stream("maintenance/snapshot", {}, token, stall)
    return write_checked(records, part, progress)


def write_checked(records: Iterable[dict[str, object]], part: Path, progress: Progress) -> bool:
    """Write a snapshot to a file that only root can read. Returns whether its checksum is correct.

    Raises ApiError if a record is invalid.
    """
    digest, tail, received = hashlib.sha256(), b"", 0
    descriptor = os.open(part, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW, 0o600)
    with os.fdopen(descriptor, "wb") as stream:
        writer = files.SteadyWriter(stream)
        for record in records:
            try:
                piece = base64.b64decode(str(record.get("blob") or ""), validate=True)
            except ValueError:
                raise UnexpectedAnswer("a piece of it cannot be read") from None
            writer.write(piece)
            received += len(piece)
            held = tail + piece
            digest.update(held[:-_DIGEST])
            tail = held[-_DIGEST:]
            progress.report(received)
        writer.flush()
    return received > _DIGEST and digest.digest() == tail


def inspect(utility: Path, file: Path) -> Contents | str:
    """The contents of a snapshot, or the error as text if etcdutl cannot read it."""
    done = run(str(utility), "snapshot", "status", str(file), "-w", "json")
    try:
        result = json.loads(done.out) if done.ok else {}
        return Contents(
            result["revision"],
            result["totalKey"],
            result["totalSize"],
            str(result.get("version", "")),
        )
    except (ValueError, KeyError, TypeError):
        return complaint(done.err)


def complaint(stderr: str) -> str:
    """Why etcdutl failed, in one line, without its log and Go's stack traces."""
    if crash := re.search(r"^(?:panic|fatal error): (.*)", stderr, re.MULTILINE):
        return f"it is damaged (etcdutl crashed: {crash[1][:_COMPLAINT]})"
    error = re.search(r"^Error: .*", stderr, re.MULTILINE)
    line = error[0] if error else stderr.strip().rpartition("\n")[2]
    return line[:_COMPLAINT].rstrip(".") or "etcdutl reports nothing about it"
