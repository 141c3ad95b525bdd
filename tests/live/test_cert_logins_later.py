"""Logins by certificate with other releases, on an existing cluster, and after a lost state."""

import pytest

from dev.lab.releases import VERSIONS
from dev.nodes.inspection import FIRST, processes, shell
from tests.live.adoptions import inspected
from tests.live.cert_logins import (
    TOOL,
    assert_cannot_connect,
    assert_needs_its_password,
    assert_only_the_tool_logs_in,
    client_of,
    mixed_cluster,
)
from tests.live.conftest import inventory
from tests.live.data import back_up
from tests.live.patroni_pair import (
    CLIENTS,
    install_client_files,
    leader_and_replica,
    pair,
    switch_over,
)
from tests.live.runs import words
from tests.support.instructions import documented

__all__ = ["client_of", "pair"]

CERT_LOGIN_EDITS = documented.certificate_login_edits()

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("version", VERSIONS[1:])
def test_other_minor_versions(version, nodes, project, connect, client_of, tmp_path):
    stack = project.stack(mixed_cluster(nodes, etcd_version=version))
    stack.up()
    assert_only_the_tool_logs_in(nodes, stack, connect(stack), client_of, tmp_path)
    arrived = stack.attempt("arrived").text
    assert "the old etcd was not found" in arrived
    assert "the new cluster was not read" not in arrived


def test_existing_cluster_gets_them_under_patroni(pair, nodes, project, client_of, tmp_path):
    stack = project.stack(inventory(nodes, 3, etcd_clients=CLIENTS))
    stack.up()
    install_client_files(stack, pair, "pg-main", tmp_path)
    pair.start()
    leader, replica = leader_and_replica(pair)
    named = client_of(stack, "pg-main")
    *rotation, last = CERT_LOGIN_EDITS

    with pair.without_failover("the way to logins by certificate"):
        for edit in rotation:
            running = processes(nodes, 3)
            stack.edit(**edit | last)
            assert "set etcd_cert_logins: prepare" in words(stack.up(check=False))
            assert processes(nodes, 3) == running
            stack.edit(etcd_cert_logins=rotation[0]["etcd_cert_logins"])
            stack.up()
            install_client_files(stack, pair, "pg-main", tmp_path)
        by_certificate = {"vip-main": CLIENTS["vip-main"] | {"login": "certificate"}, "tool": TOOL}
        stack.edit(**last, etcd_clients=CLIENTS | by_certificate)
        assert "client-cert-auth false -> true" in words(stack.preview())
        stack.up()
        install_client_files(stack, pair, "pg-main", tmp_path)

    switch_over(pair, leader, replica)
    pair.wait_for_vip_on(replica)
    tool = client_of(stack, "tool")
    tool("put", "/tool/a", "1")
    assert_needs_its_password(client_of(stack, "pg-main"), "/pg/main/leader")
    former = {name: named.environment[name] for name in ("ETCDCTL_CERT", "ETCDCTL_KEY")}
    assert_cannot_connect(tool, **former)


def test_new_stack_adopts_them_and_rotates_the_ca(nodes, project, connect, client_of):
    lost = project.stack(inventory(nodes, 1, etcd_cert_logins=True, etcd_clients={"tool": TOOL}))
    lost.up()
    former = client_of(lost, "tool")

    config, _ = inspected(project, 1)
    variables = config["inventory"]["etcd"]["vars"]
    assert variables.pop("etcd_cert_logins") is True
    del variables["etcd_roles"]
    stack = project.stack(config)
    assert "set etcd_cert_logins: true" in words(stack.up(check=False))
    stack.edit(etcd_cert_logins=True, etcd_clients={"tool": TOOL})
    stack.up()
    former("put", "/tool/a", "1")

    for edit in ({"etcd_ca_signing": 1}, {"etcd_ca_trusted": [1]}):
        tool = client_of(stack, "tool")
        stack.edit(**edit)
        stack.up()
        assert tool("get", "/tool/a", "--print-value-only") == "1"
        assert_needs_its_password(connect(stack), "/tool/a")
    assert_cannot_connect(former, ETCDCTL_CACERT=tool.environment["ETCDCTL_CACERT"])


def test_restore_revives_no_revoked_or_replaced_login(nodes, project, client_of):
    clients = {"tool": TOOL, "leaked": TOOL}
    config = inventory(nodes, 1, etcd_cert_logins=True, etcd_backup=True, etcd_clients=clients)
    stack = project.stack(config)
    stack.up()
    former, leaked = client_of(stack, "tool"), client_of(stack, "leaked")
    former("put", "/tool/a", "1")
    stack.edit(etcd_clients=clients | {"leaked": TOOL | {"cert_generation": 2, "revoked": [1]}})
    assert "replaced and revoked in one edit (leaked)" in words(stack.up())
    assert "Clients of cluster" not in stack.preview().text
    renewed = client_of(stack, "leaked")
    back_up(nodes)

    stack.edit(etcd_clients={"tool": TOOL | {"login": "password"}})
    stack.up()
    stack.edit(etcd_restore={"from": "latest", "number": 1})
    assert "removed again from the restored data: user leaked+cert, tool+cert" in words(stack.up())
    for each in (leaked, renewed, former):
        assert_cannot_connect(each)
    assert_needs_its_password(client_of(stack, "tool"), "/tool/a")


def test_node_refuses_the_former_ca_whatever_the_state_says(nodes, project, client_of, tmp_path):
    stack = project.stack(inventory(nodes, 1, etcd_clients=CLIENTS))
    stack.up()
    states = [str(tmp_path / f"state-{number}") for number in range(len(CERT_LOGIN_EDITS))]
    bundle = "/etc/etcd/etcd/pki/ca.crt"
    for edit, state in zip(CERT_LOGIN_EDITS, states, strict=True):
        if edit is CERT_LOGIN_EDITS[1]:
            named = client_of(stack, "pg-main")
            shell(nodes, FIRST, f"cp {bundle} /srv/etcd-both")
        if edit is CERT_LOGIN_EDITS[-1]:
            shell(nodes, FIRST, f"cp /srv/etcd-both {bundle}")
            stack.edit(**edit)
            assert "this member would have etcd_cert_logins" in words(stack.up(check=False))
            stack.edit(etcd_cert_logins="prepare", etcd_repair=1)
            stack.up()
        stack.edit(**edit)
        stack.up()
        stack.pulumi("stack", "export", "--file", state)
    newest = stack.config

    stack.pulumi("stack", "import", "--file", states[0])
    stack.edit(**CERT_LOGIN_EDITS[0] | CERT_LOGIN_EDITS[1], etcd_repair=0)
    assert "its keys cannot be read" in words(stack.up(check=False))
    stack.edit(etcd_accept_demotion=["/pg/main/"])
    assert "import the newest one" in words(stack.up(check=False))
    shell(nodes, FIRST, "systemctl restart etcd")
    assert_cannot_connect(named, ETCDCTL_USER=None, ETCDCTL_PASSWORD=None)

    stack.pulumi("stack", "import", "--file", states[-1])
    stack.write(newest)
    stack.up()
    assert stack.status().status == 0
