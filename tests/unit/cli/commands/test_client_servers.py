"""What `preflight` and `relogin` do with the servers of clients."""

from dataclasses import replace
from unittest import mock

from etcd_component.advice.terms import Terms
from etcd_component.cli.commands import preflight, relogin
from etcd_component.model import Delivery, Login, Node, resource_types, stored_servers
from etcd_component.ssh import client
from etcd_component.state.records.stack import StackRecord
from etcd_component.state.values import as_secret, reveal

A, B = (
    Node(name, Login(name, 22, "root", host_key="pinned")) for name in ("a.invalid", "b.invalid")
)
UNKNOWN = B.with_obstacle("its host key is unknown", "add it")


def test_preflight_names_a_server_that_is_not_ready_and_passes(monkeypatch, capsys):
    previous = mock.Mock(servers=(A, UNKNOWN), monitor=StackRecord().monitor)
    stack = mock.Mock(previous=previous, terms=Terms.ARGUMENTS, login=lambda each: each)
    stack.configuration.return_value, stack.recorded_clusters.return_value = None, ()
    monkeypatch.setattr(preflight, "Stack", lambda _: stack)
    monkeypatch.setattr(preflight, "plan_stack", lambda *_: mock.Mock(clusters=()))
    monkeypatch.setattr("shutil.which", lambda name: name)  # `ssh` is not started
    down = client.UNREACHABLE, "", "ssh: connect to host a.invalid port 22: No route to host"
    monkeypatch.setattr(client, "run_command", mock.Mock(side_effect=[down]))
    assert preflight.run("prod") == 0
    first, second = capsys.readouterr().out.splitlines()
    assert first.startswith("server a.invalid: warning")
    assert "No route to host" in first
    assert second.endswith("its host key is unknown; add it")


def test_relogin_records_only_logins_that_can_be_used(monkeypatch):
    outputs = {"deliveries": as_secret(stored_servers.encode({"pg": Delivery((A, B))}))}
    record = {"type": resource_types.SERVERS, "urn": "::etcd-servers", "outputs": outputs}
    stack = mock.Mock(exported={"deployment": {"resources": [record]}}, previous=StackRecord())
    changed = replace(A, login=replace(A.login, user="dba", sudo=True))
    stack.configuration.return_value = mock.Mock(nodes={}, clusters=(), servers=[changed, UNKNOWN])
    monkeypatch.setattr(relogin, "Stack", lambda _: stack)
    monkeypatch.setattr(relogin, "recover", lambda _: None)
    monkeypatch.setattr(relogin.backend, "import_state", imported := mock.Mock())
    relogin.run("prod")
    imported.assert_called_once()
    assert stored_servers.decode(reveal(outputs["deliveries"]))["pg"].servers == (changed, B)
