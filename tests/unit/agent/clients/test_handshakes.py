"""The command `handshakes` reports hosts under the names that Patroni's keys have for them."""

import json
import socket

from etcd_component.agent.probes import rejections
from etcd_component.agent.system import sockets
from etcd_component.shared.machine.paths import Paths


def test_it_resolves_names_and_tells_failures_before_the_change_apart(joined, monkeypatch, capsys):
    def line(address):
        fields = {"remote-addr": f"{address}:1", "error": "bad record MAC"}
        return json.dumps({"msg": "rejected connection", **fields})

    numeric, names = socket.getaddrinfo, {"db": "10.0.0.7"}
    monkeypatch.setattr(
        socket, "getaddrinfo", lambda name, *_, **__: numeric(names.get(name, name), None)
    )
    log = [(0, line("10.0.0.7")), (0, line("10.0.0.9")), (1e9, line("10.0.0.8"))]
    monkeypatch.setattr(rejections, "read_log", lambda *_: log)
    monkeypatch.setattr(sockets, "list_established", lambda **_: [])
    Paths("etcd").pki.mkdir()
    joined.run("handshakes", json.dumps({"hosts": ["db", "10.0.0.8", "unknown"], "action": "look"}))
    seen = json.loads(capsys.readouterr().out.splitlines()[0])
    assert [each["client"] for each in seen["rejected"]] == ["db"]
    assert [each["client"] for each in seen["rejected_before"]] == ["10.0.0.8"]
