"""A site turns passwords for sudo on under a running cluster."""

import pytest

from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, processes, traces
from dev.nodes.sudo_passwords import require_password, take_attempts
from tests.live.conftest import inventory
from tests.live.hosts import NAMES, NODES
from tests.live.person import person
from tests.live.runs import assert_refused, up, words
from tests.live.sudo_site import PASSWORD, REFUSED, WRONG, stack_of
from tests.live.sudo_user import program, typed

__all__ = ["person"]

pytestmark = pytest.mark.slow

RELOGIN = "etcd-cluster relogin"
SWITCH = "etcd-cluster switch-transport -K"
ADVICE = SWITCH, "with -K", "ETCD_SUDO_ASKPASS"


def test_a_stack_of_0_7_needs_one_relogin(nodes, project, person, connect, tmp_path):
    def declare(count):
        stack.write(stack.config | inventory(nodes, count, etcd_rm_pkg=True, etcd_backup=True))

    stack = stack_of(project, person, {})
    declare(2)
    with_release(stack, "0.7").up()
    members = processes(nodes, 2)
    stack.environment |= program(nodes, tmp_path)

    # As long as sudo does not ask, the old launcher is no reason to refuse.
    declare(1)
    assert "warning: the state has the script for `ssh` of release 0.7" in words(stack.preview())
    screen = typed(stack, "etcd-cluster destroy -K", ("Destroy the stack", "n"), status=1)
    assert RELOGIN not in screen

    for number in NODES:
        require_password(nodes, number, PASSWORD)
    for refused in stack.preview(check=False), up(stack):
        assert_refused(refused, RELOGIN)

    # An update gives the new launcher only to the steps that it runs: here, to all of etcd-3.
    declare(3)
    stack.up()
    client = connect(stack)
    for flags in (), ("--skip-unreachable",):
        assert_refused(stack.attempt("destroy", "--yes", *flags), RELOGIN)
    assert_refused(stack.destroy(check=False), "sudo: a password is required")
    client.assert_one_healthy_cluster(*NAMES)

    assert "none of them ran" in stack.action("relogin")
    stack.up()
    assert processes(nodes, 2) == members
    declare(1)
    stack.up()
    assert processes(nodes, 1) == members[:1]
    stack.destroy()
    assert [traces(nodes, number) for number in NODES] == [[]] * 3
    assert take_attempts(nodes, *NODES) == 0


def test_a_stack_with_the_builtin_transport_is_switched(nodes, project, person):
    both = FIRST, FIRST + 1
    login = {"sshTransport": "builtin", "sshPrivateKeyFile": "~/.ssh/lab"}
    stack = stack_of(project, person, login | inventory(nodes, 2))
    stack.up()
    members = processes(nodes, 2)
    for number in both:
        require_password(nodes, number, PASSWORD)

    stack.edit(etcd_rm_pkg=True, etcd_safeguard=True)
    said = words(up(stack))
    assert all(each in said for each in ADVICE), said
    named = f"etcd-cluster switch-transport {stack.name} -K"
    checked = words(stack.preflight())
    assert named in checked
    for said in (
        checked.replace(named, SWITCH),
        typed(stack, "etcd-cluster up -K --yes", status=1),
    ):
        advice, last, _ = said.partition("NOPASSWD")
        assert last, said
        assert all(each in advice for each in ADVICE), said
    assert take_attempts(nodes, *both) == 0

    stack.write(stack.config | {"sshTransport": "openssh"})
    before = stack.state()
    assert typed(stack, SWITCH, password=WRONG, status=1).count(REFUSED) == 1
    assert (take_attempts(nodes, *both), stack.state().changes_since(before)) == (1, {})
    assert "untested" not in typed(stack, SWITCH)
    typed(stack, "etcd-cluster up -K --yes --skip-preview")
    assert processes(nodes, 2) == members

    advice = typed(stack, "etcd-cluster destroy -K", status=1).partition("then:")[2]
    stack.edit(etcd_safeguard=False)
    for line in advice.split("&&"):
        typed(stack, f"{line} --yes --skip-preview")
    assert [traces(nodes, number) for number in both] == [[]] * 2
    assert take_attempts(nodes, *both) == 0
