"""What ends a delivery touches no server, and a server that hangs holds up no work on etcd."""

import pytest

from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, process, shell
from tests.live.conftest import inventory

pytestmark = pytest.mark.slow

KEPT, DROPPED = FIRST + 1, FIRST + 2


def seen_on(nodes, number):
    """Return the number of SSH logins so far, and the checksums of the delivered files."""
    logins = shell(nodes, number, "journalctl --sync; journalctl -u ssh | grep -c Accepted")
    return logins, shell(nodes, number, "sha256sum /etc/etcd-client/*/*.key")


def client(nodes, *servers, **fields):
    hosts = [nodes.naming.address(each) for each in servers]
    return {"kind": "generic", "prefix": "/app/", "hosts": hosts} | fields


def test_a_removal_and_a_destroy_connect_to_no_server(nodes, project):
    clients = {"app": client(nodes, KEPT, DROPPED)}
    stack = project.stack(inventory(nodes, 1, etcd_clients=clients, etcd_safeguard=False))
    stack.up()
    kept, dropped = seen_on(nodes, KEPT), seen_on(nodes, DROPPED)

    stack.edit(etcd_clients={"app": client(nodes, KEPT)})
    stack.action("up", "--yes")
    assert seen_on(nodes, DROPPED) == dropped
    assert seen_on(nodes, KEPT) != kept

    stack.edit(etcd_clients={"other": client(nodes, DROPPED, prefix="/other/")})
    kept = seen_on(nodes, KEPT)
    stack.action("up", "--yes")
    assert seen_on(nodes, KEPT) == kept

    dropped = seen_on(nodes, DROPPED)
    stack.action("destroy", "--yes")
    assert (seen_on(nodes, KEPT), seen_on(nodes, DROPPED)) == (kept, dropped)


def test_a_server_that_hangs_fails_no_restart_and_no_destroy(nodes, project):
    clients = {"app": client(nodes, KEPT)}
    stack = project.stack(inventory(nodes, 1, etcd_clients=clients, etcd_safeguard=False))
    stack.environment |= REAL_EXPORT
    stack.up()
    before, password = process(nodes, FIRST, "etcd"), stack.output("user_passwords")["app"]
    shell(nodes, KEPT, "systemctl kill --signal STOP ssh")
    try:
        raised = {"app": client(nodes, KEPT, password_generation=2)}
        stack.edit(etcd_snapshot_count=20000, etcd_clients=raised)
        assert f"{nodes.naming.address(KEPT)} does not answer" in stack.up().text
        assert process(nodes, FIRST, "etcd") != before
        assert stack.output("user_passwords")["app"] == password

        # That release knows no hold, and would end the password.
        stack.edit(etcd_clients={"app": {"kind": "generic", "prefix": "/app/"}})
        refused = with_release(stack, "0.6").up(check=False)
        assert refused.status != 0
        assert "format 0.7" in refused.text, refused.text

        stack.edit(etcd_clients=raised)
        stack.action("destroy", "--yes")
    finally:
        shell(nodes, KEPT, "systemctl kill --signal CONT ssh")
