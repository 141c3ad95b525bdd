"""`relogin` replaces the launcher of release 0.7 in the state of a real cluster."""

import json

import pytest

from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, process, traces
from etcd_component.ssh import launcher, launcher_stub
from etcd_component.state import steps
from tests.live.conftest import inventory
from tests.live.person import person

__all__ = ["person"]

pytestmark = pytest.mark.slow

CURRENT = {launcher.script(), launcher_stub.for_step(runs_in_destroy=False)}


def launchers(stack):
    state = json.loads(stack.pulumi("stack", "export", "--show-secrets", keep=False).text)
    recorded = filter(steps.kind_of, state["deployment"]["resources"])
    return {steps.launcher_text(each[side]) for each in recorded for side in ("inputs", "outputs")}


def test_nothing_restarts_for_the_new_launcher_and_a_destroy_works(nodes, project, person):
    declared = inventory(nodes, 1, etcd_rm_pkg=True, etcd_backup=True)
    stack = project.stack({"sshTransport": "openssh", "sshUser": "admin"} | declared)
    stack.environment |= REAL_EXPORT | person
    old = with_release(stack, "0.7")
    old.up()
    before = process(nodes, FIRST)
    assert launcher.script() not in launchers(stack)

    assert "none of them ran" in stack.action("relogin")
    assert launchers(stack) == CURRENT
    assert "format 0.9" in old.preview(check=False).text
    stack.up()
    assert (process(nodes, FIRST), launchers(stack)) == (before, CURRENT)
    stack.destroy()
    assert traces(nodes, FIRST) == []


def test_without_a_relogin_both_launchers_delete_their_steps(nodes, project, person):
    declared = inventory(nodes, 1, etcd_rm_pkg=True, etcd_backup=True)
    stack = project.stack({"sshTransport": "openssh", "sshUser": "admin"} | declared)
    stack.environment |= REAL_EXPORT | person
    with_release(stack, "0.7").up()
    before, (former,) = process(nodes, FIRST), launchers(stack)
    stack.up()
    assert (process(nodes, FIRST), launchers(stack)) == (before, {former, *CURRENT})
    stack.destroy()
    assert traces(nodes, FIRST) == []
