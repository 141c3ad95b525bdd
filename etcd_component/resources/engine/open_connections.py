"""The shared SSH connections that an update keeps open, so that it logs in to each machine once."""

import asyncio
import socket
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Final

from etcd_component.debug_log.errors import log_ignored
from etcd_component.ssh import Login
from etcd_component.ssh.connections import sharing
from etcd_component.ssh.errors import InspectionError, WorkstationError

_DIAL_SECONDS: Final = 5
_POLL_SECONDS: Final = 0.5


class OpenConnections:
    """One thread for each login, which holds its connection until the event loop is closed.

    A failed login is ignored here, because the steps retry and report it.
    """

    def __init__(self) -> None:
        """Start without any connection."""
        self._first: dict[Login, Future[None]] = {}
        self._holders: dict[Login, threading.Thread] = {}

    def hold(self, login: Login) -> None:
        """Keep a connection for `login` open, logging in from a background thread if needed."""
        if login in self._holders and self._holders[login].is_alive():
            return
        tried = Future[None]()
        tried.set_running_or_notify_cancel()  # A step that stops waiting cannot cancel it.
        self._first.setdefault(login, tried)
        has_ended = asyncio.get_running_loop().is_closed
        # Use a daemon thread, so that the process can exit while a machine does not answer.
        holder = threading.Thread(target=_hold, args=(login, tried, has_ended), daemon=True)
        self._holders[login] = holder
        holder.start()

    async def await_first_login(self, login: Login) -> None:
        """Wait until the first login has succeeded or failed."""
        if login not in self._first:
            self.hold(login)
        await asyncio.wrap_future(self._first[login])


def _hold(login: Login, tried: Future[None], has_ended: Callable[[], bool]) -> None:
    try:
        sharing.drop_if_dead(login, _DIAL_SECONDS)
        client = sharing.keep_open(sharing.log_in(login, _DIAL_SECONDS))
    except (OSError, InspectionError, WorkstationError):
        log_ignored()
        return
    finally:
        tried.set_result(None)
    with client:
        client.settimeout(_POLL_SECONDS)
        while not has_ended() and _is_connected(client):
            pass


def _is_connected(client: socket.socket) -> bool:
    """Return whether the connection is still open, waiting up to the socket's timeout."""
    try:
        return bool(client.recv(4096))
    except TimeoutError:
        return True
    except OSError:
        log_ignored()
        return False
