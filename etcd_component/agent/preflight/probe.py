"""Probing a port of another node with a TCP handshake, whether or not etcd listens there."""

from __future__ import annotations

import contextlib
import socket
import struct
import time

from etcd_component.etcd_api.connection import dial
from etcd_component.etcd_api.errors import ConnectionRefused, Unreachable

_DIAL_SECONDS = 1.5
"""Time for one repetition of a lost packet."""
_LEAST_SAMPLES = 3
_PATIENCE_SECONDS = 2.0
"""How long a link is sampled before it counts as slow."""
_LEAST_PAUSE_SECONDS = 0.1


def handshake(host: str, port: int) -> float:
    """The milliseconds until the port accepts or refuses a connection. Raises Unreachable.

    The handshake's last packet is held back and a reset sent instead. So etcd never sees the
    connection, which it would log as rejected.
    """
    options = (
        (socket.IPPROTO_TCP, socket.TCP_QUICKACK, struct.pack("i", 0)),
        (socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)),
    )
    begun = time.monotonic()
    with contextlib.suppress(ConnectionRefused):
        dial(host, port, _DIAL_SECONDS, options).close()
    return 1000 * (time.monotonic() - begun)


def round_trip(address: str, port: int, limit: float) -> float | None:
    """The shortest of several handshakes with an IP address, in ms; None if too few are answered.

    A busy processor or a lost packet can only lengthen a sample. So while all samples are above
    `limit`, more are taken.
    """
    samples: list[float] = []
    end = time.monotonic() + _PATIENCE_SECONDS
    with contextlib.suppress(Unreachable):
        while len(samples) < _LEAST_SAMPLES or (min(samples) > limit and time.monotonic() < end):
            if samples and min(samples) > limit:
                # A firewall may reject only one packet a second. Without a pause of that length,
                # every sample would include the repetition of a packet.
                time.sleep(max(samples[-1] / 1000, _LEAST_PAUSE_SECONDS))
            samples.append(handshake(address, port))
    return min(samples) if len(samples) >= _LEAST_SAMPLES else None
