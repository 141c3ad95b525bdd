"""Probing one port of a member with a new connection.

The stages are the name lookup, the TCP handshake, large packets, TLS and etcd's answer.
"""

from __future__ import annotations

import contextlib
import socket
import struct
import time
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.agent.probes import packets, runner
from etcd_component.agent.system import resolver, tcp
from etcd_component.etcd_api.connection import Connection, dial
from etcd_component.etcd_api.errors import (
    AnswerTimeout,
    CertificateRefused,
    CertificateUntrusted,
    ConnectionLost,
    HandshakeFailed,
    Unreachable,
)
from etcd_component.shared.diagnosis import links
from etcd_component.shared.diagnosis.links import Link

if TYPE_CHECKING:
    import ssl

    from etcd_component.shared.members.peer import Peer

_STEP_SECONDS = 3.0
_ANSWER_SECONDS = 1.0
_HEALTH = "/raft/probing"
"""The path with which members probe each other.

Unlike `/version`, it never waits for the database.
"""
_ECHO = f"/{_HEALTH}?" + "0" * 20_000
"""A request that makes both directions carry full-size packets.

Go's HTTP server redirects a path with a doubled slash, and repeats the long query in its answer.
etcd does not log the request.
"""
_SMALL_SEGMENTS = ((socket.IPPROTO_TCP, socket.TCP_MAXSEG, struct.pack("i", 536)),)
_LEAST_TUNNEL = 1200
"""The smallest plausible MTU of a tunnel.

A lower measured limit may come from a filter that drops the probe's padded SYN packets, so it
counts only if a real request fails too.
"""
_STALLED, _CLOSED = "stalled", "closed"


def probe_client_port(peer: Peer) -> Link:
    """Probe a client port with a TCP handshake only. `peer` has the client URL."""
    return replace(_connect(peer)[0], is_peer_port=False)


def probe_peer_port(peer: Peer, tls: ssl.SSLContext | None) -> Link:
    """Probe a peer port, step by step until one fails. Without `tls`, stop before TLS."""
    link, handshake = _connect(peer)
    # On a lossy link, a missing packet or a stalled request proves nothing about the MTU or TLS.
    if link.outcome in links.BLOCKED or link.loss:
        return link
    mtu = packets.hidden_mtu(link.address, link.port, handshake)
    if link.outcome == links.OPEN and tls and peer.url.startswith("https:") and mtu < _LEAST_TUNNEL:
        link = _probe_over_tls(
            link, peer.url, tls, _ANSWER_SECONDS + 4 * handshake.milliseconds / 1000
        )
    if mtu and link.outcome != links.ANSWERED:
        return replace(link, loses_large_packets=True, mtu=mtu)
    return link


def _connect(peer: Peer) -> tuple[Link, tcp.Handshake]:
    """Try all addresses of the peer, and return the best link and its TCP handshake.

    The best outcome counts, because etcd also needs only one address that works.
    """
    url = urlsplit(peer.url)
    host, port = url.hostname or "", url.port or 0
    addresses = resolver.look_up(host)
    if not addresses:
        failure = links.NO_NAME_SERVER if addresses is None else links.UNRESOLVED
        return Link(peer.name, host, port, failure), tcp.Handshake(failure)
    tries = {each: partial(tcp.handshake, each, port) for each in addresses}
    results, _ = runner.gather(tries, _STEP_SECONDS)
    address = max(results, key=lambda each: [*links.WORDS].index(results[each].outcome))
    best = results[address]
    is_forbidden = best.outcome != links.OPEN and packets.is_forbidden(address, port)
    outcome = links.FORBIDDEN if is_forbidden and not best.loss else best.outcome
    source = tcp.source_for(address)
    return Link(
        peer.name, host, port, outcome, address=address, source=source, loss=best.loss
    ), best


def _probe_over_tls(link: Link, url: str, tls: ssl.SSLContext, seconds: float) -> Link:
    """Send requests over TLS, and return the link with their outcome.

    A stalled or closed connection counts only if it is repeated, because the member may be busy or
    restarting.
    """
    ask = partial(_ask, link.address, url, tls)
    outcome, detail = ask(seconds, is_large=True)
    if outcome == _STALLED:
        begun = time.monotonic()
        if ask(seconds, is_large=False)[0] != links.ANSWERED:
            return link
        patience = 2 * (seconds + time.monotonic() - begun)
        is_lost = ask(patience, is_large=True)[0] == _STALLED
        is_lost = is_lost and ask(seconds, is_large=False)[0] == links.ANSWERED
        return replace(link, loses_large_packets=is_lost)
    if outcome == _CLOSED:
        time.sleep(_ANSWER_SECONDS / 4)
        outcome, detail = ask(seconds, is_large=True)
    outcome = {_CLOSED: links.TLS_FAILED, _STALLED: links.OPEN}.get(outcome, outcome)
    return replace(link, outcome=outcome, detail=detail)


def _ask(
    address: str, url: str, tls: ssl.SSLContext, seconds: float, *, is_large: bool
) -> tuple[str, str]:
    """Send a request in full-size or in small packets, and return its outcome and error."""
    options = () if is_large else _SMALL_SEGMENTS
    connection = Connection(url, tls, lambda _, port, limit: dial(address, port, limit, options))
    try:
        with contextlib.closing(connection):
            is_etcd = b'"OK":true' in connection.get(_HEALTH, seconds)
            if is_etcd and is_large:
                connection.get(_ECHO, seconds)
    except (CertificateUntrusted, CertificateRefused) as error:
        return links.TLS_FAILED, str(error)
    except HandshakeFailed as error:
        return links.FOREIGN, str(error)
    except ConnectionLost:
        return _CLOSED, "it closes the connection without an answer"
    except Unreachable as error:
        return _STALLED if isinstance(error, AnswerTimeout) else links.OPEN, ""
    return links.ANSWERED if is_etcd else links.FOREIGN, ""
