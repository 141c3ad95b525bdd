"""Sending requests to etcd with one login token, singly or many in one round trip."""

from __future__ import annotations

import contextlib
import http.client
import io
import json
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, cast

from etcd_component.etcd_api.call_log import logged
from etcd_component.etcd_api.connection import Connection, decode_json, headers, read_body

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

_BATCH = 100
"""The requests per round trip.

Their short answers must fit into the socket's buffer, because none is read until the whole batch is
sent.
"""


@dataclass(frozen=True)
class Caller:
    """A caller of etcd's gateway over a connection, which waits `seconds` for each answer."""

    connection: Connection
    token: str = field(repr=False)
    seconds: float

    def __call__(self, method: str, body: Mapping[str, Any]) -> dict[str, Any]:
        """Call a method. Raises ApiError."""
        return self.connection.call(method, body, self.token, self.seconds)

    def call_pipelined(
        self, method: str, bodies: Sequence[Mapping[str, Any]]
    ) -> list[dict[str, Any]]:
        """Call a read-only method once for each body, by HTTP pipelining. Raises ApiError.

        After a failure, the remaining requests are sent one by one, so a lasting error is raised as
        for a single call.
        """
        answers: list[dict[str, Any]] = []
        if len(bodies) > 1:
            label = self.connection.label("POST", f"/v3/{method}")
            with contextlib.suppress(OSError, http.client.HTTPException), logged(label) as call:
                answers.extend(self._iter_answers(method, bodies))
                call.outcome = f"HTTP 200 for {len(answers)} of {len(bodies)} requests"
            if len(answers) < len(bodies):
                self.connection.close()
        return answers + [self(method, body) for body in bodies[len(answers) :]]

    def _iter_answers(self, method: str, bodies: Sequence[Mapping[str, Any]]) -> Iterator[Any]:
        line = self.connection.open_socket(self.seconds)
        with line.makefile("rb", buffering=0) as raw:
            shared = _SharedBuffer(raw)
            for start in range(0, len(bodies), _BATCH):
                batch = bodies[start : start + _BATCH]
                line.sendall(b"".join(self._encode_request(method, body) for body in batch))
                for _ in batch:
                    with http.client.HTTPResponse(cast("Any", shared)) as response:
                        response.begin()
                        if response.status != http.client.OK:
                            return
                        yield decode_json(read_body(response))

    def _encode_request(self, method: str, body: Mapping[str, Any]) -> bytes:
        content, host = json.dumps(body), self.connection.url.partition("://")[2]
        fields = {"Host": host, "Content-Length": len(content), **headers(self.token)}
        lines = (f"{name}: {value}" for name, value in fields.items())
        return "\r\n".join([f"POST /v3/{method} HTTP/1.1", *lines, "", content]).encode()


def call_each(
    call: Callable[[str, Mapping[str, Any]], Mapping[str, Any]],
    method: str,
    bodies: Sequence[Mapping[str, Any]],
) -> Sequence[Mapping[str, Any]]:
    """Call a read-only method once for each body, in few round trips if `call` is a Caller."""
    if isinstance(call, Caller):
        return call.call_pipelined(method, bodies)
    return [call(method, body) for body in bodies]


class _SharedBuffer(io.BufferedReader):
    """A read buffer that all pipelined responses use in place of the socket.

    With a buffer of its own, a response would read ahead and discard the start of the next one.
    """

    def makefile(self, _: str) -> _SharedBuffer:
        return self

    def close(self) -> None:
        """Stay open for the next response."""
