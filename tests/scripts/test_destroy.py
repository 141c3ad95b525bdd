"""`etcd-cluster destroy` with nodes that are off, hang or refuse the login."""

from __future__ import annotations

import json
import socket
import threading
from collections.abc import Iterator
from typing import Any

import pytest

from etcd_component.cli.commands import destroy
from etcd_component.observe.connections import logins
from etcd_component.state import editing
from etcd_component.state.steps import REMOTE_COMMAND
from tests.scripts.conftest import Project

SCRIPT = (
    "sudo -n sh -s -- uninstall \\\n"
    "  .etcd-node/etcd-node-etcd-2-root-10.9.9.9 /etc/etcd/etcd/claim \\\n"
    "  --cluster etcd \\\n  --rejoin 2 \\\n"
    "  --owner 0123456789abcdef \\\n  --remove-data"
)
TYPES = "etcd-component:index:Cluster$etcd-component:index:Instance$command:remote:Command"
URN = f"urn:pulumi:three::etcd::{TYPES}::"


def uninstalls(resources):
    return editing.list_uninstalls({"resources": resources})


def command(name: str, host: str = "10.9.9.9", port: int = 22, **more: Any) -> dict[str, Any]:
    """A Command resource in the state."""
    inputs = {
        "connection": {"host": host, "port": port, "user": "root", "privateKey": "no key"},
        "create": "sudo -n sh -s preflight --data /data/etcd",
        "delete": SCRIPT,
    }
    return {
        "urn": URN + name,
        "custom": True,
        "id": name,
        "type": REMOTE_COMMAND,
        "inputs": inputs,
        "outputs": dict(inputs),
        **more,
    }


@pytest.fixture
def listener() -> Iterator[socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server


def serve(listener: socket.socket, banner: bytes) -> int:
    def answer() -> None:
        connection, _ = listener.accept()
        with connection:
            connection.sendall(banner)

    threading.Thread(target=answer, daemon=True).start()
    return int(listener.getsockname()[1])


@pytest.mark.parametrize("banner", [None, b"HTTP/1.1 400\r\n", b"SSH-2.0-x\r\n"])
def test_a_node_without_a_working_login_is_unreachable(monkeypatch, listener, banner):
    monkeypatch.setattr(logins, "SECONDS", 1)
    port = serve(listener, banner) if banner else listener.getsockname()[1]
    assert destroy.find_unreachable(
        uninstalls([command("etcd-2-node", "127.0.0.1", port)])
    ).keys() == {"etcd-2"}


@pytest.mark.parametrize("has_ssh", [True, False])
def test_a_closed_port_is_unreachable(monkeypatch, listener, tmp_path, has_ssh):
    port = listener.getsockname()[1]
    listener.close()
    if not has_ssh:
        monkeypatch.setenv("PATH", str(tmp_path))
    assert destroy.find_unreachable(uninstalls([command("etcd-2-node", "127.0.0.1", port)]))


def test_nodes_behind_one_address_are_distinguished_by_port(monkeypatch):
    reasons = {2201: "no answer", 2202: ""}
    monkeypatch.setattr(logins, "problem", lambda login: reasons.pop(login.port))
    commands = [
        command(f"etcd-{port - 2200}-{step}", port=port)
        for port in reasons
        for step in ("node", "guard")
    ]
    assert destroy.find_unreachable(uninstalls(commands)) == {"etcd-1": ("10.9.9.9", "no answer")}


def test_only_deletions_that_run_on_a_machine_count():
    without = command("etcd-2-config")
    del without["inputs"]["delete"]
    idle = [command("a", deletedWith="bootstrap"), command("b", retainOnDelete=True), without]
    assert not uninstalls(idle)
    assert uninstalls([command("etcd-2-node")])


def add_commands(project: Project, *commands: dict[str, Any]) -> None:
    state = project.state()
    own = list(state["deployment"].get("resources") or [])
    state["deployment"]["resources"] = [*own, *commands]
    project.pulumi("stack", "import", "--stack", "three", stdin=json.dumps(state))


def has_delete_command(project: Project) -> dict[str, bool]:
    """By ID of a Command, whether its outputs have a command for its deletion."""
    resources = project.state()["deployment"].get("resources") or []
    return {
        resource["id"]: "delete" in resource["outputs"]
        for resource in resources
        if resource["type"] == REMOTE_COMMAND
    }


def test_uninstalls_are_skipped_in_the_state_and_restored_later(
    project: Project, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in project.backend.environment.items():
        monkeypatch.setenv(name, value)
    monkeypatch.chdir(project.directory)
    add_commands(project, command("etcd-1-node"), command("etcd-2-node"))
    editing.skip_uninstalls("three", {URN + "etcd-2-node"})
    assert has_delete_command(project) == {"etcd-1-node": True, "etcd-2-node": False}
    # The next run corrects the state that a killed run has left.
    editing.skip_uninstalls("three", {URN + "etcd-1-node"})
    assert has_delete_command(project) == {"etcd-1-node": False, "etcd-2-node": True}
    editing.skip_uninstalls("three", set())
    assert has_delete_command(project) == {"etcd-1-node": True, "etcd-2-node": True}
