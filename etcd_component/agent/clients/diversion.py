"""A diversion: resetting Patroni's connections, to test whether it can use the other members.

This member still accepts Patroni meanwhile, so Patroni can come back to it if the test fails.

When Patroni loses a connection, it first reconnects to the same member. Only if that attempt fails
does Patroni try the other members. If they all fail, Patroni connects to this member again without
a pause (`patroni/dcs/etcd.py`). So the diversion resets the established connection and the first
attempt to reconnect, but no later attempt: that could leave Patroni with no member that answers.
"""

from __future__ import annotations

import os
import time
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

from etcd_component.agent.system import sockets

if TYPE_CHECKING:
    from collections.abc import Callable, Generator, Iterator

_PAUSE = 0.001
_PAUSE_PER_LISTING = 2
"""The pause after listing the connections, as a multiple of the time that the listing took.

The diversion runs with real-time priority, so other programs would starve without the pause.
"""
_RECONNECT_SECONDS = 1.0
"""If a client does not reconnect within this time after a reset, its connection was idle."""
_RETURN_SECONDS = 0.7
"""How long to watch for a client that comes straight back to this member.

A gRPC client, such as vip-manager, uses all members and always returns, but only after 0.8 s or
more. The time is shorter than that, so such a client does not count as a failure.
"""
_SECONDS = 60


@contextmanager
def _real_time_priority() -> Iterator[None]:
    """Run before all ordinary processes, unless a container or a cgroup forbids that.

    The client's new connection must be reset during its TLS handshake, which takes a few
    milliseconds. On a busy machine an ordinary process may wait longer for a processor. The reset
    would then hit an established connection, and the client would reconnect to this member.
    """
    with suppress(OSError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    try:
        yield
    finally:
        with suppress(OSError):
            os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))


class Diversion:
    """A diversion of several client addresses in parallel.

    The connections from one address are reset one after another.
    """

    def __init__(self, connections: Callable[[], list[sockets.Socket]]) -> None:
        """Take a function that lists the connections to divert, including new ones."""
        self._list = connections
        self._present = connections()
        self._known = {each.identity for each in self._present}
        self._returned: set[str] = set()
        self._pause = _PAUSE

    def run(self) -> set[str]:
        """Divert the connections of all addresses, and return the addresses that failed.

        An address has failed if its client came straight back to this member, or if the time ran
        out. Raises OSError.
        """
        pending = {each.remote[0]: self._divert(each.remote[0]) for each in self._present}
        end = time.monotonic() + _SECONDS
        with _real_time_priority():
            while pending and time.monotonic() < end:
                pending = {each: steps for each, steps in pending.items() if next(steps, False)}
                self._list_again()
        return {*self._returned, *pending}

    def _list_again(self) -> None:
        time.sleep(self._pause)
        began = time.monotonic()
        self._present = self._list()
        self._pause = max(_PAUSE, _PAUSE_PER_LISTING * (time.monotonic() - began))

    def _divert(self, address: str) -> Iterator[bool]:
        """Divert one address. This yields whenever it needs a newer list of connections."""
        for old in self._connections_from(address):
            if sockets.reset(old) and (
                attempt := (yield from self._next_connection(address, _RECONNECT_SECONDS))
            ):
                sockets.reset(attempt)
                if (yield from self._next_connection(address, _RETURN_SECONDS)):
                    self._returned.add(address)

    def _next_connection(
        self, address: str, seconds: float
    ) -> Generator[bool, None, sockets.Socket | None]:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            yield True
            for each in self._connections_from(address):
                if each.identity not in self._known:
                    self._known.add(each.identity)
                    return each
        return None

    def _connections_from(self, address: str) -> list[sockets.Socket]:
        return [each for each in self._present if each.remote[0] == address]
