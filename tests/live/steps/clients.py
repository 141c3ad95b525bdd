"""The examples of the manual for clients other than Patroni run unchanged."""

from __future__ import annotations

import os
import subprocess
import sys

from dev.clients.etcdctl import EtcdctlClient
from dev.driver.stack import CHECKOUT
from dev.nodes.inspection import FIRST, process


def run_example(client: EtcdctlClient, *program: str, file: str) -> str:
    """The output of a file of examples/clients, run with the client's variables."""
    result = subprocess.run(
        [*program, CHECKOUT / "examples/clients" / file],
        env={"PATH": os.environ["PATH"], **client.environment},
        capture_output=True,
        text=True,
        check=False,
        timeout=30,
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return str(result.stdout)


def documented_client_examples_work(stack, nodes, etcdctl, tmp_path):
    """The only member has the client `tool` of the manual, and ends with JWT tokens."""
    stack.client("tool", tmp_path / "tool")
    client = EtcdctlClient(stack.shell_variables(f". {tmp_path}/tool/etcdctl.env"), etcdctl)
    assert client.environment["ETCDCTL_USER"] == "tool"

    def assert_all_examples_work() -> None:
        assert run_example(client, sys.executable, file="client.py") == "[b'hello']\n"
        client("put", "/tool/greeting", "by Go")
        assert '"kvs":[{' in run_example(client, "sh", "-eu", file="curl.sh")
        assert client("get", "--print-value-only", "/tool/greeting") == "hello"

    assert_all_examples_work()
    assert "permission denied" in client.run("put", "/other", "by Go").stderr

    # Clients work the same with JWT tokens, and after their signing key was replaced.
    stack.edit(etcd_auth_token="jwt")
    assert "+ auth-token: jwt,pub-key=/etc/etcd/etcd/pki/token.pub" in stack.preview().text
    assert "etcd-1: restarted" in stack.up().text
    assert_all_examples_work()
    before = process(nodes, FIRST)
    assert stack.up().changed == {}
    assert process(nodes, FIRST) == before
    stack.edit(etcd_auth_token_generation=2)
    assert "etcd-1: restarted" in stack.up().text
    assert_all_examples_work()
