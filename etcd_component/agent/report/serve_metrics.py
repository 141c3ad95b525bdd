"""Command `serve-metrics`: serve the saved metrics to one connection, as an unprivileged user.

systemd starts this process for each scrape, so it must start quickly. It imports as little as
possible, and `__main__` calls it directly, without the option parsing of `runtime.frame`.
"""

from __future__ import annotations

import os
import time

from etcd_component.agent.system.exposition import Exposition, saved_file

TYPE_CHECKING = False
if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run

_IN, _OUT = 0, 1
_REQUEST, _REST = 8192, 65536
"""Bytes read before the response, and after it."""
_LAST = "etcd_node_written_timestamp_seconds{"
"""The beginning of the last line of saved metrics."""


def run(run: Run) -> None:
    """Serve the metrics. Called only if `__main__` has not taken its shortcut to `serve`."""
    serve(run.options.cluster)


def serve(cluster: str) -> None:
    """Write the saved metrics of a cluster's node to standard output, for any request.

    The request is read to its end: closing a connection with unread data resets it, and the client
    would lose the response.
    """
    os.read(_IN, _REQUEST)
    content = response(_read_saved_metrics(cluster), time.time())
    while content:
        content = content[os.write(_OUT, content) :]
    left = _REST
    while left > 0 and (read := len(os.read(_IN, left))):
        left -= read


def response(saved: str, now: float) -> bytes:
    """Return the HTTP response with the saved metrics.

    `now` is the node's clock in seconds since 1970; it is added as a metric.
    """
    last = saved.rstrip("\n").rpartition("\n")[2]
    status, body = "503 Service Unavailable", "\n"
    if last.startswith(_LAST) and "}" in last:
        clock = Exposition(last[len(_LAST) : last.rindex("}")])
        clock.gauge("time_seconds", round(now, 3))
        status, body = "200 OK", saved + clock.text
    content = body.encode()
    head = (
        f"HTTP/1.1 {status}\r\nContent-Type: text/plain; version=0.0.4\r\n"
        f"Content-Length: {len(content)}\r\nConnection: close\r\n\r\n"
    )
    return head.encode() + content


def _read_saved_metrics(cluster: str) -> str:
    try:
        with open(saved_file(cluster), encoding="utf-8") as stream:  # noqa: PTH123 - pathlib is slow
            return stream.read()
    except (OSError, ValueError):
        return ""
