"""Joins that wait for a learner end with its failure, and the status names only that learner."""

import json
import re

import pytest

from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.hosts import names, write_hosts
from tests.live.status import read_status

pytestmark = pytest.mark.slow

JOINING = (FIRST + 1, FIRST + 2)
DROP_IN = "/run/systemd/system/etcd.service.d"
KEYS = "/root/.ssh/authorized_keys"
GATE = """
case "$SSH_ORIGINAL_COMMAND" in
  *" join "*) mkdir -p {drop_in}
    printf '[Service]\\nExecStartPre={command}\\n' >{drop_in}/fault.conf
    systemctl daemon-reload ;;
esac
exec sh -c "$SSH_ORIGINAL_COMMAND"
"""
"""The fault begins with the join, because the preflight would refuse it."""
LOCK_HOLDER = "$(find /proc/[0-9]*/fd -lname /run/etcd-node/locks/etcd.lock | cut -d/ -f3)"
OTHER_FAILED = r"(etcd-\d) has not joined, because the join of (etcd-\d) has failed"


def before_each_start(nodes, command):
    """Both nodes get the fault, because either may be the first to join."""
    for number in JOINING:
        script = f"""cat >/tmp/gate; sed -i 's|^ssh-|command="sh /tmp/gate" &|' {KEYS}"""
        shell(nodes, number, script, stdin=GATE.format(drop_in=DROP_IN, command=command))


def remove_the_fault(nodes, numbers=JOINING):
    for number in numbers:
        shell(nodes, number, f"""sed -i 's|^command=".*" ||' {KEYS}""")
        shell(nodes, number, f"rm -rf {DROP_IN}; systemctl daemon-reload")


def assert_only_the_failed_join_is_blamed(stack):
    outcome = stack.up(check=False)
    found = re.search(OTHER_FAILED, outcome.text)
    assert outcome.status != 0
    assert found, outcome.text
    waiting, failed = found.groups()
    assert f"{failed} does not become ready" in outcome.text
    report = json.dumps(read_status(stack.patient).document)
    assert f"fail on {waiting}" not in report
    assert f"fail on {failed}" in report


def test_a_failed_join_ends_the_others_and_a_later_update_finishes(nodes, project, connect):
    stack = project.running(inventory(nodes, 1))
    before_each_start(nodes, "/bin/false")
    # The lower address joins first, and the status quotes the lowest name.
    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}}, on_node={2: 3, 3: 2})
    for _ in range(2):
        assert_only_the_failed_join_is_blamed(stack)

    remove_the_fault(nodes)
    stack.up()
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))


def test_a_killed_join_ends_the_others_and_a_slow_one_does_not(nodes, project, connect):
    stack = project.running(inventory(nodes, 1))
    # The start outlasts the silence after which a join counts as killed.
    before_each_start(nodes, "/bin/sleep 40")
    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}})
    with stack.started("up", "--yes", "--skip-preview") as run:
        receiving = re.compile(r"etcd-(\d): has \d+ of \d+ MiB")
        assert run.read_until(receiving.search), run.text
        first = FIRST + int(receiving.search(run.text)[1]) - 1
        shell(nodes, first, f"kill -9 {LOCK_HOLDER}")
        assert re.search(OTHER_FAILED, run.wait(200).text), run.text

    remove_the_fault(nodes, {*JOINING} - {first})
    shell(nodes, first, "systemctl stop etcd")
    stack.up()
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))


def test_a_failed_join_ends_the_others_in_a_restore(nodes, backed_up, connect):
    stack = backed_up
    connect(stack)("put", "/kept", "1")
    stack.edit(etcd_restore={"from": back_up(nodes), "number": 1})
    before_each_start(nodes, "/bin/false")
    assert_only_the_failed_join_is_blamed(stack)

    remove_the_fault(nodes)
    stack.up()
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert keys(connect(stack)) == ["/kept"]
