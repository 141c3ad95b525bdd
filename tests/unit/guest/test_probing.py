"""A server tries every voter, or only the proxies of a Patroni that has some."""

import json
import socket
import threading
from dataclasses import replace

import pytest

from etcd_component.guest.patroni import memory
from etcd_component.guest.programs import etcd_login
from etcd_component.shared.protocol.delivery import LOOK, WRITE, Probe, ProbeFailure
from tests.support.running.waiting import NEVER
from tests.unit.guest.database_server import Etcd

KEY = "/pg/main/members/db-1"


@pytest.fixture
def bundle(server, etcd):
    server.one_file(made := etcd.bundle())
    server.start()
    return made


@pytest.fixture
def closed():
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{bound.getsockname()[1]}"


@pytest.fixture
def second(etcd, tmp_path):
    with Etcd(tmp_path, etcd.authority) as served:
        yield served.endpoint


def probes(server, bundle, *voters, mode=LOOK):
    return server.visit(bundle, mode, tries_login=False, probed_endpoints=voters).probes


@pytest.mark.parametrize("mode", [LOOK, WRITE])
def test_every_voter_is_tried_even_if_patronis_file_lacks_it(
    server, etcd, bundle, second, closed, mode
):
    assert probes(server, bundle, etcd.endpoint, closed, second, mode=mode) == (
        Probe((etcd.endpoint, second), (ProbeFailure(closed, "connection refused"),), KEY),
    )


def test_the_voters_are_tried_in_parallel(server, etcd, bundle, second, monkeypatch):
    both, ask = threading.Barrier(2, timeout=NEVER), etcd_login._ask

    def ask_together(*arguments, **options):
        both.wait()
        return ask(*arguments, **options)

    monkeypatch.setattr(etcd_login, "_ask", ask_together)
    assert probes(server, bundle, etcd.endpoint, second)[0].reached == (etcd.endpoint, second)


def test_a_request_without_endpoints_to_probe_tries_none(server, bundle, monkeypatch):
    monkeypatch.delattr(etcd_login, "try_endpoints")
    assert probes(server, bundle) == ()


def test_a_voter_that_patroni_does_not_trust_is_not_reached(server, bundle, tmp_path):
    with Etcd(tmp_path) as untrusted:
        ((failure,),) = (each.failures for each in probes(server, bundle, untrusted.endpoint))
    assert failure.is_connected
    assert "not trusted" in failure.error


def test_a_name_that_does_not_resolve_is_no_closed_port(server, bundle, closed, monkeypatch):
    def resolve(host, *arguments, original=socket.getaddrinfo, **options):
        if host == "etcd.invalid":
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return original(host, *arguments, **options)

    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    (probe,) = probes(server, bundle, "etcd.invalid:2379", closed)
    assert [each.is_unresolved for each in probe.failures] == [True, False]


def test_with_use_proxies_only_the_proxies_are_tried(server, etcd, closed):
    bundle, proxy = etcd.bundle(), f"localhost:{etcd.server_port}"
    file = server.one_file(replace(bundle, endpoints=(proxy,)))
    file.write_text(file.read_text().replace("etcd3:\n", "etcd3:\n  use_proxies: true\n"))
    server.start()
    assert probes(server, bundle, etcd.endpoint, closed) == (
        Probe((proxy,), (), KEY, uses_proxies=True),
    )


def test_a_stopped_patroni_tries_the_proxies_in_its_file(server, etcd, closed):
    file = server.one_file(bundle := etcd.bundle())
    file.write_text(file.read_text() + "  use_proxies: true\n")
    assert probes(server, bundle, etcd.endpoint, closed) == (
        Probe((etcd.endpoint,), (), KEY, uses_proxies=True),
    )


def test_patronis_setting_means_nothing_in_the_file_of_vip_manager(server, etcd, second):
    bundle, name = etcd.bundle("vip", "vip-manager", "/pg/main/leader"), "vip-manager.yml"
    server.write(name, server.copy(bundle, "vip-manager") + "etcd3: {use_proxies: true}\n")
    server.install(name, "vip-manager.service")
    assert probes(server, bundle, etcd.endpoint, second) == (Probe((etcd.endpoint, second), ()),)


@pytest.fixture
def bound(server, etcd):
    """Start a Patroni with `use_proxies` on the first member; return its file."""
    file = server.one_file(etcd.bundle())
    file.write_text(file.read_text() + "  use_proxies: true\n")
    server.start()
    return file


def delete_use_proxies(file):
    file.write_text(file.read_text().replace("  use_proxies: true\n", ""))


def test_use_proxies_keeps_the_endpoints_of_the_start_over_a_delivery(server, etcd, bound, second):
    grown = replace(etcd.bundle(), endpoints=(etcd.endpoint, second))
    assert not server.visit(grown, config=bound).error
    assert second in bound.read_text()
    assert probes(server, grown, *grown.endpoints) == (Probe((etcd.endpoint,), (), KEY, True),)
    server.start()
    assert probes(server, grown, *grown.endpoints) == (Probe(grown.endpoints, (), KEY, True),)


def test_only_a_restart_ends_use_proxies(server, etcd, bound, second):
    before = probes(server, bundle := etcd.bundle(), etcd.endpoint, second)
    delete_use_proxies(bound)
    assert probes(server, bundle, etcd.endpoint, second) == before
    server.start()
    assert probes(server, bundle, etcd.endpoint, second) == (
        Probe((etcd.endpoint, second), (), KEY),
    )


def test_use_proxies_that_was_added_since_the_start_is_not_in_effect(server, etcd, bundle, second):
    server.visit(bundle, tries_login=False)
    file = server.etc / "patroni/config.yml"
    file.write_text(file.read_text() + "  use_proxies: true\n")
    assert probes(server, bundle, second) == (Probe((second,), (), KEY),)


@pytest.mark.parametrize("has_former_note", [False, True])
def test_the_endpoints_of_an_unseen_start_are_only_assumed(server, etcd, bound, has_former_note):
    if has_former_note:  # As release 0.10 wrote it, and kept it over its own deliveries.
        server.visit(etcd.bundle(), tries_login=False)
        (note,) = memory.DIRECTORY.iterdir()
        former = {
            key: each for key, each in json.loads(note.read_text()).items() if key != "proxies"
        }
        note.write_text(json.dumps(former))
    bound.write_text(bound.read_text())
    expected = (Probe((etcd.endpoint,), (), KEY, uses_proxies=True, is_assumed=True),)
    assert probes(server, etcd.bundle(), etcd.endpoint) == expected
    delete_use_proxies(bound)
    assert probes(server, etcd.bundle(), etcd.endpoint) == expected


def test_a_server_without_files_tries_the_ports(server, etcd, closed):
    assert probes(server, etcd.bundle(), etcd.endpoint, closed) == (
        Probe((etcd.endpoint,), (ProbeFailure(closed, "connection refused"),)),
    )


def test_a_patroni_whose_key_is_gone_still_tries_the_ports(server, etcd, bundle, closed):
    (server.etc / "patroni/etcd/client.key").unlink()
    assert probes(server, bundle, etcd.endpoint, closed)[0].reached == (etcd.endpoint,)
