"""Downloading a file from a mirror that may be down, slow or stalled."""

from __future__ import annotations

import hashlib
import http.client
import os
import shutil
import threading
import time
from collections import deque
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import unquote, urlsplit

from etcd_component.shared.io import local_faults, mirror
from etcd_component.shared.io.mirror import DownloadFailed, PassingDownloadFailure
from etcd_component.shared.io.output import Refusal, progress, refuse
from etcd_component.shared.io.proxy import ProxyError

if TYPE_CHECKING:
    from collections.abc import Callable
    from io import FileIO

    from etcd_component.agent.system.waits import Waits
    from etcd_component.shared.io.mirror import Address

LARGEST = 200 << 20
"""The largest accepted file in bytes; an etcd archive has 25 MB."""
FLOOR = 32 << 10
"""The lowest accepted rate in bytes per second."""
_MORE_ATTEMPTS = 3
_CONNECT_SECONDS = 10.0
_REPORT_SECONDS = 5.0
_PIECE = 1 << 16


def fetch(address: Address, into: Path, waits: Waits) -> str:
    """Download a file. Returns its SHA-256 in hexadecimal.

    Raises DownloadFailed, and Refusal for a fault of this machine, such as a full disk.
    """
    pause = waits.download_retry
    end = time.monotonic() + waits.download
    for _ in range(_MORE_ATTEMPTS):
        try:
            return _attempt(address, into, waits, end)
        except PassingDownloadFailure as error:
            if time.monotonic() + pause >= end:
                raise
            progress(f"{error}; trying again in {pause:g} s")
        time.sleep(pause)
        pause *= 2
    return _attempt(address, into, waits, end)


def _attempt(address: Address, into: Path, waits: Waits, end: float) -> str:
    """Download once, in a separate thread, so that a blocked read cannot block the timeouts."""
    reported = time.monotonic()
    watch, transfer = (
        DownloadWatch(waits, end, reported),
        _Transfer(address, into, waits.download_stall),
    )
    transfer.start()
    try:
        while transfer.is_alive():
            transfer.join(0.2)
            now = time.monotonic()
            reason = watch.objection(now, transfer.got)
            if reason and transfer.is_alive():
                raise DownloadFailed(reason)
            if now - reported >= _REPORT_SECONDS:
                reported = now
                progress(transfer.progress())
    finally:
        transfer.abandoned = True
    if transfer.error is not None:
        raise transfer.error
    return transfer.digest.hexdigest()


class DownloadWatch:
    """Decides when to give up, from the bytes received so far."""

    def __init__(self, waits: Waits, end: float, begun: float) -> None:
        """Start watching. `end` is the deadline, on the same clock as the `now` of `objection`."""
        self._waits = waits
        self._end = end
        self._seen: deque[tuple[float, int]] = deque([(begun, 0)])
        self._last_piece = (begun, 0)

    def objection(self, now: float, got: int) -> str:
        """Return why to give up after `got` bytes; empty to continue."""
        waits = self._waits
        if got != self._last_piece[1]:
            self._last_piece = (now, got)
        if now - self._last_piece[0] > waits.download_stall:
            return f"no data received for {waits.download_stall:g} s"
        self._seen.append((now, got))
        while len(self._seen) > 1 and self._seen[1][0] <= now - waits.download_slow:
            self._seen.popleft()
        since, before = self._seen[0]
        if now - since >= waits.download_slow and got - before < FLOOR * (now - since):
            return (
                f"the transfer is too slow: {(got - before) / 1000:.0f} kB in {now - since:.0f} s,"
                f" but at least {FLOOR / 1000:.0f} kB/s are required"
            )
        if now > self._end:
            return f"the transfer did not finish within {waits.download:g} s"
        return ""


class _Transfer(threading.Thread):
    """The thread of one attempt; the main thread reads its progress."""

    got = 0
    """Bytes received."""
    total = 0
    """The size in bytes; 0 if unknown."""
    error: Exception | None = None
    abandoned = False

    def __init__(self, address: Address, into: Path, stall: float) -> None:
        super().__init__(daemon=True)
        self._address, self._into, self._stall = address, into, stall
        self.digest = hashlib.sha256()

    def progress(self) -> str:
        """Return the progress as text."""
        whole = f" of {self.total / 1e6:.1f}" if self.total else ""
        return f"fetched {self.got / 1e6:.1f}{whole} MB"

    def run(self) -> None:
        is_file = self._address.url.startswith("file:")
        try:
            if is_file:
                with Path(unquote(urlsplit(self._address.url).path)).open("rb") as stream:
                    self._copy(stream.read, os.fstat(stream.fileno()).st_size)
            else:
                connect = min(_CONNECT_SECONDS, self._stall)
                with mirror.open_url(self._address, connect, 2 * self._stall) as response:
                    self._copy(response.read1, response.length or 0)
        except (OSError, http.client.HTTPException, ValueError, ProxyError) as error:
            cause = getattr(error, "reason", error)  # urllib wraps the errors of a connection.
            if isinstance(cause, OSError) and local_faults.is_shortage(cause):
                self.error = _local_error(cause, self._into)
            elif mirror.may_pass(error) and not is_file:
                self.error = PassingDownloadFailure(mirror.reason(error))
            else:
                self.error = DownloadFailed(mirror.reason(error))
        except Exception as error:  # noqa: BLE001 - the other thread raises it
            self.error = error

    def _copy(self, read: Callable[[int], bytes], total: int) -> None:
        self.total = total
        _check_size(self._into, total)
        with _create(self._into) as target:
            # The connection may stay open, so read no more than the announced size.
            while not total or self.got < total:
                piece = read(_PIECE)
                if not piece or self.abandoned:
                    break
                self.digest.update(piece)
                _write(target, piece, self._into)
                self.got += len(piece)
                if self.got > LARGEST:
                    raise DownloadFailed(f"the file exceeds {LARGEST >> 20} MiB")
        if self.got < total:
            raise PassingDownloadFailure(f"the transfer was interrupted: {self.progress()}")


def _check_size(into: Path, total: int) -> None:
    if total > LARGEST:
        raise DownloadFailed(
            f"the file has {total >> 20} MiB, but at most {LARGEST >> 20} MiB are accepted"
        )
    free = shutil.disk_usage(into.parent).free
    if total > free:
        refuse(
            f"the download has {total >> 20} MiB, but only {free >> 20} MiB are free in"
            f" {into.parent}. Free space there and run this again"
        )


def _create(into: Path) -> FileIO:
    try:
        return into.open("wb", buffering=0)
    except OSError as error:
        raise _local_error(error, into) from None


def _write(target: FileIO, piece: bytes, into: Path) -> None:
    try:
        left = memoryview(piece)
        while left:
            left = left[target.write(left) :]
    except OSError as error:
        raise _local_error(error, into) from None


def _local_error(error: OSError, into: Path) -> Refusal:
    reason = local_faults.describe(error, into.parent)
    return Refusal(f"the download has failed because of this machine: {reason}")
