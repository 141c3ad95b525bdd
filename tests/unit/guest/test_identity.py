"""Which programs belong to a client, and what is said of the others."""

import ssl
from dataclasses import replace

import pytest

from etcd_component.guest.system import mounts
from etcd_component.shared.protocol.delivery import LOOK
from tests.unit.guest.database_server import OWN, Etcd

MEMBER = "/pg/main/members/db-1"


@pytest.fixture
def gone(tmp_path):
    """The endpoints of a member that has left."""
    with Etcd(tmp_path) as member:
        return (member.endpoint,)


def seen(server, bundle, **fields):
    (program,) = server.visit(bundle, LOOK, tries_login=False, **fields).programs
    return program


def test_an_etcd_without_tls_is_another_one(server, etcd, tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(ssl.SSLContext, "wrap_socket", lambda _, plain, **__: plain)
        other = Etcd(tmp_path)
    with other:
        hosts = f"etcd3: {{hosts: '{other.endpoint},{etcd.endpoint}'}}\n"
        server.install(server.write("a.yml", f"{OWN}namespace: pg\nscope: main\n{hosts}"))
        assert "uses another etcd" in seen(server, etcd.bundle()).problem


def test_with_silent_endpoints_its_certificate_or_its_key_decides(server, etcd, gone):
    bundle = etcd.bundle()
    server.one_file(replace(bundle, endpoints=gone, password="ended"))
    server.start()
    assert not seen(server, bundle).is_foreign
    assert f"add {etcd.endpoint} to its endpoints" in seen(server, etcd.bundle()).problem
    etcd.keys[MEMBER] = "{}"
    assert not seen(server, etcd.bundle()).is_foreign


def test_vip_manager_is_not_sent_to_patronis_migration(server, etcd, gone):
    file = server.write("vip.yml", f"dcs-endpoints: ['https://{gone[0]}']\n")
    server.install(file, "vip-manager.service")
    server.start()
    assert "its only endpoint" in seen(server, etcd.bundle("vip", "vip-manager")).problem


def test_only_the_named_unit_gets_the_settings(server, etcd):
    server.one_file(bundle := etcd.bundle())
    assert "the client names b.service" in seen(server, bundle, unit="b.service").problem


def test_the_unit_of_a_generic_client_is_found_but_not_read(server, etcd):
    server.install("", "app.service")
    program = seen(server, etcd.bundle("app", "generic"), unit="app.service")
    assert (program.unit, program.problem) == ("app.service", "")


def test_an_idle_unit_is_no_patroni_and_no_second_vip_manager(server, etcd):
    server.install("", "vip-manager.service")
    assert server.visit(etcd.bundle(), LOOK).programs == ()
    assert seen(server, vip := etcd.bundle("vip", "vip-manager")).unit == "vip-manager.service"
    server.contained = ["vip-manager"]
    assert server.visit(vip, LOOK).programs == ()


def test_a_file_that_only_patronis_own_mounts_have_is_named(server, etcd, monkeypatch):
    inside = server.write("container/a.yml", OWN)
    monkeypatch.setattr(mounts, "path_seen_by", lambda *_: inside)
    server.install("a.yml")
    server.start()
    assert "runs with its own mounts" in seen(server, etcd.bundle()).problem


def test_an_invalid_port_is_named_with_its_file(server, etcd):
    server.install(file := server.write("a.yml", f"{OWN}etcd3: {{hosts: '127.0.0.1:x'}}\n"))
    assert f"or port. Fix: correct it in {file}" in seen(server, etcd.bundle()).problem


@pytest.mark.parametrize("key", ["unused", "hosts"])
def test_a_patroni_with_a_key_is_edited_although_no_endpoint_answers(server, etcd, gone, key):
    file = server.one_file(bundle := etcd.bundle())
    server.start()
    etcd.keys[MEMBER] = "{}"
    file.write_text(file.read_text().replace(etcd.endpoint, *gone).replace("hosts:", f"{key}:"))
    report = server.visit(bundle, LOOK, members=(MEMBER,), config=file)
    assert (report.stored_logins[0].is_loaded, report.programs[0].is_foreign) == (False, False)
    assert str(file) in server.visit(bundle, config=file).written


def test_a_members_endpoint_leads_to_no_other_etcd_while_it_is_down(server, etcd, gone):
    file = server.one_file(bundle := replace(etcd.bundle(), endpoints=gone))
    server.start()
    file.touch()
    report = server.visit(bundle, LOOK, members=(MEMBER,))
    assert (report.stored_logins[0].is_loaded, report.programs[0].is_foreign) == (False, False)
