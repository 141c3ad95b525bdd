"""Rotation of the root password while the cluster runs."""

from __future__ import annotations

from typing import Any

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import processes
from tests.live.conftest import Connect, inventory
from tests.live.hosts import names, write_hosts

pytestmark = pytest.mark.slow

EXTERNAL = 'gïven "once" it\'s \\ there'
DECLARED: dict[str, Any] = {
    "etcd_roles": {"app": [{"permission": "read", "prefix": "/app/"}]},
    "etcd_users": {"app": {"roles": ["app"]}},
}


def assert_root_password(stack: Stack, client: EtcdctlClient, rejected: str) -> None:
    """Root can log in with the stack's password, but not with the rejected one."""
    assert client.environment["ETCDCTL_PASSWORD"] == stack.output("root_password") != rejected
    client("user", "get", "root")
    for endpoint in client.endpoints:
        attempt = client.run("get", "x", ETCDCTL_ENDPOINTS=endpoint, ETCDCTL_PASSWORD=rejected)
        assert "invalid user ID or password" in attempt.stderr


def test_root_password_rotates_by_generation_and_resumes_after_a_kill(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 3))
    stack.edit(**DECLARED)
    stack.up()
    first, before = stack.output("root_password"), processes(nodes, 3)

    # No generation can be skipped: only the second password allows setting the third.
    stack.edit(etcd_root_password_generation=3)
    outcome = stack.preview(check=False)
    assert outcome.status != 0
    assert "run `pulumi up`, and raise it by one" in " ".join(outcome.text.split())

    stack.edit(etcd_root_password_generation=2)
    preview = stack.preview()
    assert "etcd-root-password-2" in preview.text
    assert first not in preview.text
    stack.kill_up_when("etcd-2-rollout updated")
    status = stack.status().text
    assert "3 of 3 voters healthy (quorum 2); 1 may fail; unfinished: password change" in status
    assert "root's password was changed; the previous one is rejected" in stack.up().text
    second = stack.output("root_password")
    assert_root_password(stack, connect(stack), rejected=first)

    # The next password is set in the stack, and the former one is removed from the state.
    stack.set_secret("etcd_root_password", EXTERNAL)
    outcome = stack.preview(check=False)
    assert outcome.status != 0
    assert "raise etcd_root_password_generation to 3" in " ".join(outcome.text.split())
    # Removals come last and need the former password, so they cannot be in the same edit.
    write_hosts(stack, nodes, {1: {}, 2: {}}, etcd_root_password_generation=3)
    refusal = " ".join(stack.up(check=False).text.split())
    assert "root's password cannot change while the same update begins the removal" in refusal
    assert "user app and role app cannot be removed" in refusal
    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}}, etcd_root_password_generation=3, **DECLARED)
    assert stack.up().counts["deleted"] == 2  # the first password, and the key of the second
    assert stack.output("root_password") == EXTERNAL
    assert_root_password(stack, connect(stack), rejected=second)
    assert stack.up().changed == {}

    # A generation that keeps the password can share an update with removals.
    write_hosts(stack, nodes, {1: {}, 2: {}}, etcd_root_password_generation=4)
    preview = " ".join(stack.preview().text.split())
    assert "same password as 3, so root's password stays as it is" in preview
    assert "password changes" not in preview
    output = stack.up().text
    assert "etcd-3: removed from the cluster" in output
    assert "user app is removed" in output
    connect(stack).assert_one_healthy_cluster(*names(1, 2))
    assert processes(nodes, 2) == before[:2]
