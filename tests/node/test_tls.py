"""Certificates and keys on a node, and which certificates the ports of etcd accept."""

from __future__ import annotations

import base64
import http.client
import re
import ssl
import subprocess
import time
from pathlib import Path

import pytest

from dev.authority import Authority
from dev.lab.releases import VERSIONS
from dev.waiting import eventually
from tests.node.authentication import PKI, assert_refuses_only_revoked_certificates
from tests.node.conftest import Cluster
from tests.node.members import Done, Members, delivery, in_parallel
from tests.support.certificates.expiry import redated


def test_only_etcd_can_read_the_private_key(three: Members) -> None:
    modes = three.shell(1, f"stat -L -c '%a %U %n' {PKI}/*").splitlines()
    assert modes == [
        f"644 etcd {PKI}/ca.crt",
        f"644 etcd {PKI}/revoked.crl",
        f"644 etcd {PKI}/server.crt",
        f"600 etcd {PKI}/server.key",
    ]
    three.put_certificate(1)
    assert len(three.shell(1, "ls -d /etc/etcd/etcd/pki-*").split()) == 1
    assert three.shell(1, "find /etc/etcd /run /var/tmp /tmp -name '*.key*' | wc -l") == "1"


_COMPARE_KEYS = r"""
rm -f /tmp/stop
while [ ! -e /tmp/stop ]; do
  # Each directory holds one certificate and its key. Skip a directory that was just deleted.
  cd -P /etc/etcd/etcd/pki || continue
  certified=$(openssl x509 -noout -pubkey <server.crt 2>/dev/null) || continue
  own=$(openssl pkey -pubout <server.key 2>/dev/null) || continue
  [ "$certified" = "$own" ] && echo "a pair" || echo "a certificate with another's key"
done
"""


def test_certificate_and_key_are_replaced_together(three: Members) -> None:
    command = three.lab.exec_command(10, ["sh", "-c", _COMPARE_KEYS])
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as reader:
        assert reader.stdout
        compared = []
        for _ in range(8):
            # Waiting for a line keeps the replacements from outrunning the comparisons.
            compared.append(reader.stdout.readline())
            three.put_certificate(1)
        three.shell(1, "touch /tmp/stop")
        compared += reader.stdout.readlines()

    assert set(compared) == {"a pair\n"}


@pytest.mark.parametrize("missing", ["ca.crt", "server.crt", "server.key"])
@pytest.mark.slow
def test_incomplete_certificate_files_are_refused(three: Members, missing: str) -> None:
    serial = three.serial(1)
    certificate, key = three.authority.issue_member(three.instance(1))
    whole = delivery(three.authority.bundle, certificate, key, three.authority.crl())
    text = whole.replace(f"--- {missing}\n", "--- another\n")
    refused = three.run(1, "tls", stdin=text, check=False)

    assert refused.returncode == 1
    assert f"no PEM in a section `--- {missing}`" in refused.stderr
    assert "BEGIN" not in refused.stderr
    assert three.serial(1) == serial


@pytest.mark.slow
def test_damaged_revocation_list_is_refused(three: Members) -> None:
    # With these numbers of entries, DER encodes the length of the list in 1, 2 and 3 bytes.
    for count in (0, 3, 900):
        der = three.authority.crl(*range(2**120, 2**120 + count))
        pem = b"-----BEGIN X509 CRL-----\n" + base64.b64encode(der)
        pair = three.authority.issue_member(three.instance(1))
        serial = three.serial(1)
        for damaged in (der[:-1], der + b"\n", *([] if count else [pem, b""])):
            text = delivery(three.authority.bundle, *pair, damaged)
            refused = three.run(1, "tls", stdin=text, check=False)
            assert refused.returncode == 1
            assert "no list of revoked certificates (DER in base64)" in refused.stderr
            assert three.serial(1) == serial
        three.run(1, "tls", stdin=delivery(three.authority.bundle, *pair, der))
        assert three.serial(1) != serial


@pytest.mark.slow
def test_peer_port_refuses_client_certificates(three: Members) -> None:
    certificate, key = three.authority.issue_client()
    three.shell(1, "umask 077; cat >/tmp/client.pem", stdin=certificate + key)

    def request(port: int, pems: str) -> str:
        url = f"https://{three.address(1)}:{port}/version"
        return three.shell(
            1, f"curl -sS --http1.1 -m 5 --cacert {PKI}/ca.crt {pems} {url} 2>&1; true"
        )

    client, member = "--cert /tmp/client.pem", f"--cert {PKI}/server.crt --key {PKI}/server.key"
    assert "etcdcluster" in request(2379, client)
    assert "etcdcluster" in request(2380, member)
    assert "etcdcluster" not in request(2380, client)
    three.shell(1, "rm /tmp/client.pem")


@pytest.mark.parametrize("port", [2379, 2380])
@pytest.mark.slow
def test_both_ports_refuse_missing_and_foreign_certificates(
    three: Members, tmp_path: Path, port: int
) -> None:
    (tmp_path / "pem").write_text("".join(Authority().issue_member(three.instance(2))))
    stranger = ssl.create_default_context(cadata=three.authority.bundle)
    stranger.load_cert_chain(tmp_path / "pem")
    for context in (ssl.create_default_context(cadata=three.authority.bundle), stranger):
        connection = http.client.HTTPSConnection(three.address(1), port, context=context, timeout=5)
        # Under TLS 1.3 the refusal comes after the client's part of the handshake.
        with pytest.raises((ssl.SSLError, ConnectionResetError)):  # noqa: PT012
            connection.request("GET", "/version")
            connection.getresponse()


def install_certificate(
    members: Members, seq: int, signer: Authority, *trusted: Authority, days: float = 30
) -> Done:
    """Install a certificate of the CA `signer` and a bundle with the `trusted` CAs."""
    certificate, key = signer.issue_member(members.instance(seq), days)
    bundle = "".join(authority.pem for authority in trusted)
    text = delivery(bundle, certificate, key, signer.crl(*members.revoked))
    return members.run(seq, "tls", stdin=text, check=False)


@pytest.mark.slow
def test_certificates_that_expired_on_all_members_can_be_renewed(three: Members) -> None:
    own, seconds = three.authority, 10
    for seq in three.seqs:
        brief = install_certificate(three, seq, own, own, days=seconds / 86400)
        assert brief.returncode == 0, brief.stderr
    time.sleep(seconds)
    with pytest.raises(ssl.SSLCertVerificationError, match="expired"):
        three.serial(1)
    for seq in three.seqs:
        three.put_certificate(seq)
    eventually("all members are healthy", three.is_healthy)


def switch_client_to(members: Members, signer: Authority, *trusted: Authority) -> None:
    """Give the client of the tests a certificate of the CA `signer`, and trust other CAs too."""
    signer.also_trusted = "".join(authority.pem for authority in trusted)
    members.authority = signer
    for cached in ("_client_files", "tls"):
        members.__dict__.pop(cached, None)


def test_ca_rotation_refuses_steps_that_would_disconnect_a_member(three: Members) -> None:
    old, new = three.authority, Authority(name="second CA")
    serials = [three.serial(seq) for seq in three.seqs]

    def refused(seq: int, signer: Authority, *trusted: Authority) -> str:
        before = three.shell(seq, f"cat {PKI}/* | base64")
        done = install_certificate(three, seq, signer, *trusted)
        assert done.returncode == 1
        assert "No changes were made" in done.stderr
        assert "BEGIN" not in done.stderr
        assert (
            three.shell(seq, f"cat {PKI}/* | base64; ls -d /etc/etcd/etcd/pki-* | wc -l")
            == before + "\n1"
        )
        return done.stderr

    def install_everywhere(signer: Authority, *trusted: Authority) -> None:
        done = in_parallel(
            lambda seq: install_certificate(three, seq, signer, *trusted), three.seqs
        )
        assert [run.stderr for run in done if run.returncode] == []

    def roll_out() -> None:
        for seq in three.seqs:
            three.rollout(seq)

    assert "was started without the CA that signed it" in refused(1, new, old, new)
    assert "the new bundle lacks a CA that members trust now" in refused(2, new, new)
    install_everywhere(old, old, new)
    # The new CA is in the files, but no running process has loaded it.
    assert "accepts the current certificate but not the new one" in refused(1, new, old, new)
    three.rollout(1)
    assert re.search(r"etcd-[23] at", refused(1, new, old, new))
    roll_out()
    switch_client_to(three, old, new)
    pids = three.pids()
    assert install_certificate(three, 1, new, old, new).returncode == 0
    assert re.search(r"etcd-[23] at", refused(1, new, new))
    assert "etcd-1 at" in refused(2, old, old)
    install_everywhere(new, old, new)
    assert three.pids() == pids
    assert not {three.serial(seq) for seq in three.seqs} & set(serials)

    # The certificate of a stopped member is unknown. This blocks only the removal of a CA.
    three.stop(3)
    assert "etcd-3 at" in refused(1, new, new)
    assert install_certificate(three, 1, new, old, new).returncode == 0
    three.shell(3, f"systemctl start {three.unit}")
    install_everywhere(new, new)
    roll_out()
    switch_client_to(three, new)
    assert three.is_healthy()
    assert not set(three.pids()) & set(pids)


@pytest.mark.slow
def test_ca_that_expires_between_its_renewal_and_the_rollout_blocks_no_restart(cluster):
    three = cluster(3).bootstrap(access=True)
    three.put(1, "kept", "yes")
    expired = redated(three.authority.pem, three.authority.key, days=-1)
    for seq in three.seqs:
        # What `tls` leaves: a process with the former CA, the renewal on disk, and its note.
        script = f"""
            renewal=$(cat {PKI}/ca.crt); cat >{PKI}/ca.crt
            systemctl kill -s KILL etcd; systemctl stop etcd; systemctl start --no-block etcd
            until ss -Hltn | grep -q ':2379 '; do sleep 0.1; done
            echo "$renewal" >{PKI}/ca.crt
            echo 1 | cat - /run/etcd-node/etcd.started >{PKI}/former-ca
        """
        three.shell(seq, script, stdin=expired)

    assert "waits for the restart of" in three.rollout(1).stdout
    three.rollout(2)
    assert "waits for the restart of" not in three.rollout(3).stdout

    for seq in three.seqs:
        three.shell(seq, "timeout 60 systemctl start etcd")
    assert three.is_healthy()
    assert three.get(3, "kept") == "yes"


@pytest.mark.slow
def test_certificates_can_be_installed_before_etcd(
    cluster: Cluster,
) -> None:
    single = cluster(1)
    single.send_program(1)
    single.claim(1)
    single.put_certificate(1)
    assert single.shell(1, f"ls {PKI}/").split() == [
        "ca.crt",
        "revoked.crl",
        "server.crt",
        "server.key",
    ]


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.slow
def test_only_revoked_certificates_are_refused_without_a_restart(
    cluster: Cluster, version: str, tmp_path: Path
) -> None:
    assert_refuses_only_revoked_certificates(cluster, version, tmp_path)
