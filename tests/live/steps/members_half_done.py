"""A half-done join and a half-done removal leave the same steps in the state.

Only the order in which the engine has written the resources tells them apart.
"""

import json

from dev.nodes.inspection import FIRST, shell
from etcd_component.state import last_update
from tests.live.hosts import names, write_hosts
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


def a_half_done_join_is_told_from_a_half_done_removal(stack, nodes, connect):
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
