"""A lookup tells an unknown name from a name server that fails, and never hangs."""

import socket
import threading
from unittest.mock import Mock

import pytest

from etcd_component.agent.etcd import own_address
from etcd_component.agent.probes import network
from etcd_component.agent.probes.target import ProbeTarget
from etcd_component.agent.system import resolver, tcp
from etcd_component.etcd_api.errors import Unresolved
from etcd_component.shared.diagnosis.network import causes_in

AGAIN, UNKNOWN = (socket.gaierror(code, "") for code in (socket.EAI_AGAIN, socket.EAI_NONAME))


@pytest.fixture(autouse=True)
def dns(monkeypatch):
    """A name server that is silent, unless the test gives it answers."""
    ended = threading.Event()
    ask = Mock(side_effect=lambda _: ended.wait())
    monkeypatch.setattr(tcp, "addresses_in_dns", ask)
    monkeypatch.setattr(resolver, "_failed_until", {})
    monkeypatch.setattr(resolver, "_SECONDS", 0)
    monkeypatch.setattr(resolver, "_REMEMBERED", 600)
    yield ask
    ended.set()


@pytest.mark.parametrize(
    ("answers", "result"), [([UNKNOWN], []), ([AGAIN, AGAIN], None), ([AGAIN, ["::1"]], ["::1"])]
)
def test_only_a_repeated_failure_is_blamed_on_the_name_server(dns, monkeypatch, answers, result):
    monkeypatch.setattr(resolver, "_SECONDS", 60)
    dns.side_effect = answers
    assert resolver.look_up("m1.test") == result


def test_silence_is_waited_for_once(monkeypatch):
    assert resolver.look_up("m1.test") is None
    monkeypatch.delattr(resolver, "threading")
    assert resolver.look_up("m1.test") is None
    assert resolver.look_up("127.0.0.1") == ["127.0.0.1"]


def test_probe_gives_up_on_a_slow_name_server_and_a_step_waits(tmp_path, monkeypatch):
    monkeypatch.setattr(own_address.connection, "dial", lambda *_: "connected")
    with pytest.raises(Unresolved, match="name server"):
        own_address.dial(tmp_path / "etcd.yaml", "m2.test", 2380, 1)
    assert own_address.dial(tmp_path / "etcd.yaml", "m2.test", 2380, 2) == "connected"


def test_only_member_reports_its_name_server(machine, monkeypatch, no_links):
    monkeypatch.setattr(network, "probe_links", no_links.probe_links)
    urls = "https://m1.test:2380", "https://m1.test:2379"
    seen = network.observe(ProbeTarget(machine.paths, "etcd-1", machine.root, *urls, ()))
    (cause,) = causes_in({"etcd-1": seen})
    assert (cause.type.key, cause.explains) == ("name-server", ("etcd-1",))
