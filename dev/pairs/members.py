"""Reaches the member on each machine, whatever the state of the stack is.

A session logs in as root with any known password, and with the member's own certificate, so no
half-done rotation locks it out.
"""

from __future__ import annotations

import contextlib
import ssl
from collections.abc import Mapping, Sequence
from typing import Any, Final

from dev.clients.gateway import TIMEOUT, encoded
from dev.pairs.machines import Machines
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import ApiError, Unreachable, WrongPassword

_PKI = ("etc/etcd/etcd/pki", "etc/etcd")
"""Of a member of ours, and of Pigsty."""


class MachineSession:
    """One thread's connection to the member on a machine, at the address that it has now."""

    def __init__(self, machines: Machines, position: int, passwords: Sequence[str]) -> None:
        """`passwords` may change later; the newest is the last."""
        self._machines, self._position, self._passwords = machines, position, passwords
        self._connection: Connection | None = None
        self._token = ""

    def call(self, method: str, body: Mapping[str, Any]) -> dict[str, Any]:
        """One request. If it fails with a former login, it gets a new one. Raises ApiError."""
        if self._connection:
            with contextlib.suppress(ApiError):
                return self._connection.call(method, body, self._token, TIMEOUT)
        self.log_in()
        assert self._connection
        return self._connection.call(method, body, self._token, TIMEOUT)

    def log_in(self) -> None:
        """Connect with the machine's present certificate. Raises ApiError."""
        self.close()
        url = f"https://{self._machines.address(self._position)}:2379"
        connection = Connection(url, self._tls())
        for password in reversed(self._passwords):
            with contextlib.suppress(WrongPassword):
                self._token = connection.log_in({"name": "root", "password": password}, TIMEOUT)
                self._connection = connection
                return
        raise WrongPassword("root has another password")

    def close(self) -> None:
        """Close the connection, so that the next request logs in."""
        if self._connection:
            self._connection.close()
            self._connection = None

    def _tls(self) -> ssl.SSLContext:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
        for directory in (self._machines.root(self._position) / each for each in _PKI):
            with contextlib.suppress(OSError):
                tls.load_cert_chain(directory / "server.crt", directory / "server.key")
                return tls
        raise Unreachable("the machine has no certificate")


class Members:
    """The members on all machines, for all cells of a run."""

    def __init__(self, machines: Machines) -> None:
        """Prepare the access, which connects only when it is used."""
        self.passwords: Final[list[str]] = []
        """All that root has had. The sessions share this list."""
        self._machines = machines
        self.on = self.sessions()
        """The main thread's sessions, by machine."""

    def sessions(self) -> list[MachineSession]:
        """A new session with each machine, for one thread."""
        return [MachineSession(self._machines, each, self.passwords) for each in self._machines.all]

    def answers(self, method: str, body: Mapping[str, Any]) -> dict[int, dict[str, Any]]:
        """The answers of all members that give one, by machine."""
        found = {}
        for position in self._machines.running:
            with contextlib.suppress(ApiError):
                found[position] = self.on[position].call(method, body)
        return found

    def serving(self) -> dict[int, int]:
        """The cluster IDs of the members that read through a quorum, by machine."""
        answers = self.answers("kv/range", {"key": encoded("/")})
        return {position: int(each["header"]["cluster_id"]) for position, each in answers.items()}

    def names(self, position: int) -> set[str]:
        """The names of the members that have started. Raises ApiError."""
        listed = self.on[position].call("cluster/member/list", {})["members"]
        return {member["name"] for member in listed if "name" in member}

    def log_out(self) -> None:
        """Forget all tokens. etcd holds back a request whose token is newer than its data."""
        for session in self.on:
            session.close()
