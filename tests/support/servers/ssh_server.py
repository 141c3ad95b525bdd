"""An SSH server that accepts logins and forwards ports, but runs no commands."""

from __future__ import annotations

import asyncio
import threading
from pathlib import Path

import asyncssh


class _Forwarder(asyncssh.SSHForwarder):
    """Closes its channel once both sides have ended, as sshd does.

    Under `nohup`, `ssh` cannot end the process that it has started for a bastion. That process
    keeps standard error open for as long as its channel is.
    """

    def eof_received(self) -> bool:
        is_half_open = super().eof_received()
        if not is_half_open:
            self.close()
        return is_half_open


async def _forward(host: str, port: int) -> _Forwarder:
    loop = asyncio.get_running_loop()
    try:
        _, destination = await loop.create_connection(asyncssh.SSHForwarder, host, port)
    except OSError as error:
        raise asyncssh.ChannelOpenError(asyncssh.OPEN_CONNECT_FAILED, str(error)) from None
    return _Forwarder(destination)


class Server:
    """An SSH server on loopback, with its authorized keys."""

    def __init__(self, authorized: Path, host_key: Path) -> None:
        self._authorized = authorized
        authorized.touch()
        self.connections = 0
        self.port = 0
        self.run = lambda process: process.exit(0)
        """Stands for every command."""
        self.disconnects_with = ""
        """If set, the reason with which every login ends."""
        self._loop = asyncio.new_event_loop()
        self._ready = threading.Event()
        self._thread = threading.Thread(target=self._run, args=[host_key])
        self._thread.start()
        assert self._ready.wait(30)

    def accept(self, key: Path, options: str = "") -> None:
        public = key.with_name(f"{key.name}.pub").read_text()
        self._authorized.write_text(f"{options} {public}" if options else public)

    def _run(self, host_key: Path) -> None:
        async def serve() -> None:
            listening = await asyncssh.listen(
                "127.0.0.1",
                0,
                server_host_keys=[str(host_key)],
                server_factory=self._connected,
                process_factory=lambda process: self.run(process),  # noqa: PLW0108 - it changes
                encoding=None,
            )
            self.port = listening.get_port()
            self._ready.set()

        self._loop.create_task(serve())
        self._loop.run_forever()

    def _connected(self) -> asyncssh.SSHServer:
        self.connections += 1
        authorized, reason = str(self._authorized), self.disconnects_with

        class Authenticator(asyncssh.SSHServer):
            def connection_made(self, conn: asyncssh.SSHServerConnection) -> None:
                self._conn = conn

            def begin_auth(self, username: str) -> bool:
                if reason:
                    self._conn.disconnect(asyncssh.DISC_PROTOCOL_ERROR, reason)
                self._conn.set_authorized_keys(authorized)
                return True

            def connection_requested(self, host: str, port: int, *origin: object):
                return _forward(host, port)

        return Authenticator()

    def close(self) -> None:
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
