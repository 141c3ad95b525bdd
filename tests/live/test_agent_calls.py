"""The calls of the agent outside Commands: their number and size, and a login that runs none."""

import pytest

from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, shell
from dev.nodes.sudo_passwords import require_password
from etcd_component.remote_agent import agent_file
from etcd_component.shared.machine.paths import PROGRAM
from tests.live.conftest import inventory
from tests.live.sudo_site import PASSWORD
from tests.live.sudo_user import program

pytestmark = pytest.mark.slow
NODES = 10, 11, 12


def calls_during(lab, work):
    """Return how often each node's sudo has run a call."""

    def total(node):
        log = lab.exec(node, "sh", "-c", "journalctl --sync; journalctl -a -t sudo -o cat").stdout
        return log.count("sh -c 'PATH=/usr/local/bin:")

    before = {node: total(node) for node in NODES}
    work()
    return {total(node) - before[node] for node in NODES}


def test_the_advice_about_a_login_works_at_once(nodes, project):
    """It comes first, because sshd reads the shell and the key only for a new connection."""
    stack = project.stack({"sshUser": "admin", "sshTransport": "openssh"} | inventory(nodes, 1))
    keys, start_file = "/home/admin/.ssh/authorized_keys", "/home/admin/.bashrc"
    shell(nodes, FIRST, f"sed -i 's|^ssh-|command=\"true\" &|' {keys}")
    shell(nodes, FIRST, "usermod -s /bin/true admin")
    shell(nodes, FIRST, f"sed -i '1i trap \"echo Goodbye\" EXIT' {start_file}")
    fixes = {
        "a login shell that runs commands": "usermod -s /bin/bash admin",
        "remove the key's forced command": f"sed -i 's|^command=\"true\" ||' {keys}",
    }
    try:
        for advice, fix in fixes.items():
            assert advice in " ".join(stack.attempt("preflight").text.split())
            shell(nodes, FIRST, fix)
    finally:
        shell(nodes, FIRST, "; ".join(fixes.values()))
    stack.action("preflight")


def test_an_update_makes_no_call_twice_and_a_call_that_runs_nothing_fails(nodes, project):
    login = {"sshUser": "admin", "sshTransport": "openssh"}
    stack = project.stack(login | inventory(nodes, 3, etcd_backup=True))
    counts = {"create": calls_during(nodes, stack.up)}
    counts["preview"] = calls_during(nodes, stack.preview)
    counts["no change"] = calls_during(nodes, stack.up)
    stack.edit(etcd_quota="3GiB")
    counts["rolling change"] = calls_during(nodes, stack.up)
    commands = "preflight", "backup", "backups", "defrag"
    for command in commands:
        stack.action(command)
    try:
        for node in NODES:  # Unlike another login shell, this also applies to an open connection.
            nodes.exec(node, "sed", "-i", "1i exit 0", "/home/admin/.bashrc")
        for command in commands:
            outcome = stack.attempt(command)
            assert outcome.status
            assert "its login did not run the command" in " ".join(outcome.text.split())
    finally:
        for node in NODES:
            nodes.exec(node, "sed", "-i", "/^exit 0$/d", "/home/admin/.bashrc")
    assert counts == {"create": {1}, "preview": {1}, "no change": {0}, "rolling change": {0}}


def status_bytes(lab, stack, case):
    """Return the bytes that the node receives during a status, with all headers, and the report."""
    counter = "grep -oP 'eth0: *\\K[0-9]+' /proc/net/dev"
    before = int(shell(lab, FIRST, counter))
    outcome = stack.attempt("status")
    received = int(shell(lab, FIRST, counter)) - before
    print(f"{case}: {received} bytes, exit status {outcome.status}\n{outcome.text}")
    return received, outcome


@pytest.mark.parametrize("has_password", [False, True])
def test_a_status_sends_the_agent_only_if_the_node_lacks_it(nodes, project, tmp_path, has_password):
    login = {"sshUser": "admin"} | ({"sshTransport": "openssh"} if has_password else {})
    stack = project.stack(login | inventory(nodes, 1, etcd_backup=True))
    if has_password:
        require_password(nodes, FIRST, PASSWORD)
        stack.environment |= program(nodes, tmp_path)
    old, size = with_release(stack, "0.8"), len(agent_file.agent())
    old.up()
    status_bytes(nodes, old, "release 0.8")
    assert status_bytes(nodes, stack, "agent of 0.8")[0] > size
    stack.up()
    stack.action("backup")
    assert status_bytes(nodes, stack, "same agent")[0] < 24_000
    for damage in "truncate -s 1000000", "rm":
        shell(nodes, FIRST, f"{damage} {PROGRAM}")
        received, outcome = status_bytes(nodes, stack, damage)
        assert size < received < 2 * size
        assert str(PROGRAM) in outcome.text
