"""Parsing values from the Prometheus text that etcd serves at `/metrics`."""

from __future__ import annotations

import re

_NUMBER = r"([-+]?\d[-+.e\d]*)"


def metric_in(metrics: str, name: str) -> float | None:
    """Return the value of a metric without labels, or None if it is missing."""
    # Match a newline instead of `^`, which is slow: it is tried at each character of the text.
    match = re.search(rf"\n{name} {_NUMBER}$", f"\n{metrics}", re.MULTILINE)
    return float(match[1]) if match else None


def total_in(metrics: str, series: str) -> float:
    """Return the sum of all series that begin with this regular expression."""
    return sum(map(float, re.findall(rf"\n{series}.* {_NUMBER}$", metrics, re.MULTILINE)))


def is_serving(metrics: str, method: str) -> bool:
    """Return whether a gRPC call of this method has started and not ended."""
    labels = f'_total{{[^}}]*grpc_method="{method}"'
    started = total_in(metrics, f"grpc_server_started{labels}")
    return started > total_in(metrics, f"grpc_server_handled{labels}")


def server_id_in(metrics: str) -> int:
    """Return the ID of the member, or 0 if it is missing."""
    match = re.search(r'^etcd_server_id\{[^}]*server_id="([0-9a-f]+)"', metrics, re.MULTILINE)
    return int(match[1], 16) if match else 0
