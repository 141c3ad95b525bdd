"""Detection, with inotify(7), that other processes read certain files."""

from __future__ import annotations

import contextlib
import ctypes
import os
import select
import struct
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from etcd_component.shared.io.output import Refusal

_CLOSED_AFTER_READING = 0x10
_EVENT = "iIII"
"""The layout of an inotify event: watch, mask, cookie and name length.

No name follows, because only files are watched, not directories.
"""


@contextlib.contextmanager
def watching(paths: Sequence[Path]) -> Iterator[Callable[[float], int]]:
    """Yield a function that waits until the files were read in this order. Raises Refusal.

    The function takes a timeout, and returns how many of the files were read.
    """
    libc = ctypes.CDLL(None, use_errno=True)
    descriptor = _check_result(libc.inotify_init1(os.O_CLOEXEC))

    def wait(seconds: float) -> int:
        end, seen = time.monotonic() + seconds, 0
        while seen < len(watches) and (left := end - time.monotonic()) > 0:
            if select.select([descriptor], [], [], left)[0]:
                for watch, mask, _, _ in struct.iter_unpack(_EVENT, os.read(descriptor, 4096)):
                    if mask & _CLOSED_AFTER_READING and [watch] == watches[seen : seen + 1]:
                        seen += 1
        return seen

    try:
        watches = [
            _check_result(libc.inotify_add_watch(descriptor, bytes(path), _CLOSED_AFTER_READING))
            for path in paths
        ]
        yield wait
    finally:
        os.close(descriptor)


def _check_result(result: int) -> int:
    if result < 0:
        raise Refusal(
            f"a reload cannot be watched ({os.strerror(ctypes.get_errno())}). Fix: raise the limits"
            " that `sysctl fs.inotify` shows, and update again"
        )
    return result
