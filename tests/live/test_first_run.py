"""After a first `pulumi up` that failed because of a wrong inventory, a corrected one succeeds."""

from __future__ import annotations

import socket
from collections.abc import Iterator

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from dev.authority import Authority, dated, named, pem_of, unlocked
from dev.clients.etcdctl import served_certificate
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, shell, traces
from tests.live.conftest import Connect
from tests.live.hosts import names, write_hosts

pytestmark = pytest.mark.slow

HOSTS: dict[int, dict[str, object]] = {1: {}, 2: {}, 3: {}}
WRONG = 4
"""Number of the node that is in the inventory by mistake."""


def write(stack: Stack, lab: Lab, authority: Authority, third: int, **variables: object) -> None:
    stack.set_secret("etcd_ca_key", unlocked(authority.key))
    write_hosts(stack, lab, HOSTS, on_node={3: third}, etcd_safeguard=True, **variables)
    stack.write(stack.config | {"etcd_ca_cert": authority.pem})


def test_address_ports_data_and_ca_can_be_corrected_after_a_failed_first_up(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    wrong, right = Authority(name="wrong CA"), Authority(name="right CA")
    stack = project.stack({"inventory": {}})
    # The peer port of the wrong node is unreachable, so no cluster is bootstrapped with it.
    nodes.cut(FIRST + WRONG - 1, peers=True)
    write(stack, nodes, wrong, WRONG, etcd_data="/data/wrong", etcd_peer_port=3380)
    failed = stack.up(check=False)
    assert failed.status != 0
    assert "cannot bootstrap the cluster while these members do not answer" in failed.text
    assert "Traceback" not in failed.text
    assert [trace for trace in traces(nodes, FIRST + WRONG - 1) if trace == "/etc/etcd"]

    write(stack, nodes, right, 3)
    outcome = stack.up()
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    issuer = served_certificate(nodes.address(0)).issuer.rfc4514_string()
    assert issuer == "CN=right CA", outcome.text
    # Nothing is left on the wrong node, or in the wrong directory on the others.
    remaining = traces(nodes, FIRST + WRONG - 1)
    assert [trace for trace in remaining if trace != "/opt/etcd"] == []
    for number in (FIRST, FIRST + 1, FIRST + 2):
        assert shell(nodes, number, "ls /data") == "etcd"
    assert stack.up().changed == {}

    # Once the cluster exists, these settings cannot change.
    write(stack, nodes, right, WRONG)
    assert "cannot be moved to" in stack.preview(check=False).text
    write(stack, nodes, right, 3, etcd_data="/data/other")
    assert "etcd_data cannot move it" in stack.preview(check=False).text
    write(stack, nodes, wrong, 3)
    assert "is not exchanged for another in place" in stack.preview(check=False).text


def chain() -> tuple[str, str]:
    """An intermediate CA: its certificates, root first and with CRLF line ends, and its key in the
    format of `openssl ecparam -genkey`."""
    root, intermediate = Authority(name="root CA"), Authority(name="middle CA")
    signed = (
        dated(named(intermediate.name), named(root.name), intermediate.key)
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .sign(root.key, hashes.SHA256())
    )
    key = intermediate.key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.TraditionalOpenSSL,
        serialization.NoEncryption(),
    ).decode()
    parameters = "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n"
    return (root.pem + pem_of(signed)).replace("\n", "\r\n"), parameters + key


_TAKE_PORT = """
setsid sh -c 'until [ -e /etc/etcd/etcd/claim ]; do sleep 0.1; done
exec python3 -c "import socket, time; s = socket.create_server((\\"\\", 2379)); time.sleep(900)"' \
  >/dev/null 2>&1 </dev/null &
"""


@pytest.fixture
def client_port_taken(nodes: Lab) -> Iterator[None]:
    """Another program listens on the client port of the wrong node, so etcd cannot start there."""
    shell(nodes, FIRST + WRONG - 1, _TAKE_PORT)
    yield
    shell(nodes, FIRST + WRONG - 1, "pkill -f '[c]reate_server' || true")


@pytest.mark.usefixtures("client_port_taken")
def test_missing_founder_can_be_moved_after_the_others_have_bootstrapped(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack({"inventory": {}})
    ca, key = chain()
    stack.set_secret("etcd_ca_key", key)
    write_hosts(stack, nodes, HOSTS, on_node={3: WRONG}, etcd_ca_cert=ca)
    failed = stack.up(check=False)
    assert failed.status != 0
    assert "etcd-3 does not become ready" in failed.text
    assert "Traceback" not in failed.text

    write_hosts(stack, nodes, HOSTS, etcd_ca_cert=ca)
    outcome = stack.up()
    assert "etcd-3: the lost member was removed from the cluster" in outcome.text
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    remaining = traces(nodes, FIRST + WRONG - 1)
    assert [trace for trace in remaining if trace != "/opt/etcd" and ":2379 " not in trace] == []
    assert served_certificate(nodes.address(0)).issuer.rfc4514_string() == "CN=middle CA"
    # OpenSSL accepts the bundle too.
    with (
        socket.create_connection((nodes.address(0), 2379)) as plain,
        connect(stack).context().wrap_socket(plain, server_hostname=nodes.address(0)),
    ):
        pass
    tidied = stack.up()
    assert set(tidied.changed) <= {"deleted"}, tidied.text
    assert stack.up().changed == {}
