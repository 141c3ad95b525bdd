"""Several handshakes tell a lossy link from a blocked one, a slow one and a busy machine."""

import itertools
import math
import socket
from types import SimpleNamespace

import pytest

from etcd_component.agent.system import tcp
from etcd_component.shared.diagnosis import links

QUICK, RESENT, NEVER = 0.001, 1.001, math.inf
"""The seconds until an attempt is answered."""


class Kernel:
    """Sockets that are answered after given delays, and a clock that only waits advance."""

    def __init__(self, delays, stall):
        self.now, self.stall, self.delays = 0.0, stall, itertools.cycle(delays)
        self.due, self.closed, self.polled = [], set(), []

    def socket(self, _family):
        number = len(self.due)
        return SimpleNamespace(
            family=socket.AF_INET,
            setsockopt=lambda *_: None,
            settimeout=lambda _: None,
            connect=lambda _: self.due.append(self.now + next(self.delays)),
            fileno=lambda: number,
            close=lambda: self.closed.add(number),
        )

    def monotonic(self):
        self.now += self.stall
        return self.now

    def register(self, attempt, _events):
        self.polled.append(attempt.fileno())

    def poll(self, milliseconds):
        polled, self.polled = self.polled, []
        first = min((self.due[number] for number in polled), default=NEVER)
        self.now = max(self.now, min(first, self.now + milliseconds / 1000)) + 1e-6
        return [(number, 4) for number in polled if self.due[number] <= self.now]


@pytest.fixture
def probe(monkeypatch):
    def run(delays, outcome=links.OPEN, stall=0.0):
        kernel = Kernel(delays, stall)
        monkeypatch.setattr(tcp, "time", kernel)
        monkeypatch.setattr(tcp, "select", SimpleNamespace(poll=lambda: kernel, POLLOUT=4))
        monkeypatch.setattr(tcp, "socket", SimpleNamespace(**vars(socket)))
        monkeypatch.setattr(tcp.socket, "socket", kernel.socket)
        monkeypatch.setattr(tcp, "_read_outcome", lambda _: outcome)
        monkeypatch.setattr(tcp, "_segment_size", lambda _: 1460)
        result = tcp.handshake("127.0.0.1", 2380)
        assert len(kernel.closed) == len(kernel.due)
        return result, kernel.now

    return run


@pytest.mark.parametrize("outcome", [links.OPEN, links.REFUSED])
@pytest.mark.parametrize("lost", [RESENT, NEVER])
def test_link_is_lossy_if_some_attempts_are_late_or_unanswered(probe, lost, outcome):
    result, _ = probe([lost, QUICK, QUICK, QUICK], outcome)
    assert (result.outcome, result.loss) == (outcome, 0.25)
    assert result.milliseconds == pytest.approx(1, abs=0.1)


@pytest.mark.parametrize("outcome", [links.OPEN, links.REFUSED, links.REJECTED])
@pytest.mark.parametrize("trip", [QUICK, 0.15, 0.6])
def test_port_that_answers_costs_one_round_trip(probe, trip, outcome):
    result, seconds = probe([trip], outcome)
    assert (result.outcome, result.loss) == (outcome, 0)
    assert seconds == pytest.approx(trip, abs=0.001)


def test_silent_port_is_not_lossy_and_fits_into_a_preview(probe):
    result, seconds = probe([NEVER])
    assert (result.outcome, result.loss) == (links.DROPPED, 0)
    assert seconds < 1.6


def test_firewall_that_limits_its_rejections_is_not_lossy(probe):
    result, _ = probe([QUICK, NEVER], links.REJECTED)
    assert (result.outcome, result.loss) == (links.REJECTED, 0)


@pytest.mark.parametrize("stall", [0.05, 0.5, 3])
def test_busy_machine_is_not_lossy(probe, stall):
    result, _ = probe([0.3, QUICK, 0.7], stall=stall)
    assert (result.outcome, result.loss) == (links.OPEN, 0)


@pytest.mark.parametrize(
    ("attempts", "share"),
    [("x.........", 0), ("x...x.....", 0), ("xx..x.....", 0.3), (".xxxxxx...", 0), ("xxxx", 0)],
)
def test_two_losses_or_one_pause_are_no_lossy_link(attempts, share):
    assert tcp.share_lost([mark == "x" for mark in attempts]) == share
