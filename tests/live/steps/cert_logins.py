"""Clients with and without passwords share a cluster, and no other certificate is ever a login."""

from tests.live import checks
from tests.live.cert_logins import (
    CLIENTS,
    TOOL,
    assert_cannot_connect,
    assert_needs_its_password,
    assert_only_the_tool_logs_in,
)


def only_declared_certificates_log_in(stack, nodes, connect, client_of, etcdctl, tmp_path):
    """The stack is new, and declares `mixed_cluster`."""
    stack.save_plan()
    names = {"stolon/cluster/": "/tool/", "client stolon": "client tool", "stolon": f"{tmp_path}/a"}
    with checks.proves("certificate-login", checks.in_project(stack, etcdctl), names):
        stack.up()
    first = assert_only_the_tool_logs_in(nodes, stack, connect(stack), client_of, tmp_path)
    assert "No changes" in stack.preview().text

    renewed = TOOL | {"cert_generation": 2, "revoked": [1]}
    stack.edit(etcd_clients=CLIENTS | {"tool": renewed})
    stack.up()
    second = client_of(stack, "tool")
    second("put", "/tool/a", "2")
    assert_cannot_connect(first)

    stack.edit(etcd_clients=CLIENTS)
    stack.save_plan()
    stack.up()
    stack.edit(etcd_clients=CLIENTS | {"tool": renewed})
    stack.up()
    third = client_of(stack, "tool")
    third("put", "/tool/a", "3")
    assert_cannot_connect(first)
    assert_cannot_connect(second)

    stack.edit(etcd_clients=CLIENTS | {"tool": renewed | {"login": "password"}})
    stack.save_plan()
    stack.up()
    assert_needs_its_password(client_of(stack, "tool"), "/tool/a")
    assert_cannot_connect(third)
    assert "No changes" in stack.preview("--expect-no-changes").text
