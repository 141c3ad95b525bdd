"""How the preflight measures round trips."""

import itertools
import select
import socket

import pytest

from etcd_component.agent.preflight import latency
from etcd_component.agent.runtime.options import PreflightOptions
from etcd_component.agent.system import tcp
from etcd_component.remote_agent.timing_flags import timing_flags
from tests.unit.helpers.program.recording import cluster


class Link:
    """A clock, and handshakes of these milliseconds. The last is repeated; None is a timeout."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *samples: float | None) -> None:
        self.now = 0.0
        self._samples = itertools.chain(samples, itertools.repeat(samples[-1]))
        monkeypatch.setattr(tcp, "time", self)
        monkeypatch.setattr(tcp, "handshake", self.handshake)

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds

    def handshake(self, *_: object) -> tcp.Handshake:
        if (sample := next(self._samples)) is None:
            return tcp.Handshake("dropped")
        self.now += sample / 1000
        return tcp.Handshake("open", sample)


def test_open_and_closed_ports_are_measured() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        first, second = (each.getsockname()[1] for each in (server, closed))
        peers = f"etcd-2=https://127.0.0.1:{first},etcd-3=https://localhost:{second}"
        assert [*latency.measure(PreflightOptions(peers=peers))] == ["etcd-2", "etcd-3"]


def test_server_does_not_see_a_probe() -> None:
    def is_seen() -> bool:
        with socket.create_server(("127.0.0.1", 0)) as server:
            tcp.handshake(*server.getsockname())
            return bool(select.select([server], [], [], 0.1)[0])

    # The kernel completes the handshake if this process is stalled for 200 ms.
    assert not all(is_seen() for _ in range(3))


@pytest.mark.parametrize(
    ("samples", "measured"),
    [
        pytest.param((3, 1, 2), 1, id="near"),
        pytest.param((170, 150, 160), 150, id="far"),
        pytest.param((120, 200, 110, 130, 150, 2, 300), 2, id="busy processor"),
        pytest.param((1001, 1001, 1), 1, id="lost packets"),
        pytest.param((None,), None, id="down"),
        pytest.param((1001, None), None, id="one late answer"),
    ],
)
def test_shortest_of_enough_samples_counts(monkeypatch, samples, measured) -> None:
    Link(monkeypatch, *samples)
    assert tcp.round_trip("127.0.0.1", 2380, limit=100) == measured


def test_fast_link_takes_three_round_trips_and_no_pause(monkeypatch) -> None:
    link = Link(monkeypatch, 1)
    tcp.round_trip("127.0.0.1", 2380, limit=100)
    assert link.now == pytest.approx(0.003)


def test_name_is_measured_at_its_first_address_that_answers(monkeypatch) -> None:
    Link(monkeypatch, None, 7)
    monkeypatch.setattr(tcp, "addresses_of", {"both": ["::1", "127.0.0.1"], "none": []}.get)
    peers = "etcd-2=https://both:2380,etcd-3=https://none:2380"
    assert latency.measure(PreflightOptions(peers=peers)) == {"etcd-2": 7}


def test_links_of_learners_are_not_measured(monkeypatch) -> None:
    Link(monkeypatch, 7)
    peers = "etcd-2=https://127.0.0.2:2380,etcd-3=https://127.0.0.3:2380"
    options = PreflightOptions(name="etcd-1", peers=peers)
    assert latency.measure(options.replace(learners=("etcd-3",))) == {"etcd-2": 7}
    assert latency.measure(options.replace(learners=("etcd-1",))) == {}


def test_cluster_with_default_settings_needs_no_flags() -> None:
    assert not [*timing_flags(cluster(3))]
