"""Why a program of the client will not have the delivered settings."""

from etcd_component.shared.protocol.delivery import LOOK
from tests.unit.guest.database_server import OWN


def problem(server, bundle):
    (program,) = server.visit(bundle, LOOK, tries_login=False).programs
    assert not program.is_foreign
    return program.problem


def test_a_running_patroni_that_could_not_start_again(server, etcd):
    file = server.one_file(bundle := etcd.bundle())
    file.write_text(file.read_text() + "  proxy: ''\n")
    server.start()
    assert "does not start with an empty `proxy`" in problem(server, bundle)


def test_a_stopped_vip_manager_that_cannot_start(server, etcd):
    server.copy(bundle := etcd.bundle("vip", "vip-manager"), "tls")
    server.install("tls/vip-manager.yml", "vip-manager.service", VIP_IFACE="eth0")
    file = server.etc / "tls/vip-manager.yml"
    file.write_text(file.read_text() + "interface: eth1\n")
    assert "does not start with `VIP_IFACE` beside `interface`" in problem(server, bundle)


def test_a_patroni_that_has_all_settings_in_a_variable(server, etcd):
    server.install("", PATRONI_CONFIGURATION=OWN + server.copy(etcd.bundle()))
    fix = "Fix: give it a configuration file; delete PATRONI_CONFIGURATION"
    assert fix in problem(server, etcd.bundle())


def test_a_new_patroni_without_a_file(server, etcd):
    server.install("", PATRONI_SCOPE="main", PATRONI_NAMESPACE="pg")
    assert "reads no configuration file. Fix: start it with one" in problem(server, etcd.bundle())
