"""A directory that has the files of another client or program is not taken."""

from dataclasses import replace

import pytest
from cryptography import x509

from etcd_component.guest import main
from etcd_component.shared.protocol.delivery import LOOK
from tests.unit.guest.database_server import OWN, Etcd, connected


def holder(server, bundle, *siblings):
    """Return whose files keep a client out of the directory `tls`."""
    before = server.snapshot()
    looks = [server.request(each, LOOK) for each in siblings]
    report, *_ = main.serve([server.request(bundle, directory=server.etc / "tls"), *looks])
    assert server.snapshot() == before
    return report.error.partition("has the files of ")[2].partition(". Fix")[0]


@pytest.mark.parametrize("other", [{"cluster": "other"}, {"keys": "/pg/other/"}])
def test_the_set_of_another_cluster_or_scope_stays(server, etcd, other):
    server.visit(replace(etcd.bundle("first"), **other), directory=server.etc / "tls")
    assert holder(server, etcd.bundle()) == "the patroni client first"


def test_files_that_were_copied_for_another_client_stay(server, etcd):
    server.copy(first := etcd.bundle("first"), "tls")
    assert holder(server, etcd.bundle(), first) == "the client first"
    assert holder(server, etcd.bundle("app", "generic")) == "Patroni"
    assert holder(server, etcd.bundle(keys="/pg/other/")) == "a Patroni with another scope"


def test_files_that_were_copied_for_another_etcd_stay(server, etcd, tmp_path):
    with Etcd(tmp_path) as other:
        server.copy(other.bundle(), "tls")
        assert holder(server, etcd.bundle()) == "a client of another etcd"


def test_a_certificate_that_another_patroni_uses_outside_etcd_stays(server, etcd):
    server.copy(etcd.bundle(), "tls")
    text = f"{OWN}scope: other\nctl: {{certfile: {server.etc}/tls/client.crt}}\n"
    server.install(server.write("other.yml", text))
    assert holder(server, etcd.bundle()) == "patroni.service"


def test_the_directory_in_use_is_ours_whatever_an_unused_file_there_says(server, etcd):
    file = server.one_file(bundle := etcd.bundle())
    server.write("patroni/etcd/patroni.yml", "namespace: /pg/\nscope: other\n")
    assert server.visit(bundle, LOOK, config=file).directory == str(server.etc / "patroni/etcd")


@pytest.mark.parametrize("is_delivered", [False, True])
def test_a_certificate_among_our_files_is_ours_despite_a_host_name(server, etcd, is_delivered):
    cert, key = etcd.authority._issue("db", [x509.DNSName("db")])
    server.copy(bundle := replace(etcd.bundle(), cert=cert, key=key), "tls")
    if is_delivered:
        (server.etc / "tls/patroni.yml").unlink()
        server.visit(bundle, directory=server.etc / "tls")
        (server.etc / "tls/etcdctl.env").unlink()
    assert server.visit(bundle, LOOK, directory=server.etc / "tls").error == ""


def test_our_ca_keeps_its_name_when_another_tool_moves_in(server, etcd):
    file = server.one_file(etcd.bundle())
    server.visit(bundle := etcd.bundle(), config=file)
    server.write("patroni/etcd/server.crt", "theirs")
    connected(server.visit(bundle, LOOK, config=file))


def test_a_set_takes_in_no_other_file(server, etcd):
    server.write("tls/server.key", "theirs")
    server.visit(etcd.bundle(), directory=server.etc / "tls")
    assert [*server.etc.rglob("server.key")] == [server.etc / "tls/server.key"]
