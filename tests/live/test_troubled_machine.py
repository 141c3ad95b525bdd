"""Urgent edits go through although one machine is down, or lacks its disk."""

import pytest

from dev.nodes.inspection import FIRST, shell
from tests.live.cert_logins import TOOL, assert_cannot_connect, client_of
from tests.live.conftest import inventory
from tests.live.runs import words

pytestmark = pytest.mark.slow

__all__ = ["client_of"]

THIRD = FIRST + 2
LINE = "/srv/disk /data none bind,nofail 0 0"


def test_a_client_is_removed_and_the_quota_raised(nodes, project, connect, client_of):
    variables = {"etcd_cert_logins": True, "etcd_clients": {"tool": TOOL}, "etcd_quota": "256MiB"}
    stack = project.stack(inventory(nodes, 5, **variables))
    stack.up()
    root, tool = connect(stack), client_of(stack, "tool")
    assert "tool" in root("user", "list")

    nodes.kill(THIRD)
    stack.edit(etcd_clients={})
    assert "this update leaves out etcd-3" in words(stack.up())
    assert "tool" not in root("user", "list")
    nodes.start(THIRD)
    stack.up()
    assert_cannot_connect(tool, ETCDCTL_ENDPOINTS=tool.endpoints[2])

    shell(nodes, THIRD, f"systemctl stop etcd; mv /data /srv/disk; echo {LINE} >>/etc/fstab")
    stack.edit(etcd_quota="512MiB")
    said = words(stack.up())
    assert "this update leaves out etcd-3" in said
    assert "etcd-5: restarted" in said
    shell(nodes, THIRD, "mkdir /data && mount /data && systemctl start etcd")
    stack.up()
    stack.preview("--expect-no-changes")
    stack.destroy()
