"""The reader of rejected clients understands the lines that etcd 3.5, 3.6 and 3.7 log."""

import json
import time
from dataclasses import asdict

import pytest

from etcd_component.agent.probes import rejections
from etcd_component.agent.system import systemd
from etcd_component.agent.system.process import Done
from etcd_component.model.decoding import from_json
from etcd_component.shared.diagnosis.rejections import HANDSHAKE, LOGIN, PERMISSION, Rejection


def handshake(error, address="10.0.0.7:53438", port=" on client endpoint"):
    return json.dumps({"msg": f"rejected connection{port}", "remote-addr": address, "error": error})


def login(user):
    return json.dumps({"msg": "invalid authentication was requested", "user": user})


def read(*lines):
    return rejections.read((float(age), line) for age, line in enumerate(lines))


@pytest.mark.parametrize(
    ("error", "words"),
    [
        ("local error: tls: bad record MAC", "not accept the member's"),
        ("remote error: tls: unknown certificate authority", "not accept the member's"),
        ("tls: failed to verify certificate: x509: certificate signed by unknown authority", "CA"),
        ("tls: client didn't provide a certificate", "no certificate"),
        ("transport: certificate serial 1f revoked", "revoked"),
        ("tls: client offered only unsupported versions: [303]", "TLS version"),
        ("tls: no cipher suite supported by both client and server", "cipher suite"),
    ],
)
@pytest.mark.parametrize("port", ["", " on client endpoint"])
def test_a_failed_handshake_has_an_address_and_a_reason(error, words, port):
    (found,) = read(handshake(error, "[fd00::7]:1", port))
    assert (found.kind, found.client) == (HANDSHAKE, "fd00::7")
    assert words in found.detail


def test_scanners_peers_and_other_lines_are_no_rejections():
    assert not read(
        handshake("EOF"),
        handshake("read tcp 10.0.0.1:2379->10.0.0.7:1: read: connection reset by peer"),
        handshake("tls: first record does not look like a TLS handshake"),
        handshake("remote error: tls: bad certificate", port=" on peer endpoint"),
        json.dumps({"msg": "failed to apply request", "error": "lease not found"}),
        json.dumps({"msg": "request stats", "request content": login("u")}),
        login("u")[:-3],
        "rejected connection",
    )


@pytest.mark.parametrize("tab", ["\t", " " * 8])
def test_a_denied_write_names_user_and_key_in_the_console_format_too(tab):
    request = 'header:<ID:7 username:"u" auth_revision:4> put:<key:"/a/b/leader" value_size:17 >'
    fields = json.dumps({"request": request, "error": "auth: permission denied"})
    line = tab.join(["16:39:23Z", "warn", "txn/util.go:46", "failed to apply request", fields])
    assert read(line) == (Rejection(PERMISSION, "u", "/a/b/leader"),)


def test_repetitions_are_counted_and_reach_the_status():
    found = read(login("a"), login("b"), login("b"))
    assert found == (Rejection(LOGIN, "a"), Rejection(LOGIN, "b", count=2, age=1))
    assert from_json(Rejection, asdict(found[1])) == found[1]


def test_a_flood_of_one_kind_is_cut_and_hides_no_other():
    found = read(*(login(f"{n} " * 300) for n in range(400)), handshake("bad record MAC"))
    assert (len(found), len(found[0].client), found[-1].kind) == (301, 200, HANDSHAKE)


def test_old_lines_and_those_from_before_the_clock_was_set_back_do_not_count(monkeypatch):
    lines = [
        f"{time.time() + ahead:.6f} node etcd[7]: {login(ahead)}" for ahead in (3600, -5, -300)
    ]
    monkeypatch.setattr(systemd, "run", lambda *_, **__: Done(0, "\n".join(lines), ""))
    found = rejections.read_recent(rejections.read_log("etcd.service", 600))
    assert [each.client for each in found] == ["-5"]
