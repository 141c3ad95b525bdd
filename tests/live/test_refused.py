"""Connections that members reject, over gRPC (etcdctl) and HTTP (the gateway)."""

from __future__ import annotations

import base64
import errno
import http.client
import json
import re
import selectors
import socket
import ssl
import urllib.error
import urllib.request
import warnings
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from dev.authority import dated, named, pem_of, unlocked
from dev.clients.etcdctl import EtcdctlClient
from dev.driver.stack import Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, processes, shell
from tests.live.conftest import Connect
from tests.live.runs import words
from tests.live.status import assert_status_is_healthy

COUNT = 3
SSH, CLIENT, PEER = 22, 2379, 2380

Identity = tuple[str, str]
"""A certificate and its key, PEM."""


def addresses(lab: Lab) -> list[str]:
    return [lab.address(position) for position in range(COUNT)]


def tls_context(
    stack: Stack, directory: Path | None = None, identity: Identity | None = None
) -> Any:
    """A TLS context that trusts the cluster's CA, with this client certificate or none."""
    context = ssl.create_default_context(cadata=stack.output("ca_cert"))
    if directory and identity:
        (directory / "pem").write_text("".join(identity))
        context.load_cert_chain(directory / "pem")
    return context


def response_from(address: str, port: int, context: ssl.SSLContext, path: str = "/version") -> str:
    """The first line of the HTTP response from a port, or the TLS error.

    With TLS 1.3, a server rejects a certificate only after the client has finished its handshake.
    For a revoked certificate, it closes the connection without an alert.
    """
    try:
        with (
            socket.create_connection((address, port), timeout=10) as plain,
            context.wrap_socket(plain, server_hostname=address) as tls,
        ):
            tls.sendall(f"GET {path} HTTP/1.0\r\nHost: {address}\r\n\r\n".encode())
            return tls.recv(100).decode().split("\r\n")[0]
    except ssl.SSLError as error:
        return str(error.reason or error)
    except ConnectionError:
        return ""


def state_outputs(stack: Stack, *outputs: tuple[str, str, str]) -> list[str]:
    """Outputs of certificates and keys in the stack's state, given by type, name and output."""
    exported = stack.pulumi("stack", "export", "--show-secrets", keep=False).text
    resources = {
        resource["urn"].rpartition("/")[2].partition(":")[2]: resource.get("outputs", {})
        for resource in json.loads(exported)["deployment"]["resources"]
    }
    values = [resources[f"{kind}::{name}"][output] for kind, name, output in outputs]
    return [
        value if isinstance(value, str) else str(json.loads(value["plaintext"])) for value in values
    ]


def identity_of(stack: Stack, generation: int = 1) -> Identity:
    """The certificate and key of the client `tool`."""
    key = "etcd:tool" if generation == 1 else f"etcd:tool:{generation}"
    certificate, private = state_outputs(
        stack,
        ("LocallySignedCert", "etcd:tool", "certPem"),
        ("PrivateKey", key, "privateKeyPem"),
    )
    return certificate, private


def serial_number(identity: Identity) -> str:
    """A certificate's serial number."""
    return f"{x509.load_pem_x509_certificate(identity[0].encode()).serial_number:x}"


def with_certificate(
    client: EtcdctlClient, directory: Path, identity: Identity, **environment: str
) -> EtcdctlClient:
    """The same client with another certificate."""
    directory.mkdir(exist_ok=True)
    (directory / "client.crt").write_text(identity[0])
    (directory / "client.key").write_text(identity[1])
    files = {
        "ETCDCTL_CERT": str(directory / "client.crt"),
        "ETCDCTL_KEY": str(directory / "client.key"),
    }
    return replace(client, environment=client.environment | files | environment)


def foreign_identity() -> Identity:
    """A certificate and key of a CA that is not the cluster's."""
    key, name = ec.generate_private_key(ec.SECP256R1()), named("root")
    return pem_of(dated(name, name, key).sign(key, hashes.SHA256())), unlocked(key)


def sign_with_cluster_ca(stack: Stack, seconds: int) -> Identity:
    """A certificate of the cluster's CA that expires in so many seconds, and its key."""
    (pem,) = state_outputs(stack, ("PrivateKey", "etcd-ca", "privateKeyPem"))
    signer = serialization.load_pem_private_key(pem.encode(), None)
    assert isinstance(signer, ec.EllipticCurvePrivateKey)
    issuer = x509.load_pem_x509_certificate(stack.output("ca_cert").encode()).subject
    key = ec.generate_private_key(ec.SECP256R1())
    certificate = dated(named("tool"), issuer, key, days=seconds / 86400)
    return pem_of(certificate.sign(signer, hashes.SHA256())), unlocked(key)


def assert_cannot_connect(client: EtcdctlClient, **environment: str | None) -> None:
    """etcdctl retries until its timeout, because gRPC does not report the TLS error."""
    refused = client.run("get", "probe", "--command-timeout=1s", **environment)
    assert refused.returncode != 0
    assert "context deadline exceeded" in refused.stderr


# --- rejected by TLS


def test_client_certificate_of_the_cluster_ca_is_accepted(
    three: Stack, lab: Lab, connect: Connect
) -> None:
    for address in addresses(lab):
        assert response_from(address, CLIENT, connect(three).context()).endswith("200 OK")


def test_connection_without_certificate_is_rejected(
    three: Stack, lab: Lab, connect: Connect
) -> None:
    for address in addresses(lab):
        for port in (CLIENT, PEER):
            assert "CERTIFICATE_REQUIRED" in response_from(address, port, tls_context(three))
    assert_cannot_connect(connect(three), ETCDCTL_CERT=None, ETCDCTL_KEY=None)


@pytest.mark.parametrize(
    ("make_identity", "alert"),
    [
        (lambda _: foreign_identity(), "UNKNOWN_CA|BAD_CERTIFICATE"),
        (lambda stack: sign_with_cluster_ca(stack, -10), "CERTIFICATE_EXPIRED|BAD_CERTIFICATE"),
    ],
    ids=["of another CA", "expired"],
)
def test_foreign_or_expired_certificate_is_rejected(
    three: Stack,
    lab: Lab,
    connect: Connect,
    tmp_path: Path,
    make_identity: Callable[[Stack], Identity],
    alert: str,
) -> None:
    identity = make_identity(three)
    context = tls_context(three, tmp_path, identity)
    for address in addresses(lab):
        for port in (CLIENT, PEER):
            assert re.search(alert, response_from(address, port, context))
    assert_cannot_connect(with_certificate(connect(three), tmp_path, identity))


def test_client_certificate_is_rejected_at_the_peer_port(
    three: Stack, lab: Lab, connect: Connect
) -> None:
    # Otherwise, every client could act as a member, without a password.
    for address in addresses(lab):
        assert "BAD_CERTIFICATE" in response_from(
            address, PEER, connect(three).context(), "/members"
        )
    by_member = shell(
        lab,
        FIRST,
        "cd /etc/etcd/etcd/pki &&"
        " curl -s --http1.1 --cacert ca.crt --cert server.crt --key server.key"
        f" https://{lab.address(0)}:{PEER}/members",
    )
    assert "etcd-3" in by_member


def test_tls_older_than_1_2_is_rejected(three: Stack, lab: Lab, connect: Connect) -> None:
    context = connect(three).context()
    # Otherwise, this client would reject the old version itself.
    context.set_ciphers("ALL:@SECLEVEL=0")
    for old in (ssl.TLSVersion.TLSv1, ssl.TLSVersion.TLSv1_1):
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
            context.minimum_version = ssl.TLSVersion.TLSv1
            context.maximum_version = old
        for address in addresses(lab):
            for port in (CLIENT, PEER):
                assert "TLSV1_ALERT_PROTOCOL_VERSION" in response_from(address, port, context)


def test_connection_without_tls_is_rejected(three: Stack, lab: Lab, connect: Connect) -> None:
    for address in addresses(lab):
        for port in (CLIENT, PEER):
            connection = http.client.HTTPConnection(address, port, timeout=10)
            connection.request("GET", "/version")
            try:
                status = connection.getresponse().status
            except (http.client.HTTPException, OSError):
                continue
            finally:
                connection.close()
            assert status == http.HTTPStatus.BAD_REQUEST
    plain = ",".join(f"http://{address}:{CLIENT}" for address in addresses(lab))
    assert_cannot_connect(connect(three), ETCDCTL_ENDPOINTS=plain)


def open_ports(address: str) -> set[int]:
    """All TCP ports that accept a connection."""
    waiting = selectors.DefaultSelector()
    accepted = set()
    ports = iter(range(1, 65536))

    def begin(port: int) -> None:
        connection = socket.socket()
        connection.setblocking(False)
        if connection.connect_ex((address, port)) == errno.EINPROGRESS:
            waiting.register(connection, selectors.EVENT_WRITE, port)
        else:
            connection.close()

    more = True
    while more or waiting.get_map():
        while more and len(waiting.get_map()) < 500:
            port = next(ports, None)
            more = port is not None
            if port is not None:
                begin(port)
        for key, _ in waiting.select(timeout=5):
            connection = key.fileobj
            assert isinstance(connection, socket.socket)
            waiting.unregister(connection)
            if connection.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0:
                accepted.add(key.data)
            connection.close()
    return accepted


def test_only_ssh_client_and_peer_ports_are_open(three: Stack, lab: Lab) -> None:
    assert open_ports(lab.address(1)) == {SSH, CLIENT, PEER}


# --- rejected by etcd


def read_over_http(client: EtcdctlClient, key: str, token: str = "") -> str:
    """The response of a member's gateway to a read of this key, or its error."""
    headers = {"Authorization": token} if token else {}
    body = json.dumps({"key": base64.b64encode(key.encode()).decode()}).encode()
    request = urllib.request.Request(f"{client.endpoints[0]}/v3/kv/range", body, headers)
    try:
        with urllib.request.urlopen(request, timeout=10, context=client.context()) as response:
            return str(response.read().decode())
    except urllib.error.HTTPError as refused:
        return f"{refused.code} {refused.read().decode()}"


def log_in_over_http(client: EtcdctlClient, name: str, password: str) -> str:
    """The token of a login at the gateway, or its error."""
    body = json.dumps({"name": name, "password": password}).encode()
    request = urllib.request.Request(f"{client.endpoints[0]}/v3/auth/authenticate", body)
    try:
        with urllib.request.urlopen(request, timeout=10, context=client.context()) as response:
            return str(json.load(response)["token"])
    except urllib.error.HTTPError as refused:
        return f"{refused.code} {refused.read().decode()}"


def test_missing_and_wrong_passwords_are_rejected(three: Stack, connect: Connect) -> None:
    connect(three).assert_password_required()
    assert re.match("400 .*user name is empty", read_over_http(connect(three), "probe"))
    wrong = connect(three).run("get", "probe", ETCDCTL_PASSWORD="wrong")
    assert "invalid user ID or password" in wrong.stderr
    assert re.match("400 .*invalid user ID", log_in_over_http(connect(three), "root", "wrong"))
    # The common name of a certificate does not replace a login.
    assert re.match("401 .*invalid auth token", read_over_http(connect(three), "probe", "made.up"))


class Tool:
    """The client `tool`, with one of its certificates."""

    def __init__(
        self, client: EtcdctlClient, directory: Path, identity: Identity, password: str
    ) -> None:
        login = {"ETCDCTL_USER": "tool", "ETCDCTL_PASSWORD": password}
        self._client = with_certificate(
            client, directory / serial_number(identity), identity, **login
        )
        self._password = password

    def assert_reads_its_keys(self) -> None:
        token = log_in_over_http(self._client, "tool", self._password)
        assert '"count"' in read_over_http(self._client, "/tool/x", token)
        assert self._client("get", "/tool/x", "--print-value-only") == "1"

    def assert_limited_to_its_prefix(self) -> None:
        self._client("put", "/tool/x", "1")
        for key in ("/tool", "/tool0", "/other"):
            assert "permission denied" in self._client.run("get", key).stderr
            assert "permission denied" in self._client.run("put", key, "1").stderr
        token = log_in_over_http(self._client, "tool", self._password)
        assert re.match("403 .*permission denied", read_over_http(self._client, "/other", token))

    def assert_rejected(self) -> None:
        assert_cannot_connect(self._client)
        for endpoint in self._client.endpoints:
            address = endpoint.removeprefix("https://").partition(":")[0]
            assert response_from(address, CLIENT, self._client.context()) == ""


def declare(stack: Stack, **settings: object) -> None:
    tool = {"kind": "generic", "prefix": "/tool/"}
    stack.edit(etcd_clients={"tool": tool | settings})


def test_client_is_limited_to_its_prefix_and_rejected_after_revocation(
    three: Stack, lab: Lab, connect: Connect, tmp_path: Path
) -> None:
    before = three.config
    declare(three)
    three.up()
    running = processes(lab, COUNT)
    password = three.output("user_passwords")["tool"]

    def tool(identity: Identity) -> Tool:
        return Tool(connect(three), tmp_path, identity, password)

    first = identity_of(three)
    tool(first).assert_limited_to_its_prefix()

    # A renewal leaves the former certificate valid.
    three.edit(etcd_cert_days=1800)
    three.up()
    renewed = identity_of(three)
    assert serial_number(renewed) != serial_number(first)
    manual = sign_with_cluster_ca(three, 600)
    for valid in (first, renewed, manual):
        tool(valid).assert_reads_its_keys()

    declare(three, cert_generation=2, revoked=[1])
    with_colons = ":".join(re.findall("..", serial_number(manual).zfill(40))).upper()
    three.edit(etcd_revoked=[with_colons])
    preview = three.preview()
    for revoked in (first, renewed):
        assert preview.text.count(f"--revoked tool:1={serial_number(revoked)}") == COUNT, (
            preview.text
        )
    three.up()
    for revoked in (first, renewed, manual):
        tool(revoked).assert_rejected()
    second = identity_of(three, generation=2)
    tool(second).assert_reads_its_keys()
    assert processes(lab, COUNT) == running

    # The stack file from before the revocation lifts nothing, and keeps the current certificate.
    declare(three)
    three.edit(etcd_revoked=[])
    assert "a revocation is permanent" in words(three.up())
    assert identity_of(three, generation=2) == second
    for revoked in (first, manual):
        tool(revoked).assert_rejected()
    assert three.preview().changed == {}
    assert_status_is_healthy(three)
    three.write(before)
    three.edit(etcd_clients={})
    three.up()
    three.write(before)
    tool(manual).assert_rejected()
    assert processes(lab, COUNT) == running
