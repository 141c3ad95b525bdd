"""The steps for settings that beat the delivered ones never restart a program on a wrong file."""

import pytest

from etcd_component.guest.system import accounts
from etcd_component.shared.protocol.delivery import LOOK
from tests.unit.guest.database_server import connected

PASSWORD = "PATRONI_ETCD3_PASSWORD"


def problem(server, bundle, **fields):
    return server.visit(bundle, LOOK, **fields).programs[0].problem


def assert_in_order(text, *steps):
    positions = [text.index(step) for step in steps]
    assert positions == sorted(positions), text


def test_a_running_patroni_gets_a_working_file_before_its_restart(server, etcd):
    old = etcd.bundle()
    file = server.one_file(old, PATRONI_ETCD3_PASSWORD=old.password)
    server.start()
    assert_in_order(
        server.visit(etcd.bundle("next"), config=file).error,
        f"correct `etcd3` in {file}",
        f"runuser -u {accounts.own().name} -- patronictl -c {file} list`",
        f"delete {PASSWORD}",
        "`systemctl daemon-reload`",
        f"`patronictl -c {file} pause --wait`",
        "`systemctl restart patroni.service`",
        f"`patronictl -c {file} resume`",
    )


def test_the_commands_get_the_scope_that_only_the_unit_has(server, etcd):
    names = {"PATRONI_SCOPE": "main", "PATRONI_NAMESPACE": "/pg/"}
    file = server.one_file(bundle := etcd.bundle(), PATRONI_ETCD3_PASSWORD="secret-1", **names)
    server.start()
    command = f"env PATRONI_NAMESPACE=/pg/ PATRONI_SCOPE=main patronictl -c {file}"
    advice = problem(server, bundle, config=file)
    assert all(f"{command} {verb}" in advice for verb in ("list", "pause", "resume"))


@pytest.mark.parametrize("is_running", [False, True])
def test_a_variable_that_no_process_has_needs_no_restart(server, etcd, is_running):
    file = server.one_file(etcd.bundle())
    if is_running:
        server.start()
    server.units[0].environment[PASSWORD] = "secret-stale"
    advice = problem(server, bundle := etcd.bundle(), config=file)
    assert_in_order(advice, f"delete {PASSWORD}", "daemon-reload", "update again before")
    assert "pause" not in advice
    del server.units[0].environment[PASSWORD]
    connected(server.visit(bundle, config=file))


def test_a_running_vip_manager_gets_a_working_file_before_its_restart(server, etcd):
    bundle = etcd.bundle("vip", "vip-manager", "/pg/main/leader")
    file = server.write("vip.yml", server.copy(bundle, "tls"))
    server.install(file, "vip-manager.service", VIP_ETCD_PASSWORD="secret-stale")
    server.start()
    assert_in_order(problem(server, bundle), f"into {file}", "delete VIP_ETCD", "restart it")
