"""No secret appears in command output, the state, processes or journals.

The fixture `project` repeats the search at the end, for what all other tests have left.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path

from dev.driver.secrets import Sampler, exposed_secrets, files_with, find_on_node, secret_patterns
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, shell
from dev.waiting import eventually
from tests.live.conftest import inventory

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


def test_no_process_output_state_or_journal_contains_a_secret(nodes: Lab, project: Project) -> None:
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

    known = "\n".join(stack.state().secrets())
    for kind in ("OPENSSH PRIVATE KEY", "EC PRIVATE KEY", PASSWORD):
        assert kind in known
    assert any(project.output_directory.iterdir())
    assert shell(nodes, FIRST, "systemctl is-active etcd") == "active"
    assert exposed_secrets(project) == []


def test_secret_search_finds_planted_secrets(nodes: Lab, tmp_path: Path) -> None:
    patterns = secret_patterns([PLANTED])
    (tmp_path / "printed").write_text(f"error: {PLANTED}!\n")
    assert files_with(patterns, [tmp_path]) == [str(tmp_path / "printed")]

    assert find_on_node(patterns, nodes, FIRST) == []
    shell(nodes, FIRST, f"logger 'log in with {PLANTED}' && echo {PLANTED} >/var/tmp/planted")
    shell(nodes, FIRST, "journalctl --sync; chmod 600 /var/tmp/planted")
    assert find_on_node(patterns, nodes, FIRST) == [f"journal: log in with {PLANTED}"]
    shell(nodes, FIRST, "chmod 644 /var/tmp/planted")
    assert "/var/tmp/planted" in find_on_node(patterns, nodes, FIRST)

    for argv, environment in (([PLANTED], {}), ([], {"PASSWORD": PLANTED})):
        # The process runs until the end of its context closes its standard input.
        command = [sys.executable, "-c", "import sys; sys.stdin.read()", *argv]
        with (
            subprocess.Popen(command, env=environment, stdin=subprocess.PIPE),
            Sampler(patterns) as sampler,
        ):
            eventually("the sampler finds the secret", sampler.matches.copy)
        assert len(sampler.matches) == 1
