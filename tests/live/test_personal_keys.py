"""A key that no setting names stays out of the state, unless the state has it already."""

import pytest
import yaml

from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, processes, shell, traces
from tests.live.conftest import inventory
from tests.live.person import person
from tests.live.runs import up, words
from tests.live.ssh_agent import agent_with

__all__ = ["person"]

pytestmark = pytest.mark.slow

REFUSAL = "would go into the state"


def has_key(lab, stack):
    state = stack.pulumi("stack", "export", "--show-secrets", keep=False).text
    assert "EC PRIVATE KEY" in state  # So secrets are shown.
    return lab.private_key.read_text().splitlines()[3] in state


def test_the_key_of_an_ansible_file_serves_members_and_servers_through_the_agent(
    nodes, project, person, connect, tmp_path
):
    key, file = tmp_path / ".ssh/lab", tmp_path / "inventory.yml"
    (tmp_path / ".ssh/config").unlink()
    client = {"kind": "generic", "prefix": "/app/", "hosts": [nodes.address(2)]}

    def declare(count):
        variables = {"etcd_clients": {"app": client}, "ansible_ssh_private_key_file": str(key)}
        declared = inventory(nodes, count, etcd_rm_pkg=True, etcd_safeguard=False, **variables)
        file.write_text(yaml.safe_dump(declared["inventory"]))

    declare(2)
    stack = project.stack({"inventoryFile": str(file)})
    stack.environment |= person
    assert f"`ssh-add {key}`" in words(up(stack))
    assert traces(nodes, FIRST) == []
    stack.action("preflight")

    with agent_with(key) as socket:
        stack.environment["SSH_AUTH_SOCK"] = socket
        assert f"{nodes.address(2)} gets no files" not in words(stack.up())
    assert not has_key(nodes, stack)

    del stack.environment["SSH_AUTH_SOCK"]
    for refused in up(stack), stack.attempt("relogin"):
        assert (refused.status != 0, REFUSAL in words(refused)) == (True, True), refused.text
    assert not has_key(nodes, stack)

    # Deletions run with the connection in the state, which must not name the first agent's socket.
    with agent_with(key) as socket:
        stack.environment["SSH_AUTH_SOCK"] = socket
        declare(1)
        stack.up()
        connect(stack).assert_one_healthy_cluster("etcd-1")
        assert traces(nodes, FIRST + 1) == []
        assert not has_key(nodes, stack)
        stack.destroy()
    assert traces(nodes, FIRST) == []


@pytest.mark.parametrize("release", ["0.3", "0.10"])
def test_a_stack_goes_on_with_the_key_in_its_state(nodes, project, person, connect, release):
    stack = project.stack(inventory(nodes, 1))
    stack.environment |= person | REAL_EXPORT
    with_release(stack, release).up()
    assert has_key(nodes, stack)
    members = processes(nodes, 1)

    stack.write(inventory(nodes, 2))
    assert "SSH key" not in words(stack.up())

    connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2")
    assert processes(nodes, 1) == members


def test_a_repair_needs_the_agent_too(nodes, project, person, connect):
    stack = project.stack(inventory(nodes, 3))
    stack.environment |= person
    with agent_with(nodes.private_key) as socket:
        stack.environment["SSH_AUTH_SOCK"] = socket
        stack.up()
    del stack.environment["SSH_AUTH_SOCK"]
    declared = inventory(nodes, 3)
    declared["inventory"]["etcd"]["hosts"][nodes.address(2)]["etcd_repair"] = 1
    stack.write(declared)
    shell(nodes, FIRST + 2, "systemctl stop etcd")
    assert REFUSAL in words(up(stack))

    with agent_with(nodes.private_key) as socket:
        stack.environment["SSH_AUTH_SOCK"] = socket
        stack.up()

    assert not has_key(nodes, stack)
    connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-3")
