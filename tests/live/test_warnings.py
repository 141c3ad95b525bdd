"""The warnings of nodes stay on the terminal, after the update in which their step ran."""

import os
import signal
import sys

import pytest

from dev.driver.stack import CHECKOUT, NO_CHECKPOINTS
from dev.nodes.inspection import FIRST, shell
from dev.nodes.login_faults import printing_start_file
from tests.live.conftest import inventory
from tests.live.hosts import write_hosts
from tests.support.running.terminal import converse

pytestmark = pytest.mark.slow

UP = "pulumi up --yes --skip-preview --stack"
WITHOUT_HOOKS = UP.replace("--yes", "--yes --continue-on-error")
CLI = f"{sys.executable} -m etcd_component"
READ = [{"permission": "read", "prefix": "/a/"}]
STRANGER = "warning: etcd: unmanaged: user stranger"
DEPENDENT = r"""
printf '[Unit]\nRequires=etcd.service\n[Service]\nExecStart=sleep infinity\n' \
  >/run/systemd/system/database.service
systemctl start database
"""
LIBRARY = """\
import os, time, pulumi
from etcd_component import EtcdCluster
from etcd_component.resources.components.program import load
from etcd_component.resources.components.stack_settings import stack_setting

def hide(args):
    if args.type_ == "command:remote:Command":
        secret = pulumi.ResourceOptions(additional_secret_outputs=["stdout"])
        return pulumi.ResourceTransformationResult(args.props, args.opts.merge(secret))

pulumi.runtime.register_stack_transformation(hide)
(model,) = load(stack_setting, os.environ).clusters
"""
BESIDE_A_FAILURE = """\
from etcd_component.resources.steps.commands import Machine

machine = Machine(model.instances[0].node, "", lost=False)
done = "echo 'ready [etcd-node test done]'"
def step(name, script, *after):
    script = f"echo warning: take care of $(echo {name}); {script}"
    return machine.run(name, create=script, opts=pulumi.ResourceOptions(depends_on=[*after]))
def until(file):
    return f"until [ -e /tmp/{file} ]; do sleep 0.1; done"

first = step("first", done)
step("failing", f"{until('begun')}; touch /tmp/failed; exit 1", first)
last = step("last", f"touch /tmp/begun; {until('failed')}; sleep 1; {done}", first)
# A real program is busy when a step ends.
last.id.apply(lambda _: time.sleep(2))
"""


def at_the_end(stack, line, status=0):
    """What a command leaves on a terminal below Pulumi's table, as one line."""
    project = stack.project
    environment = project.environment | NO_CHECKPOINTS
    if line.startswith(CLI):
        environment["PYTHONPATH"] += f":{CHECKOUT}"
    else:
        environment |= project.forked[project.program]
    screen = converse(f"{line} {stack.name} || exit 1", [], project.program, environment, status)
    return " ".join(
        (screen if line.startswith(CLI) else screen.partition("Diagnostics:")[2]).split()
    )


@pytest.fixture
def main(project):
    file = project.program / "__main__.py"
    before = file.read_text()
    yield file
    file.write_text(before)


def test_a_warning_stays_once_and_only_when_its_step_ran(nodes, project, connect):
    stack = project.running(inventory(nodes, 1))
    etcdctl = connect(stack)
    etcdctl("user", "add", "stranger", "--no-password")
    stack.edit(etcd_roles={"a": READ, "b": READ, "c": READ})
    assert at_the_end(stack, UP).count(STRANGER) == 1
    assert STRANGER not in at_the_end(stack, WITHOUT_HOOKS.replace("--skip-preview", ""))

    for role in "bc":
        etcdctl("user", "grant-role", "stranger", role)
    stack.edit(etcd_roles={"a": READ, "b": READ})
    text = at_the_end(stack, WITHOUT_HOOKS)
    assert text.count(STRANGER) == 1
    assert text.count("unmanaged: user stranger") == 1
    assert text.count("warning: etcd: role c was removed from: stranger") == 1

    stack.edit(etcd_roles={"a": READ})
    text = at_the_end(stack, f"{CLI} up --yes --skip-preview")
    above, closing = text.split(" Resources: ")
    assert closing.count("declare those that clients use") == 1
    assert (
        closing.count("unmanaged: user stranger") == closing.count("role b was removed from") == 1
    )
    assert "role c" not in text
    assert "Done in cluster etcd: role b was removed." in closing
    assert "bcrypt-cost" in above
    assert "bcrypt-cost" not in closing


def test_after_ctrl_c_a_step_ends_with_its_own_error_or_result(nodes, project):
    stack = project.running(inventory(nodes, 1))
    stack.edit(etcd_snapshot_count=20000)
    shell(nodes, FIRST, "mkfifo /tmp/begun /tmp/go")

    def interrupted(then):
        """The rollout waits in its login shell until Pulumi has cancelled, and runs `then`."""
        wait = f"echo >/tmp/begun; read </tmp/go; sleep 1; {then}"
        hang = f'case $BASH_EXECUTION_STRING in *" rollout "*) {wait};; esac'
        with (
            printing_start_file(nodes, FIRST, command=hang),
            stack.started_action("up", "--yes", "--skip-preview") as run,
        ):
            shell(nodes, FIRST, "timeout 120 cat /tmp/begun")
            os.killpg(run.pid, signal.SIGINT)
            assert run.read_until(lambda text: "Waiting for etcd-1:" in text, 60), run.text
            shell(nodes, FIRST, "echo >/tmp/go")
            assert run.wait().status
        print(run.text)
        assert "hook" not in run.text
        return run.text

    assert "the step for etcd-1 failed:\n  own words" in interrupted("echo own words; exit 1")
    assert "Before the update stopped, etcd-1 restarted." in interrupted("true")


@pytest.mark.parametrize("transport", ["builtin", "openssh"])
def test_ctrl_c_in_a_plain_update_says_how_to_go_on(nodes, project, monkeypatch, transport):
    stack = project.stack({"sshTransport": transport} | inventory(nodes, 1))
    stack.up()
    stack.edit(etcd_snapshot_count=20000)
    shell(nodes, FIRST, "mkfifo /tmp/begun /tmp/go")
    wait = "echo >/tmp/begun; read </tmp/go; sleep 1"
    hang = f'case $BASH_EXECUTION_STRING in *" rollout "*) {wait};; esac'
    monkeypatch.setattr(project, "forked", {})
    with (
        printing_start_file(nodes, FIRST, command=hang),
        stack.started("up", "--yes", "--skip-preview") as run,
    ):
        shell(nodes, FIRST, "timeout 120 cat /tmp/begun")
        os.killpg(run.pid, signal.SIGINT)
        assert run.read_until(lambda text: "^C received" in text, 60), run.text
        shell(nodes, FIRST, "echo >/tmp/go")
        closing = run.wait().text.partition("Diagnostics:")[2]
    print(closing)
    assert "run `pulumi up` again" in closing
    assert "rpc error" not in closing
    assert "stopped early" not in stack.up().text


def test_warnings_stay_before_in_and_after_a_step_that_fails(nodes, project, main):
    main.write_text(LIBRARY + BESIDE_A_FAILURE)
    text = at_the_end(project.stack(inventory(nodes, 1)), UP, status=1)
    assert [text.count(f"take care of {name}") for name in ("first", "failing", "last")] == [1] * 3


def test_a_library_with_secret_outputs_warns_of_a_removal_and_a_destroy(nodes, project, main):
    main.write_text(LIBRARY + 'EtcdCluster("etcd", model)\n')
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 2))
    shell(nodes, FIRST, "touch /usr/local/sbin/etcdctl")
    kept, harmed = "was not created by etcd-node and is kept", "so its next start will fail"
    assert kept in at_the_end(stack, UP)
    assert kept not in at_the_end(stack, WITHOUT_HOOKS)

    for number in (FIRST, FIRST + 1):
        shell(nodes, number, DEPENDENT)
    write_hosts(stack, nodes, {1: {}})
    stack.write({"sshUser": "admin"} | stack.config)
    text = at_the_end(stack, UP)
    assert text.count(harmed) == 1
    assert "hook" not in text
    assert f"warning: {nodes.address(1)}: database.service has Requires=etcd.service" in text
    assert not shell(nodes, FIRST + 1, "grep -lx journalctl /proc/*/comm", check=False)
    closing = at_the_end(stack, f"{CLI} destroy --yes --skip-preview").partition(" Resources: ")[2]
    assert closing.count(harmed) == 1
