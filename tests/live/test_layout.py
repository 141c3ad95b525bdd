"""Two clusters on the same nodes, low ports, IPv6 addresses, and host names."""

from __future__ import annotations

import contextlib
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, process, shell, traces
from tests.live.certificates import assert_two_clusters
from tests.live.conftest import Connect, inventory
from tests.live.hosts import group

pytestmark = pytest.mark.slow


def client_of(stack: Stack, name: str, etcdctl: Path) -> EtcdctlClient:
    """A client of one of the stack's clusters."""
    return EtcdctlClient(stack.client_environment(name), etcdctl)


def test_a_low_port_is_refused_until_the_advised_sysctl_is_set(nodes, project, connect, request):
    stack = project.running(inventory(nodes, 1))
    connect(stack)("put", "/before", "1")
    before = process(nodes, FIRST)

    stack.edit(etcd_port=443)
    refusal = " ".join(stack.up(check=False).text.split())
    name, value = re.search(r"set the sysctl (\S+) to (\d+)", refusal).groups()
    assert process(nodes, FIRST) == before

    sysctl = ["ip", "netns", "exec", nodes.naming.namespace(FIRST), "sysctl"]
    request.addfinalizer(lambda: subprocess.check_call([*sysctl, f"{name}=1024"]))
    subprocess.check_call([*sysctl, f"{name}={value}"])
    stack.up()
    assert stack.output("endpoints") == [f"{nodes.address(0)}:443"]
    assert connect(stack)("get", "/before", "--print-value-only").strip() == "1"


def test_two_clusters_on_the_same_nodes_are_independent(
    nodes: Lab, project: Project, connect: Connect, etcdctl: Path
) -> None:
    addresses = [nodes.address(0), nodes.address(1)]
    separate = {"etcd_port": 3379, "etcd_peer_port": 3380, "etcd_data": "/data/other"}
    stack = project.stack(
        {
            "inventory": {
                "etcd": group("etcd", addresses),
                "other": group("other", addresses, **separate),
            }
        }
    )
    stack.up()
    first = client_of(stack, "etcd", etcdctl)
    second = client_of(stack, "other", etcdctl)
    first.assert_one_healthy_cluster("etcd-1", "etcd-2")
    second.assert_one_healthy_cluster("other-1", "other-2")
    assert_two_clusters(first, second)
    assert stack.up().changed == {}

    # One cluster is removed; the other does not restart.
    before = process(nodes, FIRST, "etcd-other")
    config = stack.config
    del config["inventory"]["etcd"]
    stack.write(config)
    stack.up()
    assert process(nodes, FIRST, "etcd-other") == before
    connect(stack).assert_one_healthy_cluster("other-1", "other-2")
    stack.destroy()
    assert [trace for trace in traces(nodes, FIRST) if trace != "/opt/etcd"] == []


@contextlib.contextmanager
def ipv6(lab: Lab, count: int) -> Iterator[list[str]]:
    """Add IPv6 addresses to the first nodes, reachable from this machine."""
    addresses = [f"fd00:e7cd::{FIRST + position}" for position in range(count)]
    here = ["fd00:e7cd::1/64", "dev", lab.naming.bridge]
    subprocess.run(["ip", "addr", "add", *here, "nodad"], check=True)
    try:
        for position, address in enumerate(addresses):
            shell(lab, FIRST + position, f"ip addr add {address}/64 dev eth0 nodad")
        yield addresses
    finally:
        subprocess.run(["ip", "addr", "del", *here], check=True)
        for position, address in enumerate(addresses):
            shell(lab, FIRST + position, f"ip addr del {address}/64 dev eth0", check=False)


def test_nodes_can_have_ipv6_addresses_only(nodes: Lab, project: Project, connect: Connect) -> None:
    with ipv6(nodes, 2) as addresses:
        known = project.home / "known_hosts6"
        text = nodes.known_hosts.read_text()
        for position, address in enumerate(addresses):
            text = text.replace(f"{nodes.address(position)} ", f"{address} ")
        known.write_text(text)
        hosts = {address: {"etcd_seq": seq} for seq, address in enumerate(addresses, start=1)}
        stack = project.stack(
            {"sshKnownHostsFile": str(known), "inventory": {"etcd": {"hosts": hosts}}}
        )
        stack.up()
        connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2")
        assert stack.output("endpoints") == [f"[{address}]:2379" for address in addresses]
        assert stack.up().changed == {}
        stack.destroy()


def test_nodes_can_be_addressed_by_host_name(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    names = [f"etcd{position}.lab.example" for position in range(2)]
    lines = "".join(f"{nodes.address(position)} {name}\n" for position, name in enumerate(names))
    for position in range(2):
        shell(
            nodes,
            FIRST + position,
            "cp /etc/hosts /etc/hosts.before && cat >>/etc/hosts",
            stdin=lines,
        )
    hosts = {
        name: {"etcd_seq": position + 1, "ansible_host": nodes.address(position)}
        for position, name in enumerate(names)
    }
    stack = project.stack({"inventory": {"etcd": {"hosts": hosts}}})
    try:
        stack.up()
        client = with_hosts_entries(lines, connect(stack), project.home)
        assert client.endpoints == [f"https://{name}:2379" for name in names]
        client.assert_one_healthy_cluster("etcd-1", "etcd-2")
        assert stack.up().changed == {}
        stack.destroy()
    finally:
        for position in range(2):
            shell(nodes, FIRST + position, "mv /etc/hosts.before /etc/hosts")


def with_hosts_entries(lines: str, client: EtcdctlClient, directory: Path) -> EtcdctlClient:
    """The client on a machine with these additional lines in /etc/hosts."""
    hosts = directory / "hosts"
    hosts.write_text(Path("/etc/hosts").read_text() + lines)
    program = directory / "etcdctl-with-hosts"
    program.write_text(
        "#!/bin/sh\nexec unshare --mount sh -c"
        f' \'mount --bind {hosts} /etc/hosts && exec {client.program} "$@"\' etcdctl "$@"\n'
    )
    program.chmod(0o755)
    return EtcdctlClient(client.environment, program)
