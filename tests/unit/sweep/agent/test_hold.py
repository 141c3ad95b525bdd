"""A hold is placed and released."""

import base64
import json

import pytest

from dev.authority import Authority
from etcd_component.agent.pki import tls
from tests.unit.agent.installed import as_input

HOLD, RELEASE = (f"{word} --owner ours --name etcd-1" for word in ("hold", "release"))


def held(*serials):
    return json.dumps({"users": ["pg"], "roles": [], "serials": serials})


def key(node, path):
    return str(path.resolve().relative_to(node.root))


@pytest.mark.sweeps("etcd-node hold")
def test_a_hold_is_placed(node, sweep):
    assert key(node, node.paths.hold) in sweep(node, node.command(HOLD, held("a")))


@pytest.mark.sweeps("etcd-node release")
@pytest.mark.parametrize("serials", ["ab", pytest.param("a", marks=pytest.mark.slow)])
def test_released_certificates_are_revoked(node, sweep, monkeypatch, serials):
    monkeypatch.setattr(tls, "_try_out", lambda *_: False)
    authority = Authority()
    (certificate, private), crl = authority.issue_client(), authority.crl(10, 11, 12)
    parts = {"ca_crt": authority.bundle, "server_crt": certificate, "server_key": private}
    node.run(HOLD, held("a", "b"))
    node.run("tls", as_input({**parts, "revoked_crl": f"{base64.b64encode(crl).decode()}\n"}))
    end = sweep(node, node.command(RELEASE, held(*serials)))
    is_whole = end[key(node, node.paths.pki / "revoked.crl")].content == crl
    assert is_whole == (key(node, node.paths.hold) not in end) == (serials == "ab")
