"""`etcd-cluster defrag` and the timer of `etcd_defrag` bring a full cluster back."""

from __future__ import annotations

import base64

import pytest

from dev.bench.client import Member
from dev.lab import Lab
from etcd_component.etcd_api.errors import ApiError
from tests.live.cluster import EtcdctlClient
from tests.live.conftest import Connect, inventory
from tests.live.nodes import FIRST, processes, shell
from tests.live.stack import Project
from tests.live.test_status import read_status
from tests.node.members import eventually

NODES = range(FIRST, FIRST + 3)


def fill(client: EtcdctlClient) -> None:
    """Overwrite one key until its history has reached the quota."""
    access = client.access()
    member = Member(access.urls[0], access)
    access.renew("", member)
    body = {"key": "YmxvYg==", "value": base64.b64encode(b"x" * 30_000).decode()}
    with pytest.raises(ApiError, match="space exceeded"):
        list(map(member.call, ["kv/put"] * 2000, [body] * 2000))


def is_disarmed(client: EtcdctlClient) -> bool:
    """The request fails while the leader hands over for its defragmentation."""
    listed = client.run("alarm", "list")
    return listed.returncode == 0 and not listed.stdout.strip()


def test_a_full_cluster_is_cured_by_the_command_and_then_by_the_timer(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 3, etcd_quota="16MiB"))
    stack.up()
    client = connect(stack)
    fill(client)
    assert "run `etcd-cluster defrag`" in " ".join(stack.status().text.split())

    leader = client.leader()
    printed = stack.action("defrag", "--compact")
    for part in ("A watcher", f"[3/3] {leader} ", f"{leader}: etcd-", "NOSPACE is disarmed"):
        assert part in printed
    assert all(status["dbSize"] < 2**21 for status in client.statuses())

    # The rule is set under the alarm. The timers cannot write a lock, and nobody restarts.
    fill(client)
    before = processes(nodes, 3)
    stack.edit(etcd_defrag={"compact": True})
    stack.up()
    eventually("the timers have disarmed it", lambda: is_disarmed(client), 240)
    client("put", "/again", "yes")
    assert processes(nodes, 3) == before

    shell(nodes, FIRST, "systemctl stop etcd_defrag.timer")
    report = read_status(stack)
    assert report.cluster["defrag"]["reclaimed"] > 2**23
    assert {each for each in report.findings if each[1] == "defrag-timer"} == {
        ("etcd-1", "defrag-timer")
    }

    stack.edit(etcd_defrag=False)
    stack.up()
    assert "etcd-defrag" not in client("user", "list")
    places = "/etc/systemd/system /etc/etcd /var/lib"
    assert {shell(nodes, node, f"find {places} -name '*defrag*'") for node in NODES} == {""}
