"""Ways to log in to the nodes, and the checks before the first change."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from dev.driver.run import Outcome
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, logins, traces
from tests.live.conftest import Connect, inventory
from tests.live.runs import words
from tests.live.ssh_agent import agent_with
from tests.live.status import assert_status_is_healthy


@pytest.fixture
def keyless(lab: Lab, tmp_path: Path) -> Path:
    """A site file without the private key."""
    site = yaml.safe_load(lab.site_file.read_text())
    del site["sshPrivateKeyFile"]
    file = tmp_path / "site.yaml"
    file.write_text(yaml.safe_dump(site))
    return file


@pytest.fixture
def unauthorized_agent(tmp_path: Path) -> Iterator[str]:
    """An ssh agent that holds a key that no node accepts."""
    key = tmp_path / "strange"
    make = ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(key)]
    subprocess.run(make, check=True)
    with agent_with(key) as socket:
        yield socket


def key_body(lab: Lab) -> str:
    """A line of the private key that identifies it."""
    return lab.private_key.read_text().splitlines()[3]


def logins_from(lab: Lab, number: int) -> set[str]:
    """Source addresses of the SSH logins on a node since it was cleaned."""
    return {source for _, source in logins(lab, number)}


@pytest.mark.slow
def test_ssh_key_can_be_a_secret_of_the_stack_and_known_hosts_can_be_hashed(
    nodes: Lab, project: Project, connect: Connect, keyless: Path, tmp_path: Path
) -> None:
    known = tmp_path / "known_hosts"
    shutil.copy(nodes.known_hosts, known)
    subprocess.run(["ssh-keygen", "-H", "-f", known], capture_output=True, check=True)
    assert nodes.address(0) not in known.read_text()
    stack = project.stack({"sshKnownHostsFile": str(known)} | inventory(nodes, 1))
    stack.environment["ETCD_SITE"] = str(keyless)
    stack.set_secret("sshPrivateKey", nodes.private_key.read_text())
    stack.up()
    connect(stack).assert_one_healthy_cluster("etcd-1")
    assert key_body(nodes) not in stack.state_file.read_text()


@pytest.mark.slow
def test_nodes_are_reached_through_a_bastion(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    bastion = nodes.address(4)
    stack = project.stack(
        {"sshBastion": f"admin@{bastion}", "sshUser": "admin"} | inventory(nodes, 2)
    )
    stack.up()
    connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2")
    for number in (FIRST, FIRST + 1):
        assert logins_from(nodes, number) == {bastion}


def test_ssh_config_provides_host_name_user_and_bastion(
    nodes: Lab, project: Project, connect: Connect, tmp_path: Path, unauthorized_agent: str
) -> None:
    node, bastion = nodes.address(0), nodes.address(4)
    folder = tmp_path / ".ssh"
    folder.mkdir(mode=0o700)
    known = nodes.known_hosts.read_text()
    # known_hosts also has an outdated key of the bastion, and keys of three types for the node.
    stale = next(
        line for line in known.splitlines() if line.startswith(f"{nodes.address(1)} ssh-ed25519")
    )
    (folder / "known").write_text(f"{bastion} {stale.partition(' ')[2]}\n{known}")
    (folder / "config").write_text(
        f"""
        Host n1
            HostName {node}
            ProxyJump gate
        Host gate
            HostName {bastion}
        Host *
            User admin
            UserKnownHostsFile {folder}/known
        """
    )
    # The node and the bastion reject the agent's key.
    shutil.copy(nodes.private_key, folder / "id_ed25519")
    site = yaml.safe_load(nodes.site_file.read_text())
    own = {name: value for name, value in site.items() if not name.startswith("ssh")}
    (tmp_path / "site.yaml").write_text(yaml.safe_dump(own))
    hosts = {node: {"etcd_seq": 1, "ansible_host": "n1"}}
    stack = project.stack({"inventory": {"etcd": {"hosts": hosts, "vars": {"etcd_rm_pkg": True}}}})
    stack.environment |= {
        "HOME": str(tmp_path),
        "ETCD_SITE": str(tmp_path / "site.yaml"),
        "SSH_AUTH_SOCK": unauthorized_agent,
    }

    # The preflight stores nothing, so it may use the key file.
    preflight = stack.preflight()
    assert preflight.status == 0, preflight.text
    refused = stack.preview(check=False)
    assert refused.status != 0
    assert nothing_was_created(refused)
    (add,) = re.findall(r"`(ssh-add [^`]+)`", words(refused))
    environment = os.environ | {"SSH_AUTH_SOCK": unauthorized_agent}
    subprocess.run(shlex.split(add), env=environment, capture_output=True, check=True)

    stack.up()

    connect(stack).assert_one_healthy_cluster("etcd-1")
    assert logins_from(nodes, FIRST) == {bastion}
    assert_status_is_healthy(stack)
    state = stack.pulumi("stack", "export", "--show-secrets", keep=False).text
    assert "EC PRIVATE KEY" in state  # so secrets are shown
    assert key_body(nodes) not in state

    usual = (folder / "config").read_text()
    (folder / "config").write_text(f"Host n1\n  ProxyJump gate,{bastion}\n")
    refused = stack.preview(check=False)
    assert refused.status != 0
    assert f"n1 is behind several bastions (gate and {bastion})" in refused.text

    (folder / "config").write_text(usual)
    with agent_with(nodes.private_key) as another:
        stack.environment["SSH_AUTH_SOCK"] = another
        stack.destroy()
    assert traces(nodes, FIRST) == []


def test_unknown_host_key_fails_the_preview_with_the_ssh_keyscan_to_run(
    nodes: Lab, project: Project, tmp_path: Path
) -> None:
    known = tmp_path / "known_hosts"
    lines = nodes.known_hosts.read_text().splitlines()
    known.write_text("".join(f"{line}\n" for line in lines if nodes.address(1) not in line))
    stack = project.stack({"sshKnownHostsFile": str(known)} | inventory(nodes, 2))

    refused = stack.preview(check=False)

    assert refused.status != 0
    assert f"the host key of {nodes.address(1)} port 22 is not in {known}" in refused.text
    (scan,) = re.findall(r"run `(ssh-keyscan [^`]+ >> \S+)`", refused.text)
    assert nothing_was_created(refused)
    # After the suggested command, the preview succeeds.
    subprocess.run(["sh", "-c", scan], capture_output=True, check=True)
    assert stack.preview().changed


def test_up_is_rejected_when_a_host_key_differs_from_known_hosts(
    nodes: Lab, project: Project, tmp_path: Path
) -> None:
    known = tmp_path / "known_hosts"
    text = nodes.known_hosts.read_text()
    first, second = (
        next(line for line in text.splitlines() if f"{nodes.address(position)} " in line)
        for position in (0, 1)
    )
    known.write_text(f"{nodes.address(0)} {' '.join(second.split()[1:])}\n")
    assert first not in known.read_text()
    stack = project.stack({"sshKnownHostsFile": str(known)} | inventory(nodes, 1))
    refused = stack.up(check=False, seconds=120)
    assert refused.status != 0
    assert traces(nodes, FIRST) == []


@pytest.mark.slow
def test_disabled_host_key_checking_causes_a_warning(nodes: Lab, project: Project) -> None:
    stack = project.stack({"sshHostKeyChecking": "false"} | inventory(nodes, 1))
    assert "sshHostKeyChecking is false: a machine that takes over" in stack.preview().text


@pytest.mark.slow
def test_all_inventory_errors_are_reported_together_and_nothing_is_created(
    nodes: Lab, project: Project
) -> None:
    address = nodes.address(0)
    hosts = {
        address: {"etcd_seq": 1},
        nodes.address(1): {"etcd_seq": 1},
        nodes.address(2): {"etcd_seq": "three"},
    }
    variables = {"etcd_hartbeat_interval": 100, "etcd_version": "3.4.1", "etcd_cluster": "Etcd_"}
    stack = project.stack({"inventory": {"etcd": {"hosts": hosts, "vars": variables}}})

    for refused in (stack.preview(check=False), stack.up(check=False)):
        assert refused.status != 0
        assert "did you mean etcd_heartbeat_interval?" in refused.text
        assert "etcd 3.4.1 is not supported" in refused.text
        assert "three" in refused.text
        assert "Etcd_" in refused.text
        assert "Traceback" not in refused.text
        assert nothing_was_created(refused)
    assert resources(stack) <= {"pulumi:pulumi:Stack", "pulumi:providers:pulumi"}


def nothing_was_created(outcome: Outcome) -> bool:
    """Whether nothing but the stack itself was or would be created."""
    return not re.search(r"(tls|command|etcd-component):\w+:\w+", outcome.text)


def resources(stack: Stack) -> set[str]:
    """Types of all resources in the state."""
    exported = stack.pulumi("stack", "export", keep=False).text
    return set(re.findall(r'"type": "([\w-]+:[^"]+)"', exported))
