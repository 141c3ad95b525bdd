"""Machines that get new addresses, a secondary address, and NAT."""

from __future__ import annotations

import pytest

from dev.driver.stack import Stack
from dev.lab import Lab
from dev.lab.releases import PINNED, PREVIOUS
from dev.lab.shell import run
from dev.nodes.inspection import process, processes, readdress, shell
from dev.waiting import eventually
from tests.live.addresses import NAT, address, identity, network, write
from tests.live.conftest import Connect, inventory
from tests.live.releases import pinned
from tests.live.status import apply_edits, read_status

__all__ = ["network"]

pytestmark = pytest.mark.slow


def iptables(lab: Lab, node: int, *rule: str) -> None:
    run(["ip", "netns", "exec", lab.naming.namespace(node), "iptables", "-w", "-t", "nat", *rule])


@pytest.mark.parametrize("version", [PREVIOUS, PINNED])
def test_members_follow_their_machines_to_new_addresses(network, project, connect, version):
    stack = project.stack(inventory(network, 3, etcd_backup=True, **pinned(network, version)))
    stack.up()
    before = identity(connect(stack), network, 10, 11, 12)
    # Only two members have this write.
    shell(network, 10, "systemctl stop etcd")
    client = connect(stack)
    written = client.run("put", "kept", "yes", ETCDCTL_ENDPOINTS=client.endpoints[1])
    assert written.returncode == 0, written.stderr

    readdress(network, {10: 110, 11: 111, 12: 112})
    assert "is off, cut off or elsewhere" in " ".join(stack.status().text.split())
    write(stack, network, 110, 112, 111)
    assert "etcd-2 is a member on" in stack.up(check=False).text
    write(stack, network, 110, 111, 112)
    preview = stack.preview()
    assert "move with their data" in preview.text
    assert "etcd_rejoin" not in preview.text
    stack.kill_up_when("started at https://")
    readdress(network, {11: 11})  # The lab waits for a node at its usual address.
    network.reboot(11)
    readdress(network, {11: 111})
    stack.up()
    assert identity(connect(stack), network, 110, 111, 112) == before
    assert connect(stack)("get", "kept", "--print-value-only") == "yes"
    for node in (10, 11, 12):
        assert "relay" not in shell(network, node, "systemctl cat etcd; systemctl status -n0 etcd")
    assert stack.up().changed == {}
    # A timer may have failed during the move, which the status shows until the next backup.
    for node in (10, 11, 12):
        shell(network, node, "etcd-node backup")
    assert "No drift" in stack.status().text
    exchange_two(stack, network)
    assert identity(connect(stack), network, 111, 110, 112) == before
    move_a_disk(stack, network)
    assert identity(connect(stack), network, 111, 110, 13) == before
    assert {status["version"] for status in connect(stack).statuses()} == {version}


def exchange_two(stack: Stack, network: Lab) -> None:
    """Two exchange their addresses, and the third keeps running."""
    staying = process(network, 12)
    readdress(network, {10: 111, 11: 110})
    write(stack, network, 111, 110, 112)
    stack.pulumi("up", "--yes", "--skip-preview", "--parallel", "1")
    assert process(network, 12) == staying


def move_a_disk(stack: Stack, network: Lab) -> None:
    """To another machine. While the member still runs, its data there is only a copy."""

    def copy_disk() -> None:
        packed = shell(network, 12, "tar -cz -C / data | base64")
        shell(network, 13, "rm -rf /data; base64 -d | tar -xz -C /", stdin=packed)

    copy_disk()
    write(stack, network, 111, 110, 13)
    assert f"etcd-3 still runs on {address(network, 112)}" in stack.up(check=False).text
    shell(network, 12, "systemctl disable --now etcd")
    copy_disk()
    stack.up()
    assert shell(network, 12, "ls /data/etcd") == "member"


def test_a_member_moves_while_a_new_peer_port_is_half_done(network, project, connect):
    stack = project.stack(inventory(network, 3, etcd_backup=True))
    stack.up()
    before = identity(connect(stack), network, 10, 11, 12)
    connect(stack)("put", "kept", "yes")
    stack.edit(etcd_peer_port=2480)
    stack.kill_up_when("the cluster knows it at")
    assert connect(stack).members()["etcd-3"]["peerURLs"][0].endswith(":2380")

    readdress(network, {12: 112})
    write(stack, network, 10, 11, 112)
    stack.up()
    assert identity(connect(stack), network, 10, 11, 112, peer_port=2480) == before
    assert connect(stack)("get", "kept", "--print-value-only") == "yes"
    assert stack.up().changed == {}


@pytest.mark.parametrize("is_half_done", [False, True])
def test_a_member_joins_before_a_new_peer_port_is_in_use(network, project, connect, is_half_done):
    stack = project.stack(inventory(network, 2))
    stack.up()
    connect(stack)("put", "kept", "yes")
    stack.edit(etcd_peer_port=2480)
    if is_half_done:
        stack.pulumi("up", "--yes", "--skip-preview", "--target", "**-config")
        assert shell(network, 11, "grep -c :2480 /etc/etcd/etcd/etcd.yaml") == "2"
        members = connect(stack).members().values()
        assert {each["peerURLs"][0][-5:] for each in members} == {":2380"}

    write(stack, network, 10, 11, 12)
    stack.up()
    identity(connect(stack), network, 10, 11, 12, peer_port=2480)
    assert connect(stack)("get", "kept", "--print-value-only") == "yes"
    assert stack.up().changed == {}


@pytest.mark.parametrize("has_restarted", [False, True])
def test_a_wiped_member_rejoins_while_a_new_peer_port_is_half_done(
    network, project, connect, has_restarted
):
    stack = project.running(inventory(network, 3))
    connect(stack)("put", "kept", "yes")
    stack.edit(etcd_peer_port=2480)
    if has_restarted:
        stack.kill_up_when(" etcd-1-rollout updated ")
    else:
        stack.pulumi("up", "--yes", "--skip-preview", "--target", "**-config")
    assert connect(stack).members()["etcd-3"]["peerURLs"][0].endswith(":2380")
    network.kill(12)
    network.wipe(12)
    network.start(12)
    client = connect(stack)
    eventually("the others have a leader", lambda: client.run("put", "a", "b").returncode == 0)

    report = read_status(stack.patient)
    assert "peer-url" not in {key for _, key in report.findings}
    apply_edits(stack, report)
    stack.up()
    identity(connect(stack), network, 10, 11, 12, peer_port=2480)
    assert connect(stack)("get", "kept", "--print-value-only") == "yes"
    # The next update drops the former ports from the step's command line, and restarts nothing.
    running = processes(network, 3)
    assert stack.up().changed == {"updated": 1}
    assert processes(network, 3) == running
    assert stack.up().changed == {}


def test_the_only_member_is_replaced_while_a_new_peer_port_is_half_done(network, project, connect):
    stack = project.stack(inventory(network, 1))
    stack.up()
    connect(stack)("put", "kept", "yes")
    stack.edit(etcd_peer_port=2480)
    stack.pulumi("up", "--yes", "--skip-preview", "--target", "**-config")
    assert shell(network, 10, "grep -c :2480 /etc/etcd/etcd/etcd.yaml") == "2"

    write(stack, network, 11, etcd_1={"etcd_seq": 2})
    stack.up()
    assert list(connect(stack).members()) == ["etcd-2"]
    assert connect(stack)("get", "kept", "--print-value-only") == "yes"
    assert stack.up().changed == {}


def test_members_behind_nat_and_on_a_secondary_address(network, project, connect: Connect):
    public, private, primary = (address(network, number) for number in (NAT, 10, 11))
    # The node itself cannot reach its public address.
    iptables(network, 10, "-A", "PREROUTING", "-d", public, "-j", "DNAT", "--to", private)
    peers = ("-o", "eth0", "-p", "tcp", "--dport", "2380")
    iptables(network, 10, "-A", "POSTROUTING", *peers, "-j", "SNAT", "--to", public)
    run(["ip", "route", "add", public, "via", private, "dev", network.naming.bridge])
    for node in (11, 12):
        shell(network, node, f"ip route add {public} via {private}")
    shell(network, 11, f"ip address add {address(network, 121)}/24 dev eth0")

    stack = project.stack(inventory(network, 3))
    first, second = {"ansible_host": private}, {"ansible_host": primary}
    write(stack, network, NAT, 121, 12, etcd_1=first, etcd_2=second)
    refused = stack.pulumi("up", "--yes", "--skip-preview", "--continue-on-error", check=False)
    assert 'set etcd_listen_address: "0.0.0.0"' in refused.text
    assert f"add {primary} to etcd_cert_names" in refused.text

    first |= {"etcd_listen_address": "0.0.0.0"}
    write(
        stack, network, NAT, 121, 12, etcd_1=first, etcd_2=second | {"etcd_cert_names": [primary]}
    )
    stack.up()
    identity(connect(stack), network, NAT, 121, 12)
    for node in (10, 11, 12):
        assert shell(network, node, "etcd-node backup")
        assert "does not match" not in shell(network, node, "journalctl -u etcd")
    assert "No drift" in stack.status().text
