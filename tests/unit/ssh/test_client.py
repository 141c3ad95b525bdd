"""Connections through a node."""

from etcd_component.ssh import Login
from etcd_component.ssh.client import open_temporary


def test_a_command_outlasts_a_stall_of_its_node(monkeypatch) -> None:
    monkeypatch.setattr("shutil.which", lambda name: name)  # `ssh` is not started
    with open_temporary(Login("node", 22, "root")) as client:
        lines = (client.directory / "config").read_text().splitlines()
    options = dict(line.split(maxsplit=1) for line in lines)
    assert int(options["ServerAliveInterval"]) * int(options["ServerAliveCountMax"]) >= 60
