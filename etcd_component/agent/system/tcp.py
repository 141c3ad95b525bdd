"""Resolving another node's name, and trying its port, whether or not etcd listens there."""

from __future__ import annotations

import contextlib
import errno
import ipaddress
import math
import select
import socket
import struct
import time
from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from etcd_component.shared.diagnosis import links
from etcd_component.shared.io import files

if TYPE_CHECKING:
    from collections.abc import Sequence

HOSTS = Path("/etc/hosts")
_FIRST_ATTEMPTS, _ATTEMPTS = 4, 20
"""How many handshakes are tried with every port, and how many if those first ones disagree."""
_HEAD_START, _SPACING = 0.1, 0.025
"""Seconds before the further attempts begin, and between two of them."""
_DIAL_SECONDS = 1.5
"""The timeout of all attempts together, which allows for one retransmission of each."""
_LATE_SECONDS = 0.9
"""The age at which an unanswered attempt has lost a packet. TCP sends it again after 1 s."""
_LEAST_LOSSES = 3
_LEAST_SAMPLES = 3
_PATIENCE_SECONDS = 2.0
"""How long a link is sampled before it counts as slow."""
_LEAST_PAUSE_SECONDS = 0.1
_RECEIVE_ERRORS = {
    socket.AF_INET: (socket.IPPROTO_IP, 11),
    socket.AF_INET6: (socket.IPPROTO_IPV6, 25),
}
"""IP_RECVERR and IPV6_RECVERR, which Python 3.9 does not name."""
_REJECTIONS = {
    *((2, 3, code) for code in (2, 3, 9, 10, 13)),
    *((3, 1, code) for code in (1, 4, 5, 6)),
}
"""The origin (ICMP, ICMPv6), type and code of "prohibited" and "port unreachable".

Only a firewall sends these for TCP, where a closed port answers with a reset.
"""
_OUTCOMES = {
    errno.ECONNREFUSED: links.REFUSED,
    errno.ECONNRESET: links.REFUSED,
    errno.EPERM: links.FORBIDDEN,
    errno.ETIMEDOUT: links.DROPPED,
}
_TIMESTAMP_BYTES = 12


class Handshake(NamedTuple):
    """The result of the TCP handshakes with one port."""

    outcome: str
    """The best outcome, from `shared.diagnosis.links`. A handshake can show OPEN at most."""
    milliseconds: float = 0
    """The duration of the quickest handshake with that outcome."""
    segment: int = 0
    """The maximum segment size that both ends and the routers agreed on; 0 unless OPEN."""
    loss: float = 0
    """The share of the attempts that failed, if the link is lossy; else 0."""


def handshake(address: str, port: int) -> Handshake:
    """Try several TCP handshakes with a port of an IP address, and return their result.

    The attempts overlap, so a port that answers costs one round trip, and a silent port one
    timeout.
    """
    attempts: list[_Attempt] = []
    begun, is_over = time.monotonic(), False
    try:
        while not (is_over or _agree(attempts[:_FIRST_ATTEMPTS])):
            if _start_of(len(attempts)) <= time.monotonic() - begun:
                attempts.append(_Attempt(address, port))
            pending = [each for each in attempts if each.is_pending]
            if len(attempts) < _ATTEMPTS:
                _poll(pending, begun + _start_of(len(attempts)) - time.monotonic())
            else:
                # On a busy machine the last attempt may have started late, so give it its own time.
                end = max(begun + _DIAL_SECONDS, attempts[-1].begun + _LATE_SECONDS)
                is_over = not pending or time.monotonic() >= end
                _poll(pending, 0 if is_over else _SPACING)
    finally:
        for each in attempts:
            each.close()
    order = [*links.WORDS]
    results = [each.result for each in attempts if each.result] or [Handshake(links.DROPPED)]
    best = max(results, key=lambda each: (order.index(each.outcome), -each.milliseconds))
    decided = [each for each in attempts if each.is_late or not each.is_pending]
    return best._replace(loss=share_lost([each.has_failed for each in decided]))


def share_lost(failed: Sequence[bool]) -> float:
    """Return the share of failed attempts if they show a lossy link, or else 0.

    `failed` is in the order of the attempts. One unbroken run of failures shows no loss: the other
    machine may have paused or just come up, or a firewall may have changed.
    """
    runs = sum(has_failed for has_failed, _ in groupby(failed))
    return sum(failed) / len(failed) if runs > 1 and sum(failed) >= _LEAST_LOSSES else 0


def _start_of(number: int) -> float:
    """Return when an attempt is due, in seconds after the first, whose number is 0."""
    if number >= _ATTEMPTS:
        return math.inf
    return 0 if number < _FIRST_ATTEMPTS else _HEAD_START + (number - _FIRST_ATTEMPTS) * _SPACING


def _agree(first: Sequence[_Attempt]) -> bool:
    """Return whether the first attempts were all answered in time, or all rejected in time."""
    if len(first) < _FIRST_ATTEMPTS or any(each.is_pending or each.is_late for each in first):
        return False
    return len({each.has_failed for each in first}) == 1


def _poll(pending: Sequence[_Attempt], seconds: float) -> None:
    """Wait at most `seconds` for an answer, and update the attempts.

    An attempt is late only if the kernel had no answer at a time that was read before asking it. A
    busy processor delays this program and not the answer, so it never looks like a lost packet.
    """
    poller, now = select.poll(), time.monotonic()
    for each in pending:
        poller.register(each, select.POLLOUT)
    answered = dict(poller.poll(1000 * max(seconds, 0)))
    for each in pending:
        if each.fileno() in answered:
            each.finish()
        elif now - each.begun >= _LATE_SECONDS:
            each.is_late = True


class _Attempt:
    """One TCP handshake, which starts on creation and does not block.

    Its last packet is held back and a reset sent instead, so etcd never sees the connection.
    Otherwise etcd would log it as rejected, and the fence service, which watches who connects to
    the member, could take this machine for a peer.
    """

    def __init__(self, address: str, port: int) -> None:
        self.result: Handshake | None = None
        self.is_late = False
        self._line: socket.socket | None = None
        self._created = time.monotonic()
        try:
            self._line = line = socket.socket(family_of(address))
            line.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
            line.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            line.setsockopt(*_RECEIVE_ERRORS[line.family], 1)
            line.settimeout(0)
            with contextlib.suppress(BlockingIOError):
                line.connect((address, port))
        except OSError as error:
            self._fail(error)
        self.begun = time.monotonic()

    @property
    def is_pending(self) -> bool:
        return self.result is None

    @property
    def has_failed(self) -> bool:
        """Whether a packet was lost or blocked. A reset is an answer of the other machine."""
        return self.is_late or bool(self.result and self.result.outcome in links.BLOCKED)

    def fileno(self) -> int:
        assert self._line
        return self._line.fileno()

    def finish(self) -> None:
        """Read the result, which the kernel must have, and reset the connection."""
        assert self._line
        milliseconds = 1000 * (time.monotonic() - self._created)
        try:
            outcome = _read_outcome(self._line)
            segment = _segment_size(self._line) if outcome == links.OPEN else 0
            self.result = Handshake(outcome, milliseconds, segment)
        except OSError as error:
            self._fail(error)
        self.close()

    def close(self) -> None:
        if self._line:
            self._line.close()

    def _fail(self, error: OSError) -> None:
        self.result = Handshake(_OUTCOMES.get(error.errno or 0, links.NO_ROUTE))


def _read_outcome(line: socket.socket) -> str:
    # Old kernels do not keep the ICMP message, so there the outcome follows from the error number
    # alone.
    with contextlib.suppress(BlockingIOError):
        for _, _, extended in line.recvmsg(1, 512, socket.MSG_ERRQUEUE)[1]:
            return links.REJECTED if tuple(extended[4:7]) in _REJECTIONS else links.NO_ROUTE
    error = line.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
    return _OUTCOMES.get(error, links.NO_ROUTE) if error else links.OPEN


def _segment_size(line: socket.socket) -> int:
    """Return the maximum segment size, including the bytes of the timestamp option.

    The kernel reports the size without them. The first bit of `tcpi_options` shows whether
    timestamps are in use.
    """
    has_timestamps = line.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 8)[5] & 1
    payload = line.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG)
    return payload + _TIMESTAMP_BYTES * has_timestamps


def round_trip(address: str, port: int, limit: float) -> float | None:
    """Return the shortest of several handshakes with an address, in ms; None if too few succeed.

    A busy processor or a lost packet can only lengthen a sample. So while all samples are above
    `limit`, more are taken.
    """
    samples: list[float] = []
    end = time.monotonic() + _PATIENCE_SECONDS
    while len(samples) < _LEAST_SAMPLES or (min(samples) > limit and time.monotonic() < end):
        if samples and min(samples) > limit:
            # A firewall may send only one rejection a second. Without a pause as long as the last
            # sample, every sample would include a retransmission.
            time.sleep(max(samples[-1] / 1000, _LEAST_PAUSE_SECONDS))
        sample = handshake(address, port)
        if sample.outcome in links.BLOCKED:
            break
        samples.append(sample.milliseconds)
    return min(samples) if len(samples) >= _LEAST_SAMPLES else None


def family_of(address: str) -> socket.AddressFamily:
    """Return the family of an IP address."""
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def source_for(address: str) -> str:
    """Return the source address that the kernel would use, or "" without a route. Sends nothing."""
    try:
        with socket.socket(family_of(address), socket.SOCK_DGRAM) as unused:
            unused.connect((address, 9))
            return normalize_address(unused.getsockname()[0])
    except OSError:
        return ""


def addresses_of(name: str) -> list[str]:
    """Resolve a name or an address as etcd does: /etc/hosts first, then DNS."""
    try:
        return addresses_without_dns(name) or addresses_in_dns(name)
    except (OSError, UnicodeError):
        return []


def addresses_without_dns(name: str) -> list[str]:
    """Return the address itself, or the addresses that /etc/hosts has for a name."""
    if normalize_address(name):
        return [normalize_address(name)]
    lines = [line.split("#")[0].split() for line in files.read_text(HOSTS).splitlines()]
    named = (fields[0] for fields in lines if name.lower() in map(str.lower, fields[1:]))
    # Drop addresses in unusual notations such as 010.0.0.1, as all resolvers do.
    return [address for address in map(normalize_address, named) if address]


def addresses_in_dns(name: str) -> list[str]:
    """Ask the system's resolver. Raises OSError, or UnicodeError for an empty or too long label."""
    infos = socket.getaddrinfo(name, None, type=socket.SOCK_STREAM)
    return sorted({normalize_address(str(info[4][0])) for info in infos})


def normalize_address(text: str) -> str:
    """Return an IP address in its usual notation; empty for other text."""
    try:
        return str(ipaddress.ip_address(text.partition("%")[0]))
    except ValueError:
        return ""
