"""A half-done join and a half-done removal leave the same steps in the state.

Only the order in which the engine has written the resources tells them apart.
"""

import json

import pytest

from dev.lab.releases import DEFAULT, PREVIOUS
from dev.nodes.inspection import FIRST, shell
from etcd_component.state import last_update
from tests.live.conftest import inventory
from tests.live.hosts import names, write_hosts
from tests.live.space import fill
from tests.live.status import read_status
from tests.unit.helpers.state.exported import record_of

UP = ("up", "--yes", "--skip-preview")
_GATE = """
case "$SSH_ORIGINAL_COMMAND" in
  *" {command} "*) ! {runs} || sh -c "$SSH_ORIGINAL_COMMAND {options}"
    echo "no {command} now" >&2; exit 1 ;;
esac
exec sh -c "$SSH_ORIGINAL_COMMAND"
"""
_KEYS = "/root/.ssh/authorized_keys"


def fail_at(nodes, seq, command, *, after_its_work=False, options=""):
    """From now on, this command of the agent fails on the instance's node, and no other."""
    script = f"""cat >/tmp/gate; sed -i 's|^ssh-|command="sh /tmp/gate" &|' {_KEYS}"""
    shell(
        nodes,
        FIRST + seq - 1,
        script,
        stdin=_GATE.format(command=command, runs=str(after_its_work).lower(), options=options),
    )


def stop_failing(nodes, seq):
    shell(nodes, FIRST + seq - 1, f"""sed -i 's|^command=".*" ||' {_KEYS}""")


def assert_up_fails(stack, reason, *options):
    outcome = stack.pulumi(*UP, *options, check=False)
    assert outcome.status != 0
    assert reason in outcome.text, outcome.text


def under_way(stack):
    """By the state alone: the status also asks the nodes."""
    state = last_update.parse(json.loads(stack.pulumi("stack", "export").text))
    return {each.value for each in record_of(state).under_way}


def test_a_half_done_join_is_told_from_a_half_done_removal(nodes, project, connect):
    stack = project.stack(inventory(nodes, 2))
    stack.up()
    assert under_way(stack) == set()

    write_hosts(stack, nodes, {1: {}})
    for command in ("leave", "uninstall"):
        fail_at(nodes, 2, command)
        assert_up_fails(stack, f"no {command} now")
        assert under_way(stack) == {"shrink"}, command

    # The program reads the state in another way than the commands do.
    write_hosts(stack, nodes, {1: {}}, etcd_root_password_generation=2)
    assert_up_fails(stack, "the removal of a member has not finished")
    assert under_way(stack) == {"shrink"}

    both = {"grow", "shrink"}
    write_hosts(stack, nodes, {1: {}, 3: {}})
    fail_at(nodes, 3, "join")
    stack.kill_up_when("etcd-3-config created")
    assert under_way(stack) == both
    for options in ((), ("--continue-on-error",)):
        assert_up_fails(stack, "no join now", *options)
        assert under_way(stack) == both, options
    stack.pulumi("refresh", "--yes", "--skip-preview")
    assert under_way(stack) == both
    assert set(read_status(stack).cluster["under_way"]) == both

    stop_failing(nodes, 2)
    assert_up_fails(stack, "so no member leaves", "--target", "**::etcd-2", "--target-dependents")
    assert under_way(stack) == both

    # This leaves a running learner, as a join does that is interrupted before the promotion.
    stop_failing(nodes, 3)
    fail_at(nodes, 3, "join", after_its_work=True, options="--learner")
    assert_up_fails(stack, "joined the cluster; runs, learner")

    stop_failing(nodes, 3)
    assert "Done in cluster etcd: etcd-3 finished joining as a voter" in stack.up().text
    assert under_way(stack) == set()
    connect(stack).assert_one_healthy_cluster(*names(1, 3))


@pytest.mark.slow
def test_a_dead_machine_is_replaced_in_half_an_upgrade_as_advised(nodes, project, connect):
    stack = project.running(inventory(nodes, 3, etcd_version=PREVIOUS))
    connect(stack)("put", "kept", "yes")
    stack.edit(etcd_version=DEFAULT)
    fail_at(nodes, 2, "rollout")
    assert_up_fails(stack, "no rollout now")
    assert under_way(stack) == {"upgrade"}
    stop_failing(nodes, 2)
    nodes.kill(FIRST + 2)

    hosts = {1: {}, 2: {}, 3: {"etcd_lost": True}}
    write_hosts(stack, nodes, {**hosts, 4: {}}, etcd_version=DEFAULT)
    assert_up_fails(stack, "adds etcd-4 (delete its line; keep etcd_lost: true on etcd-3), run")
    write_hosts(stack, nodes, hosts, etcd_version=DEFAULT)
    assert f"all members run etcd {DEFAULT}" in stack.up().text
    write_hosts(stack, nodes, {**hosts, 4: {}}, etcd_version=DEFAULT)
    stack.up()

    client = connect(stack)
    client.assert_one_healthy_cluster(*names(1, 2, 4))
    assert {status["version"] for status in client.statuses()} == {DEFAULT}
    assert client("get", "kept", "--print-value-only").strip() == "yes"


@pytest.mark.slow
def test_a_higher_quota_stays_while_another_edit_waits_as_advised(nodes, project, connect):
    stack = project.stack(inventory(nodes, 3, etcd_quota="16MiB", etcd_version=PREVIOUS))
    stack.up()
    client = connect(stack)
    stack.edit(etcd_version=DEFAULT)
    fail_at(nodes, 2, "rollout")
    assert_up_fails(stack, "no rollout now")
    stop_failing(nodes, 2)
    fill(client)

    edits = {"etcd_version": DEFAULT, "etcd_quota": "64MiB"}
    stack.write(inventory(nodes, 4, **edits))
    assert_up_fails(stack, "adds etcd-4 (delete its line; keep the higher etcd_quota), run")
    stack.write(inventory(nodes, 3, **edits))
    assert f"run etcd {DEFAULT}; the alarm NOSPACE has ended" in stack.up().text
    client("put", "again", "yes")
    stack.write(inventory(nodes, 4, **edits))
    assert "NOSPACE" not in stack.up().text
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 4))


@pytest.mark.slow
def test_a_removal_is_taken_back_after_an_unrecorded_uninstall(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    stack.write(inventory(nodes, 2))
    fail_at(nodes, 3, "uninstall", after_its_work=True)
    assert_up_fails(stack, "no uninstall now")
    assert under_way(stack) == {"shrink"}

    stack.write(inventory(nodes, 3))
    fail_at(nodes, 3, "claim")
    assert_up_fails(stack, "no claim now")
    assert under_way(stack) == {"grow"}

    stop_failing(nodes, 3)
    stack.up()
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert stack.up().changed == {}
