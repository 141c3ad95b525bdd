"""The proxy through which a moved member reaches its peers."""

import os
import socket
import subprocess
import threading
from unittest.mock import Mock

import pytest
import yaml

from etcd_component import render
from etcd_component.agent.member.process import relay
from tests.support.running.processes import needs_proc
from tests.unit.agent.fake_cluster import PID
from tests.unit.helpers.program.recording import cluster


@pytest.fixture
def peer():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(30)
        yield listener


def requested(peer, request):
    near, client = socket.socketpair()
    client.settimeout(30)
    urls = {"former:2380": f"https://127.0.0.1:{peer.getsockname()[1]}"}
    arguments = (near, lambda authority: urls.get(authority, ""))
    threading.Thread(target=relay.tunnel, args=arguments, daemon=True).start()
    client.sendall(request)
    return client


def test_bytes_pass_in_both_directions_until_one_side_closes(peer):
    with requested(peer, b"CONNECT former:2380 HTTP/1.1\r\nHost: former\r\n\r\n") as client:
        assert client.recv(100).startswith(b"HTTP/1.1 200")
        with peer.accept()[0] as far:
            client.sendall(b"a")
            far.sendall(far.recv(1).upper())
        assert (client.recv(1), client.recv(1)) == (b"A", b"")


@pytest.mark.parametrize("line", [b"CONNECT other:2380 HTTP/1.1", b"GET former:2380 HTTP/1.1"])
def test_anything_else_is_refused(peer, line):
    with requested(peer, line + b"\r\n\r\n") as client:
        assert client.recv(100).startswith(b"HTTP/1.1 403")


def test_only_the_expected_name_of_peers_changes():
    model = cluster(1)
    text = render.etcd_config(model, model.instances[0])
    relayed = yaml.safe_load(relay.adapt_configuration(text, "007"))
    assert relayed["PeerTLSInfo"].pop("ServerName") == "007"
    assert relayed == yaml.safe_load(text)


@needs_proc
@pytest.mark.parametrize("lacks_memfd", [False, True])
def test_the_next_program_can_read_the_configuration(monkeypatch, lacks_memfd):
    if lacks_memfd:
        monkeypatch.delattr(os, "memfd_create", raising=False)
    descriptor = relay.open_anonymous_file("name: etcd-1\n")
    read = subprocess.check_output(["cat", f"/proc/self/fd/{descriptor}"], close_fds=False)
    os.close(descriptor)
    assert read == b"name: etcd-1\n"


@pytest.mark.parametrize("url", ["https://:2380", "https://127.0.0.1"])
def test_a_destination_needs_a_host_and_a_port(monkeypatch, url):
    monkeypatch.setattr(relay, "dial", lambda *_: pytest.fail("it connects"))
    near, client = socket.socketpair()
    with client:
        client.sendall(b"CONNECT former:2380 HTTP/1.1\r\n\r\n")
        relay.tunnel(near, lambda _: url)
        assert client.recv(100).startswith(b"HTTP/1.1 403")


@pytest.mark.parametrize(("forked", "role"), [(PID, "etcd"), (0, "proxy")])
def test_the_main_process_becomes_etcd_and_its_child_the_proxy(
    etcd, peer, monkeypatch, forked, role
):
    monkeypatch.setattr(socket, "create_server", lambda _: peer)
    monkeypatch.setattr(relay, "open_anonymous_file", lambda _: 3)
    monkeypatch.setattr(relay, "serve", Mock(side_effect=SystemExit("proxy")))
    monkeypatch.setattr(os, "execve", Mock(side_effect=SystemExit("etcd")))
    monkeypatch.setattr(os, "fork", lambda: forked)
    with pytest.raises(SystemExit, match=role):
        relay.run(Mock(argv=[etcd.paths.cluster]))
