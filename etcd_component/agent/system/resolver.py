"""Name lookups with a time limit.

Without a limit, the C library waits ten seconds for each name server that does not answer.
"""

from __future__ import annotations

import contextlib
import queue
import socket
import threading
import time

from etcd_component.agent.system import tcp

_TRIES, _SECONDS = 2, 0.75
"""The number of queries, and the seconds to wait for each.

Together they stay below the two seconds in which etcd must connect to a peer by default.
"""
_REMEMBERED = 8.0
"""Seconds for which a failed lookup is cached, so that a probe waits for the timeout only once."""
_failed_until: dict[str, float] = {}


def look_up(name: str) -> list[str] | None:
    """Return a host's addresses: [] for an unknown name, and None if no name server answers."""
    if listed := tcp.addresses_without_dns(name):
        return listed
    if time.monotonic() < _failed_until.get(name, 0):
        return None
    answers: queue.SimpleQueue[list[str] | None] = queue.SimpleQueue()
    # Ask twice, in case a packet is lost. Both queries share one queue, so a late answer to the
    # first one counts too.
    for _ in range(_TRIES):
        threading.Thread(target=lambda: answers.put(_ask(name)), daemon=True).start()
        with contextlib.suppress(queue.Empty):
            if (addresses := answers.get(timeout=_SECONDS)) is not None:
                return addresses
    _failed_until[name] = time.monotonic() + _REMEMBERED
    return None


def _ask(name: str) -> list[str] | None:
    try:
        return tcp.addresses_in_dns(name)
    except (OSError, UnicodeError) as error:
        return None if getattr(error, "errno", 0) == socket.EAI_AGAIN else []
