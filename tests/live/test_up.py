"""`pulumi up` of the committed stacks."""

from __future__ import annotations

import re

import pytest

from dev.driver.stack import Project
from dev.lab import Lab
from dev.lab.releases import DEFAULT
from dev.nodes.inspection import FIRST, processes, shell
from etcd_component.remote_agent import agent_file
from tests.live.conftest import Connect
from tests.live.hosts import names

SIZES = {"one": 1, "three": 3, "five": 5}


def shrinks_to_three(stack, nodes, connect):
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 4, 5))
    running = processes(nodes, 3)
    stack.file.write_text(re.sub(r".*etcd_seq: [45]\b.*\n", "", stack.file.read_text()))
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3)) == cluster_id
    assert processes(nodes, 3) == running
    for number in (FIRST + 3, FIRST + 4):
        assert shell(nodes, number, "pgrep -x etcd || :") == ""


@pytest.mark.parametrize("name", SIZES)
def test_committed_stack_creates_a_healthy_cluster_that_a_second_up_keeps(
    name: str, nodes: Lab, project: Project, connect: Connect
) -> None:
    count = SIZES[name]
    stack = project.committed(name)
    assert "to upgrade" not in stack.up().text

    client = connect(stack)
    assert {status["version"] for status in client.statuses()} == {DEFAULT}
    client.assert_one_healthy_cluster(*(f"etcd-{seq}" for seq in range(1, count + 1)))
    members = client.members()
    assert [members[f"etcd-{seq}"]["clientURLs"] for seq in range(1, count + 1)] == [
        [f"https://{nodes.address(position)}:2379"] for position in range(count)
    ]

    releases = {
        shell(nodes, 10 + position, "cat /etc/debian_version").split(".")[0]
        for position in range(count)
    }
    assert releases == ({"12", "13"} if count > 1 else {"12"}), "the members run on one Debian"

    before, created = processes(nodes, count), stack.state()
    again = stack.up()
    assert again.changed == {}, again.text
    assert stack.state().changes_since(created) == {}
    assert processes(nodes, count) == before

    # The state contains only the checksum of the agent.
    state = stack.state_file.read_text()
    print(f"{len(state)} bytes of state")
    assert agent_file.sha256() in state
    assert "etcd_component.agent" not in state
    # Only the stack itself, which is registered before the program starts, may have one.
    assert state.count("stackTrace") <= 1
    assert len(state) < 90_000 + count * 100_000

    if name == "five":
        shrinks_to_three(stack, nodes, connect)
