"""People with different SSH users and keys can share a stack: the login is not part of its diff."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, shell, traces
from tests.live.conftest import Connect, inventory
from tests.live.typed import with_typed_passphrase

pytestmark = pytest.mark.slow

KEYS = {
    user: f"{home}/.ssh/authorized_keys"
    for user, home in (("root", "/root"), ("admin", "/home/admin"))
}


@contextmanager
def only_key(lab: Lab, numbers: range, user: str, public: str) -> Iterator[None]:
    """Replace the authorized keys of a user by `public` in this context."""
    file = KEYS[user]
    try:
        for number in numbers:
            shell(lab, number, f"cp -p {file} {file}.kept; cat > {file}", stdin=public)
        yield
    finally:
        for number in numbers:
            shell(lab, number, f"mv {file}.kept {file}")


def log_in_as(stack: Stack, user: str, key: Path) -> None:
    """Configure another SSH user and key."""
    stack.write(stack.config | {"sshUser": user, "sshPrivateKeyFile": str(key)})


def assert_no_change_with_another_file_and_a_typed_passphrase(stack):
    """The logins in the state are secrets, and the usual file is not read."""
    text, directory = stack.file.read_text(), stack.file.parent
    (directory / "other.yaml").write_text(text)
    stack.file.write_text("config: {etcd:etcd_root_password: unused}")
    argv = ("up", "--yes", "--skip-preview", "--config-file", "other.yaml")
    outcome = with_typed_passphrase(stack, *argv, directory=directory)
    assert (outcome.status, [*outcome.counts]) == (0, ["unchanged"]), outcome.text
    assert "plain text" not in outcome.text
    (directory / "other.yaml").write_text(text.replace("etcd_seq: 2", "etcd_seq: 02"))
    refused = with_typed_passphrase(stack, *argv, directory=directory)
    assert refused.status != 0
    assert "etcd_seq" in refused.text
    stack.file.write_text(text)


def test_another_ssh_login_causes_no_diff_and_can_update_the_stack(
    nodes: Lab, project: Project, connect: Connect, tmp_path: Path
) -> None:
    key = tmp_path / "colleague"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    project.secrets.add(key.read_text())
    public = key.with_suffix(".pub").read_text()
    numbers = range(FIRST, FIRST + 2)
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 2), passphrase=True)
    stack.up()

    log_in_as(stack, "root", key)
    with only_key(nodes, numbers, "root", public), only_key(nodes, numbers, "admin", ""):
        assert not stack.preview().changed
        assert_no_change_with_another_file_and_a_typed_passphrase(stack)

        stack.edit(etcd_snapshot_count=5000)
        preview = stack.save_plan()
        assert preview.changed == {"update": 4}
        assert "connection" in preview.text
        assert stack.up().changed == {"updated": 4}
        connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2")
        assert not stack.preview().changed

        # The user whose key is revoked sees no diff either.
        log_in_as(stack, "admin", nodes.private_key)
        assert not stack.preview().changed

        # Deletions and `status` use the login in the state, which `relogin` replaces.
        log_in_as(stack, "root", key)
        stack.write(stack.config | inventory(nodes, 1, etcd_snapshot_count=5000))
        for refused in (stack.preview(check=False), stack.up(check=False)):
            assert refused.status != 0
            assert refused.text.count("run `etcd-cluster relogin`") == 1, refused.text
            assert not re.search("handshake|Traceback", refused.text), refused.text
        assert len(connect(stack).members()) == 2
        assert "updated the login of" in stack.action("relogin")
        assert stack.action("relogin").startswith("updated the login of 0 commands")
        stack.up()
        connect(stack).assert_one_healthy_cluster("etcd-1")
        assert not stack.preview().changed
        assert stack.status().status == 0

    # Now the colleague's key is revoked.
    destroy = ("destroy", "--yes", "--skip-preview")
    assert "`etcd-cluster relogin" in stack.action(*destroy, check=False)
    log_in_as(stack, "admin", nodes.private_key)
    assert "the inventory's replaces it" in stack.action(*destroy)
    assert traces(nodes, FIRST) == traces(nodes, FIRST + 1) == ["/opt/etcd"]
