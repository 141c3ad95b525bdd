"""Two clusters in one stack: each is selected by its name and updated on its own."""

from __future__ import annotations

import os
import pty
import subprocess
import sys
from pathlib import Path

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, processes
from tests.live.certificates import assert_two_clusters
from tests.live.hosts import group

pytestmark = pytest.mark.slow

UP = ("up", "--yes", "--skip-preview", "--continue-on-error")


def run_etcdctl_command(stack: Stack, *argv: str) -> subprocess.CompletedProcess[str]:
    """`etcd-cluster etcdctl`."""
    return subprocess.run(
        [sys.executable, "-m", "etcd_component", "etcdctl", *argv, stack.name],
        cwd=stack.project.program,
        env=stack.project.environment | stack.environment,
        capture_output=True,
        text=True,
        check=False,
    )


def output_on_terminal(stack: Stack, *argv: str) -> str:
    """The output of the same command on a terminal, as when somebody forgets `eval`."""
    reader, terminal = pty.openpty()
    result = subprocess.run(
        [sys.executable, "-m", "etcd_component", "etcdctl", *argv, stack.name],
        cwd=stack.project.program,
        env=stack.project.environment | stack.environment,
        stdout=terminal,
        stderr=terminal,
        check=False,
    )
    os.close(terminal)
    assert result.returncode == 0
    output = os.read(reader, 65536).decode()
    os.close(reader)
    return output


def test_each_of_two_clusters_is_selected_by_name_and_no_secret_is_printed(
    nodes: Lab, project: Project, etcdctl: Path
) -> None:
    clients = {"tool": {"kind": "generic", "prefix": "/tool/"}}
    first = group("etcd", [nodes.address(0)], etcd_clients=clients, etcd_safeguard=False)
    second = group(
        "other", [nodes.address(1), nodes.address(2)], etcd_clients=clients, etcd_safeguard=False
    )
    stack = project.stack({"inventory": {"etcd": first}})
    stack.up()
    alone = stack.output("endpoints", "etcd")
    assert stack.output("endpoints") == alone == [f"{nodes.address(0)}:2379"]

    stack.write({"inventory": {"etcd": first, "other": second}})
    stack.up()
    assert stack.output("endpoints", "etcd") == alone
    assert stack.output("endpoints", "other") == [
        f"{nodes.address(position)}:2379" for position in (1, 2)
    ]
    assert stack.up().changed == {}

    # Without a name, nothing is printed that a shell could evaluate.
    unnamed = run_etcdctl_command(stack)
    assert (unnamed.returncode, unnamed.stdout) == (1, "")
    assert "has the clusters etcd, other; choose one, such as --cluster etcd" in unnamed.stderr

    passwords = {name: stack.output("root_password", name) for name in ("etcd", "other")}
    assert len(set(passwords.values())) == 2
    members = {"etcd": ["etcd-1"], "other": ["other-1", "other-2"]}
    for name, other in (("etcd", "other"), ("other", "etcd")):
        lines = run_etcdctl_command(stack, "--cluster", name)
        assert lines.returncode == 0, lines.stderr
        assert "PRIVATE KEY" not in lines.stdout + lines.stderr
        assert passwords[other] not in lines.stdout
        client = EtcdctlClient(stack.shell_variables(lines.stdout), etcdctl)
        client.assert_one_healthy_cluster(*members[name])
        assert client.environment == stack.client_environment(name)

        output = output_on_terminal(stack, "--cluster", name)
        assert "ETCDCTL_KEY" in output
        assert not [secret for secret in ("PRIVATE KEY", *passwords.values()) if secret in output]

    assert_two_clusters(
        *(EtcdctlClient(stack.client_environment(name), etcdctl) for name in members)
    )
    outputs = stack.pulumi("stack", "output", "--json").text
    assert not [secret for secret in ("PRIVATE KEY", *passwords.values()) if secret in outputs]
    # `client` selects a cluster by name too.
    directory = project.home / "tool-of-other"
    stack.client("tool", directory, "--cluster", "other")
    tool = EtcdctlClient(stack.shell_variables(f". {directory}/etcdctl.env"), etcdctl)
    assert tool.endpoints == [f"https://{nodes.address(position)}:2379" for position in (1, 2)]

    continue_on_error(nodes, stack)
    stack.destroy()


def continue_on_error(nodes: Lab, stack: Stack) -> None:
    """With that option, a dead node does not stop the update of the other cluster."""
    before, config = processes(nodes, 2), stack.config
    for cluster in config["inventory"].values():
        cluster["vars"]["etcd_snapshot_count"] = 20000
    stack.write(config)
    nodes.kill(FIRST + 2)

    failed = stack.pulumi(*UP, check=False, seconds=240)

    assert failed.status != 0
    assert "Done in cluster etcd: etcd-1 restarted" in failed.text
    assert "Not finished in cluster other: other-1, other-2." in failed.text
    assert "Done in cluster other" not in failed.text
    assert "Not finished in cluster etcd:" not in failed.text
    assert "Traceback" not in failed.text
    # The remaining member of `other` cannot restart without a loss of quorum.
    after = processes(nodes, 2)
    assert after[0] != before[0]
    assert after[1] == before[1]

    nodes.start(FIRST + 2)
    finished = stack.up()
    assert "Done in cluster other:" in finished.text
    assert "Not finished" not in finished.text
    assert stack.up().changed == {}
