"""SSH logins with a shell other than sh, and SSH keys with a forced command."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from dev.driver.stack import Project
from dev.lab import Lab
from dev.nodes.inspection import FIRST, shell, traces
from tests.live.conftest import Connect, inventory
from tests.support.packages import apt

pytestmark = pytest.mark.slow

SHELLS = ("fish", "tcsh")
KEYS = "~admin/.ssh/authorized_keys"


@contextmanager
def forced_command(lab: Lab, number: int, command: str) -> Iterator[None]:
    """Give the key of the stack's SSH user a forced command in this context."""
    shell(lab, number, f"cp -p {KEYS} {KEYS}.kept; sed -i 's|^|command=\"{command}\" |' {KEYS}")
    try:
        yield
    finally:
        shell(lab, number, f"mv {KEYS}.kept {KEYS}")


@pytest.mark.parametrize("name", SHELLS)
def test_cluster_can_be_managed_through_a_fish_or_tcsh_login(
    nodes: Lab, project: Project, connect: Connect, name: str
) -> None:
    shell(nodes, FIRST, f"{apt.install(name)} && usermod -s $(command -v {name}) admin")
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 1))
    stack.edit(etcd_roles={"odd": [{"prefix": "it's {a,b} \\ !! $HOME", "permission": "read"}]})
    stack.up()
    connect(stack).assert_one_healthy_cluster("etcd-1")
    assert not stack.preview().changed
    stack.destroy()
    # The programs remain, because etcd_rm_pkg is not set.
    assert traces(nodes, FIRST) == ["/opt/etcd"]


def test_ssh_key_with_a_forced_command_fails_the_login_check(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 2))
    # Each repetition fails too.
    for command in ("/bin/true", "/bin/true", "/bin/cat"):
        with forced_command(nodes, FIRST, command):
            refused = stack.up(check=False)
        assert refused.status != 0
        assert f"etcd-1-login: admin@{nodes.address(0)} reports success, but the agent did" in (
            refused.text
        )
        assert "forced command" in refused.text
        assert "Traceback" not in refused.text
        state = stack.state_file.read_text()
        for later in ("agent", "node", "binary", "tls", "config", "member"):
            assert f"::etcd-1-{later}" not in state
        assert traces(nodes, FIRST) == []
    stack.up()
    connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2")
    assert not stack.preview().changed
    assert not stack.up().changed
