"""What one visit does to a real Patroni and vip-manager, without an update around it."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest

from dev.clients.patroni import CERTIFICATES, SHORT_TIMES
from dev.clients.patroni_layouts import AUTOBASE, DEBIAN, DIRECTORY, PIGSTY
from dev.nodes.inspection import shell
from etcd_component.model import Delivery
from etcd_component.model.decoding import from_json
from etcd_component.model.login import Login
from etcd_component.render.client_files import ClientBundle
from etcd_component.render.delivery import request
from etcd_component.shared.protocol.delivery import LOOK, RELOAD, WRITE
from etcd_component.status.collect.visit import visit
from tests.live.conftest import inventory
from tests.live.patroni_pair import CLIENTS, pair, same_primary

__all__ = ["pair"]

pytestmark = pytest.mark.slow

DATA = "/var/lib/postgresql/pair"
DECLARED = CLIENTS | {
    "pg-next": CLIENTS["pg-main"],
    "pg-other": {"kind": "patroni", "prefix": "/pg/other/"},
}


class Server:
    def __init__(self, pair, number, layout):
        self.lab, self.number, self.layout = pair.lab, number, layout
        key = pair.lab.private_key.read_text()
        self.login = Login(pair.lab.naming.address(number), 22, "admin", sudo=True, private_key=key)

    def run(self, script):
        return shell(self.lab, self.number, script)

    def visit(self, bundle, mode, **fields):
        if bundle.kind == "patroni" and not self.layout.is_directory:
            fields.setdefault("config", self.layout.argument)
        (report,) = visit(self.login, [request(bundle, Delivery(**fields), mode)])
        assert report.has_answered, report.error
        assert bundle.password not in repr(report)
        return report

    def program(self, bundle, mode, **fields):
        report = self.visit(bundle, mode, **fields)
        (program,) = report.programs
        assert (report.error, program.problem) == ("", "")
        return program


def connect_second_instance(server, bundle):
    """Debian's units for further clusters are unknown to systemd until they start."""
    file = "/etc/patroni/15-other.yml"
    server.run(
        "cd /etc/systemd/system; sed 's/config.yml/%i.yml/' patroni.service >patroni@.service;"
        f" echo '{{name: a, namespace: pg, scope: other}}' >{file}; systemctl daemon-reload"
    )
    program = server.program(bundle, RELOAD, config=file)
    assert (program.unit, program.is_running) == ("patroni@15-other.service", False)
    assert (program.settings.differs, program.settings.login_works) == ((), True)


def refuse_bad_logins(server, bundles):
    wrong = server.visit(replace(bundles["pg-next"], password="not-the-password"), RELOAD)
    assert "authentication failed" in wrong.error
    lacking = server.visit(replace(bundles["pg-other"], keys="/pg/main/"), RELOAD)
    assert "permission denied" in lacking.error
    assert wrong.written == lacking.written == ()


def change_login(server, bundle):
    written = server.program(bundle, WRITE)
    assert (written.reload_is_due, written.has_loaded_login) == (True, False)
    assert written.role in {"leader", "replica"}
    # Patroni now reads its files, but fails before it stores the login. Its log says nothing.
    server.run(f"chown root {DATA}/pg_hba.conf; chmod 644 {DATA}/pg_hba.conf")
    assert "has not finished its reload" in server.visit(bundle, RELOAD).error
    server.run(f"chown postgres {DATA}/pg_hba.conf")
    assert server.program(bundle, RELOAD).was_reloaded
    later = server.program(bundle, RELOAD)
    assert (later.has_loaded_login, later.was_reloaded) == (True, False)
    assert later.needs_restart == (server.layout.stem == "server")


def connect_vip_manager(server, bundles, address):
    bundle = bundles["vip-main"]
    server.run(
        f"printf 'ip: {address}\\nnetmask: 24\\ninterface: eth0\\n' >/etc/default/vip-manager.yml"
    )
    assert not server.program(bundle, RELOAD, restart=True).is_running
    server.run("systemctl -q enable --now vip-manager")
    assert not server.program(bundle, RELOAD, restart=True).was_reloaded
    renewed = replace(bundle, cert=bundles["pg-next"].cert, key=bundles["pg-next"].key)
    assert server.program(renewed, RELOAD).needs_restart
    dependent = "systemctl show -p MainPID dependent"
    server.run(
        "systemd-run -qu dependent -p Requires=vip-manager.service -p BindsTo=vip-manager.service"
        " -p After=vip-manager.service sleep infinity"
    )
    before = server.run(dependent)
    restarted = server.program(renewed, RELOAD, restart=True)
    assert (restarted.was_reloaded, restarted.needs_restart) == (True, False)
    assert server.run(dependent) == before


@pytest.mark.parametrize(
    "layouts",
    [(DIRECTORY, PIGSTY), (DEBIAN, AUTOBASE)],
    ids=["directory-Pigsty", "Debian-Autobase"],
)
def test_a_reload_that_is_reported_has_changed_the_login(pair, project, connect, tmp_path, layouts):
    stack = project.running(inventory(pair.lab, 1, etcd_clients=DECLARED))
    bundles = {
        name: from_json(ClientBundle, each) for name, each in stack.output("clients").items()
    }
    stack.client("pg-main", tmp_path / "files", "--at", CERTIFICATES)
    pair.configure(layouts, tmp_path / "files", **SHORT_TIMES)
    pair.run_on_both(
        "sed -i '/^User=/a Environment=PATRONI_LOG_LEVEL=CRITICAL'"
        " /etc/systemd/system/patroni.service; systemctl daemon-reload"
    )
    servers = [Server(pair, *each) for each in zip(pair.numbers, layouts, strict=True)]
    for server in servers:
        stopped = server.program(bundles["pg-main"], LOOK)
        assert (stopped.unit, stopped.is_running) == ("patroni.service", False)
    pair.start_patroni()

    def serve(server):
        assert server.program(bundles["pg-main"], LOOK).has_loaded_login
        refuse_bad_logins(server, bundles)
        change_login(server, bundles["pg-next"])
        connect_vip_manager(server, bundles, pair.vip)
        if server.layout == DEBIAN:
            connect_second_instance(server, bundles["pg-other"])

    with same_primary(pair), ThreadPoolExecutor() as pool:
        list(pool.map(serve, servers))
        connect(stack)("user", "delete", "pg-main")
        for _ in range(2):
            pair.wait_for_contact()
        pair.restart_in_a_pause()
    for server in servers:
        program = server.program(bundles["pg-next"], LOOK)
        assert (program.settings.differs, program.needs_restart) == ((), False)
        assert program.has_loaded_login
