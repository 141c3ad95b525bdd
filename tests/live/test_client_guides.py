"""The guides on clients and access work with a new Patroni, and their checks can fail."""

import pytest

from dev.clients.patroni import SHORT_TIMES
from dev.clients.patroni_layouts import DEBIAN
from tests.live import checks
from tests.live.conftest import inventory
from tests.live.patroni_pair import pair, same_primary
from tests.support.instructions import documented

__all__ = ["pair"]

pytestmark = pytest.mark.slow

SERVERS = {"10.10.20.10": "10.10.10.20", "10.10.20.11": "10.10.10.21"}
MEMBERS = {"db-1": "node20", "db-2": "node21"}
HBA = "/var/lib/postgresql/pair/pg_hba.conf"
TOOL_UNIT = (
    r"printf '[Service]\nExecStart=/bin/sleep infinity\n' >/etc/systemd/system/tool.service"
    " && systemctl daemon-reload"
)


def test_patroni_and_a_program_are_connected_and_get_new_logins(pair, project, etcdctl):
    subnet = pair.lab.naming.subnet
    stack = project.running(inventory(pair.lab, 3))
    run = checks.in_project(stack, etcdctl)
    patroni = documented.variables("patroni", subnet)["etcd_clients"]["pg-main"]
    tool = documented.variables("connect-clients", subnet)["etcd_clients"]
    pair.configure((DEBIAN, DEBIAN), **SHORT_TIMES)
    pair.run_on_both(rf"printf 'namespace: /pg\nscope: main\n' >>{DEBIAN.file} && {TOOL_UNIT}")

    with checks.proves("new-user", run):
        access = documented.variables("access", subnet)
        stack.edit(etcd_clients=tool | {"pg-main": patroni}, **access)
        stack.up()
    private = f"stat -Lc %U:%a {DEBIAN.file} /etc/etcd-client/pg-main/client.key | uniq"
    assert pair.run_on_both(private) == ["postgres:600"] * 2

    with checks.proves("delivered-files", run, {"10.10.30.10": "10.10.10.21"}):
        pair.run_on("node21", "systemctl start tool")

    pair.run_on("node20", "systemctl start patroni")
    pair.eventually("leader", lambda: pair.leader)
    pair.start_patroni()
    with checks.proves("patroni-connected", run, SERVERS | MEMBERS):
        pair.run_on("node20", f"{documented.failsafe_command()} --force")
        pair.wait_for_contact()

    with same_primary(pair):
        pair.run_on_both(f"echo '# by hand' >>{HBA}")
        run("etcd-cluster client pg-main old")
        with checks.proves("old-password", run):
            stack.edit(etcd_clients=tool | {"pg-main": patroni | {"password_generation": 2}})
            stack.up()
        assert "by hand" not in "".join(pair.run_on_both(f"cat {HBA}"))

        with checks.proves("revoked", run):
            stack.edit(etcd_clients=tool | {"pg-new": patroni})
            stack.up()

        run("umask 077; etcd-cluster etcdctl >old/root.env")
        with checks.proves("root-password", lambda check: run(f". old/root.env\n{check}")):
            stack.edit(etcd_root_password_generation=2)
            stack.up()
        run("rm -r old")
