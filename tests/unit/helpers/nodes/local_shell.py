"""A local shell that takes the place of a node's SSH session."""

import subprocess
from pathlib import Path

from etcd_component.ssh import Login
from etcd_component.ssh.client import SshClient

NODE = SshClient(Path("/nowhere"), Login("node", 22, "root"))


def with_start_file(monkeypatch, text):
    """Run commands in a local shell that runs `text` first. Returns the list of its processes."""
    started = []

    def start(_, line, *_options, before="", seconds=0, **streams):
        argv = ["sh", "-c", f"{text}\n{before}{line}"]
        started.append(subprocess.Popen(argv, start_new_session=True, **streams))
        return started[-1]

    monkeypatch.setattr(SshClient, "start", start)
    return started
