"""A client that writes through every member in turn, whatever the state of the stack is.

It logs in as root with any password that it has been told, and with the member's own certificate,
so no half-done rotation locks it out.
"""

from __future__ import annotations

import contextlib
import itertools
import ssl
import threading
from collections.abc import Iterator, Mapping
from typing import Any

from dev.clients.gateway import decoded, encoded
from dev.pairs.history import Write
from dev.pairs.machines import Machines
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import ApiError, Unreachable, WrongPassword

_PREFIX = "/pairs/"
_PKI = ("etc/etcd/etcd/pki", "etc/etcd")
"""Of a member of ours, and of Pigsty."""
_PAUSE, _SECONDS = 0.3, 2


def prefix_range(prefix: str) -> dict[str, str]:
    """The fields of a request for all keys below a prefix that ends with a slash."""
    return {"key": encoded(prefix), "range_end": encoded(f"{prefix[:-1]}0")}


class Client:
    """Reads and writes for all cells of a run."""

    def __init__(self, machines: Machines) -> None:
        """It connects when it is used."""
        self.passwords: list[str] = []
        self.writes: list[Write] = []
        self._machines = machines
        self._keys = (f"{_PREFIX}{number:07}" for number in itertools.count())
        self._sessions: dict[tuple[int, int], tuple[Connection, str]] = {}
        """Connection and token, by thread and machine."""

    def call(self, position: int, method: str, body: Mapping[str, Any]) -> dict[str, Any]:
        """One request to the member on a machine. Raises ApiError."""
        key = threading.get_ident(), position
        if session := self._sessions.pop(key, None):
            connection, token = session
            try:
                answer = connection.call(method, body, token, _SECONDS)
            except ApiError:
                connection.close()
            else:
                self._sessions[key] = session
                return answer
        connection, token = self._sessions[key] = self._log_in(position)
        return connection.call(method, body, token, _SECONDS)

    def _log_in(self, position: int) -> tuple[Connection, str]:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
        for directory in (self._machines.root(position) / each for each in _PKI):
            with contextlib.suppress(OSError):
                tls.load_cert_chain(directory / "server.crt", directory / "server.key")
                break
        else:
            raise Unreachable("the machine has no certificate")
        connection = Connection(f"https://{self._machines.address(position)}:2379", tls)
        for password in reversed(self.passwords):
            with contextlib.suppress(WrongPassword):
                return connection, connection.log_in(
                    {"name": "root", "password": password}, _SECONDS
                )
        raise WrongPassword("root has another password")

    def answers(self, method: str, body: Mapping[str, Any]) -> dict[int, dict[str, Any]]:
        """The answers of all members that give one, by machine."""
        found = {}
        for position in self._machines.running:
            with contextlib.suppress(ApiError):
                found[position] = self.call(position, method, body)
        return found

    def serving(self) -> dict[int, int]:
        """The cluster IDs of the members that read through a quorum, by machine."""
        answers = self.answers("kv/range", {"key": encoded(_PREFIX)})
        return {position: int(each["header"]["cluster_id"]) for position, each in answers.items()}

    def members(self, position: int) -> set[str]:
        """The names of the members that have started. Raises ApiError."""
        listed = self.call(position, "cluster/member/list", {})["members"]
        return {member["name"] for member in listed if "name" in member}

    def keys(self, position: int) -> set[str]:
        """The keys of `write` that a member has. Raises ApiError."""
        answer = self.call(position, "kv/range", {**prefix_range(_PREFIX), "keys_only": True})
        return {decoded(each["key"]) for each in answer.get("kvs", ())}

    def write(self, position: int) -> None:
        """Write a new key, and remember it if that is acknowledged. Raises ApiError."""
        key = next(self._keys)
        answer = self.call(position, "kv/put", {"key": encoded(key)})
        self.writes.append(Write(key, int(answer["header"]["cluster_id"])))

    @contextlib.contextmanager
    def writing(self) -> Iterator[None]:
        """Meanwhile a thread writes, and no other may."""
        ended = threading.Event()

        def write() -> None:
            for position in itertools.cycle(self._machines.all):
                if ended.wait(_PAUSE):
                    return
                with contextlib.suppress(ApiError):
                    self.write(position)

        thread = threading.Thread(target=write)
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()
            self.log_out()

    def log_out(self) -> None:
        """Forget all tokens. etcd holds back a request whose token is newer than its data."""
        while self._sessions:
            self._sessions.popitem()[1][0].close()
