"""A refusal for a secret or the state stops a restore too, and its way out needs no quorum."""

import pytest

from dev.nodes.inspection import FIRST, shell
from dev.nodes.login_faults import follow_sudo_advice, sudo_rules
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.hosts import names
from tests.live.person import person
from tests.live.runs import up, words
from tests.live.ssh_agent import agent_with
from tests.live.sudo_log import RULE, logged
from tests.support.running import state_disk

__all__ = ["person"]

pytestmark = pytest.mark.slow

TOKEN = "s3cr3t-t0ken"
URL = f"https://mirror.example.com/{{version}}/{{arch}}.tgz?token={TOKEN}"
RECORDING = f"Defaults log_input\n{RULE}"


def stop_two_members(nodes):
    for number in FIRST, FIRST + 1:
        shell(nodes, number, "systemctl stop etcd")


def stored_secrets(nodes, stack):
    state = stack.pulumi("stack", "export", "--show-secrets", keep=False).text
    return [e for e in (TOKEN, nodes.private_key.read_text().splitlines()[3]) if e in state]


def test_each_way_out_is_open_in_a_half_done_restore(nodes, project, person, connect):
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 3, etcd_backup=True))
    stack.environment |= person
    disk = project.home / "state"

    def refusal(reason):
        outcome = up(stack)
        assert (outcome.status != 0, reason in words(outcome)) == (True, True), outcome.text
        return outcome.text

    with agent_with(nodes.private_key) as socket:
        stack.environment["SSH_AUTH_SOCK"] = socket
        stack.up()
        connect(stack)("put", "/before", "1")
        stack.edit(etcd_restore={"from": back_up(nodes), "number": 1})
        connect(stack)("put", "/after", "1")
        stack.kill_up_when("restore-stop created")
        stop_two_members(nodes)
        restoring = stack.file.read_text()

        stack.set_secret("inventory.etcd.vars.etcd_archive_url", URL, nested=True)
        refusal("would show it in plain text")
        stack.file.write_text(restoring)
        stack.edit(etcd_options={"host-whitelist": "a"})
        refusal("or undo that edit")
        stack.file.write_text(restoring)

        del stack.environment["SSH_AUTH_SOCK"]
        refusal("ssh-add")
        refused = stack.attempt("destroy", "--yes", "--skip-preview", "--skip-unreachable")
        assert (refused.status != 0, "ssh-add" in words(refused)) == (True, True), refused.text
        stack.environment["SSH_AUTH_SOCK"] = socket

        with state_disk.mounted(disk, stack.state_file, disk / ".pulumi/meta.yaml"):
            state_disk.fill(disk, leave=int(4.8 * stack.state_file.stat().st_size))
            refusal("too little room for the state")
            state_disk.free(disk)

            with sudo_rules(nodes, FIRST, RECORDING), sudo_rules(nodes, FIRST + 1, RECORDING):
                follow_sudo_advice(nodes, FIRST, refusal(f"etcd-1 ({nodes.address(0)}), etcd-2"))
                assert "etcd-1 (" not in refusal("or log in as root")
                stack.write(stack.config | {"sshUser": "root"})
                stack.up()
                assert [logged(nodes, project, each) for each in (FIRST, FIRST + 1)] == [set()] * 2

            assert keys(connect(stack)) == ["/before"]
            connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
            assert stored_secrets(nodes, stack) == []
