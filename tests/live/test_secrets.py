"""No secret appears in command output, the state, processes or journals.

The fixture `project` repeats the search at the end, for what all other tests have left.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path

from dev.driver.secrets import Sampler, files_with, find_on_node, secret_patterns
from dev.driver.stack import Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, shell
from dev.waiting import eventually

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
