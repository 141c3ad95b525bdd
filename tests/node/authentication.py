"""Checks of revoked certificates and signed tokens, which each release of etcd must pass."""

from __future__ import annotations

import base64
import http.client
import json
import re
import ssl
from pathlib import Path

from cryptography import x509

from dev.authority import token_keys
from dev.waiting import eventually
from tests.node.conftest import Cluster
from tests.node.members import Members

PKI = "/etc/etcd/etcd/pki"
RANGE_REQUEST = {"key": "AA=="}


def assert_refuses_only_revoked_certificates(
    cluster: Cluster, version: str, tmp_path: Path
) -> None:
    single = cluster(1, version=version).bootstrap(access=True)
    pids = single.pids()

    def connect(issued: tuple[str, str]) -> http.client.HTTPSConnection:
        (tmp_path / "pem").write_text("".join(issued))
        context = ssl.create_default_context(cadata=single.authority.bundle)
        context.load_cert_chain(tmp_path / "pem")
        return http.client.HTTPSConnection(single.address(1), 2379, context=context, timeout=5)

    def request(connection: http.client.HTTPSConnection) -> str:
        connection.request("GET", "/version")
        return connection.getresponse().read().decode()

    def client_is_accepted(issued: tuple[str, str]) -> bool:
        try:
            return "etcdcluster" in request(connect(issued))
        except (OSError, http.client.HTTPException):
            return False

    def peer_is_accepted(issued: tuple[str, str]) -> bool:
        # etcd accepts a member's certificate only from the address of that member.
        single.shell(1, "umask 077; cat >/tmp/peer.pem", stdin="".join(issued))
        url = f"https://{single.address(1)}:2380/version"
        command = f"curl -s --http1.1 -m 5 --cacert {PKI}/ca.crt --cert /tmp/peer.pem {url}"
        return "etcdcluster" in single.shell(1, f"{command}; rm /tmp/peer.pem")

    client = single.authority.issue_client()
    member = single.authority.issue_member(single.instance(1))
    open_before = connect(client)
    assert "etcdcluster" in request(open_before)
    assert client_is_accepted(member)
    assert peer_is_accepted(member)

    single.revoked = {serial_number(client), serial_number(member)}
    single.put_certificate(1)
    assert not client_is_accepted(client)
    assert not client_is_accepted(member)
    assert not peer_is_accepted(member)
    # Other certificates are accepted, also that of etcd's JSON gateway.
    assert single.is_healthy()
    # etcd checks only new connections. Open ones remain.
    assert "etcdcluster" in request(open_before)
    assert single.pids() == pids
    output = single.shell(1, "journalctl -u etcd -o cat")
    # etcd prints whole bytes, so the number may have a leading zero.
    assert re.search(rf"certificate serial 0?{serial_number(client):x} revoked", output)

    single.revoked = set()
    single.put_certificate(1)
    assert client_is_accepted(client)
    assert peer_is_accepted(member)
    assert single.pids() == pids


def serial_number(issued: tuple[str, str]) -> int:
    """The serial number of a certificate."""
    return x509.load_pem_x509_certificate(issued[0].encode()).serial_number


def algorithm(token: str) -> str:
    head = token.split(".", maxsplit=1)[0]
    result = json.loads(base64.urlsafe_b64decode(head + "=" * (-len(head) % 4)))["alg"]
    assert isinstance(result, str)
    return result


def token_error(members: Members, seq: int, token: str) -> str:
    """The error of a member for this token; empty if it accepts the token."""
    return str(members.call(seq, "kv/range", RANGE_REQUEST, token).get("message", ""))


def assert_restarts_and_accepts_signed_tokens(cluster: Cluster, version: str) -> None:
    single = cluster(1, version=version, token_keys=token_keys()).bootstrap(access=True)
    token = single.token(1)
    assert token
    assert algorithm(token) == "ES256"
    assert single.shell(1, "cat /data/etcd/.etcd-node").splitlines() == [
        "cluster=etcd",
        "name=etcd-1",
        f"owner={single.owner}",
        "format=0.3",
    ]
    assert single.shell(1, "stat -c '%U %a' /data/etcd/.etcd-node") == "etcd 600"
    single.shell(1, "systemctl restart etcd")
    eventually("etcd is healthy", single.is_healthy)
    assert token_error(single, 1, token) == ""
    single.call(1, "auth/role/add", {"name": "another"}, token)
    assert "revision of auth store is old" in token_error(single, 1, token)
