"""No secret appears in command output, the state, processes or journals.

These tests run after all that share a cluster, and search what those left behind. The fixture
`project` repeats the search at the end, for the later tests.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
import time
from pathlib import Path

import pytest

from dev.lab import Lab
from tests.live.conftest import inventory
from tests.live.nodes import FIRST, shell
from tests.live.secrets import Sampler, files_with, find_on_node, secret_patterns
from tests.live.stack import Project, Stack

pytestmark = pytest.mark.feature("secrets")

PASSWORD = "an0ther$ecret pássword"
PLANTED = "planted-4711-secret-that-is-found"


def test_secret_outputs_are_masked_and_encrypted(three: Stack) -> None:
    printed = three.pulumi("stack", "output").text
    names = ("root_password", "client_key", "clients", "user_passwords", "monitoring")
    for name in names:
        assert re.search(rf'{name}\s+{{"etcd":"\[secret\]"}}', printed), printed
    exported = json.loads(three.pulumi("stack", "export").text)
    resources = exported["deployment"]["resources"]
    (outputs,) = (each["outputs"] for each in resources if each["type"] == "pulumi:pulumi:Stack")
    assert all("ciphertext" in outputs[name]["etcd"] for name in names)


@pytest.mark.core
def test_no_process_argument_or_environment_contains_a_secret(nodes: Lab, project: Project) -> None:
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 2))
    stack.set_secret("etcd_root_password", PASSWORD)
    stack.set_secret("sshPrivateKey", nodes.private_key.read_text())
    # The first run creates the keys, so that the sampler knows them during the second.
    stack.up()
    stack.edit(etcd_heartbeat_interval=110)
    with Sampler(secret_patterns(project.secrets)) as sampler:
        stack.up()
        stack.preview()
        assert stack.status().status == 0
        stack.destroy()
        stack.pulumi("up", "--yes", "--skip-preview")
    assert sampler.rounds > 20
    assert sampler.matches == set()
    stack.collect_secrets()


def test_secret_search_covers_all_kinds_of_secrets(project: Project) -> None:
    known = "\n".join(project.secrets)
    assert "OPENSSH PRIVATE KEY" in known
    assert "EC PRIVATE KEY" in known
    assert PASSWORD in known
    assert len(secret_patterns(project.secrets)) > 20


def test_no_command_output_contains_a_secret(project: Project) -> None:
    assert len(list(project.output_directory.iterdir())) > 5
    assert files_with(secret_patterns(project.secrets), [project.output_directory]) == []


def test_state_and_stack_files_contain_no_secret_in_plain_text(project: Project) -> None:
    directories = [project.home / "state", project.program / "stacks"]
    assert any(directory.rglob("*.json") for directory in directories)
    assert files_with(secret_patterns(project.secrets), directories) == []


def test_no_journal_or_world_readable_file_contains_a_secret(lab: Lab, project: Project) -> None:
    # The cluster that was changed while the sampler ran still exists.
    assert shell(lab, FIRST, "systemctl is-active etcd") == "active"
    for node in lab.nodes():
        assert find_on_node(secret_patterns(project.secrets), lab, node.number) == []


def test_secret_search_finds_planted_secrets(lab: Lab, tmp_path: Path) -> None:
    patterns = secret_patterns([PLANTED])
    (tmp_path / "printed").write_text(f"error: {PLANTED}!\n")
    assert files_with(patterns, [tmp_path]) == [str(tmp_path / "printed")]

    assert find_on_node(patterns, lab, FIRST) == []
    shell(lab, FIRST, f"logger 'log in with {PLANTED}' && echo {PLANTED} >/var/tmp/planted")
    time.sleep(0.5)
    shell(lab, FIRST, "chmod 600 /var/tmp/planted")
    assert find_on_node(patterns, lab, FIRST) == [f"journal: log in with {PLANTED}"]
    shell(lab, FIRST, "chmod 644 /var/tmp/planted")
    assert "/var/tmp/planted" in find_on_node(patterns, lab, FIRST)
    shell(lab, FIRST, "rm /var/tmp/planted")

    for argv, environment in (([PLANTED], {}), ([], {"PASSWORD": PLANTED})):
        with Sampler(patterns) as sampler:
            sleep = [sys.executable, "-c", "import time; time.sleep(0.5)"]
            subprocess.run([*sleep, *argv], env=environment, check=True)
        assert len(sampler.matches) == 1
