"""`relogin --host-key` trusts only the key with that fingerprint, also without an inventory."""

import json
import re
from dataclasses import replace

import pytest

from etcd_component.cli.commands import relogin
from etcd_component.cli.stack import Stack
from etcd_component.model.errors import ReportedError
from etcd_component.observe.connections import logins
from etcd_component.ssh import Login, LoginError
from etcd_component.ssh.trust import host_keys
from etcd_component.state import backend
from etcd_component.state.decoding.stack import from_export
from tests.support.servers.ssh_server import Server
from tests.unit.cli.stacks import state_of
from tests.unit.helpers.program.recording import cluster, recorded


def public(key):
    return " ".join(key.with_suffix(".pub").read_text().split()[:2])


@pytest.mark.usefixtures("patient_logins")
def test_the_advice_replaces_the_keys_of_bastion_and_machine(
    tmp_path, make_key, monkeypatch, request
):
    key, login = make_key("user"), None
    for kind in "ed25519", "ecdsa":
        server = Server(tmp_path / "authorized", make_key(kind, kind))
        request.addfinalizer(server.close)
        server.accept(key)
        login = Login(
            "127.0.0.1",
            server.port,
            "root",
            False,
            key.read_text(),
            host_key=public(key),
            bastion=login,
        )
    (instance,) = cluster(1).instances
    instance = replace(instance, node=replace(instance.node, login=login))
    states = [json.dumps(state_of(recorded(replace(cluster(1), instances=(instance,)))))]
    monkeypatch.setattr(relogin, "recover", lambda _: None)
    monkeypatch.setattr(Stack, "configuration", lambda _: None)
    monkeypatch.setattr(backend, "export_state", lambda _: json.loads(states[-1]))
    monkeypatch.setattr(backend, "import_state", lambda _, state: states.append(json.dumps(state)))

    def problem():
        (pinned,) = from_export(json.loads(states[-1])).logins
        return logins.problem(pinned)

    with pytest.raises(ReportedError, match="no changes were made"):
        relogin.run("prod", ["SHA256:another"])
    assert len(states) == 1
    for at_bastion in True, False:
        failed = problem()
        assert failed.at_bastion is at_bastion
        relogin.run("prod", re.findall(r"--host-key (\S+)`", failed))
    assert problem() == ""
    assert public(key) not in states[-1]


def test_known_hosts_keeps_other_hosts_and_revocations(tmp_path, make_key):
    old, new, revoked = (public(make_key(name)) for name in "abc")
    file, kept = tmp_path / "known_hosts", f"@revoked node {revoked}\nother {old}"
    file.write_text(f"node {old}\n{kept}")
    host_keys.replace_keys("node", file, new)
    with pytest.raises(LoginError, match="revoked"):
        host_keys.replace_keys("node", file, revoked)
    assert file.read_text() == f"{kept}\nnode {new}\n"
