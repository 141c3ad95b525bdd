"""With OpenSSH, users and roles cost little in the state, and can still be removed."""

import pytest

from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, process, traces
from dev.nodes.sudo_passwords import require_password, take_attempts
from tests.live.conftest import inventory
from tests.live.person import person
from tests.live.steps.access_state import access, commands, declared
from tests.live.sudo_site import PASSWORD, stack_of
from tests.live.sudo_user import program
from tests.support.running.stubs import with_unknown_stubs

__all__ = ["person"]

pytestmark = pytest.mark.slow


def test_a_state_of_0_10_shrinks_and_its_users_can_be_removed(
    nodes, project, person, connect, tmp_path
):
    require_password(nodes, FIRST, PASSWORD)
    config = inventory(nodes, 1, etcd_safeguard=False, etcd_rm_pkg=True, **access("abcdef"))
    stack = stack_of(project, person, config)
    stack.environment |= REAL_EXPORT | program(nodes, tmp_path)
    with_release(stack, "0.10").up()
    client, running = connect(stack), process(nodes, FIRST)
    size, before = stack.state_file.stat().st_size, commands(stack)
    passwords = stack.output("user_passwords")

    # The first update still removes with the whole launcher.
    stack.edit(**access("abcde"))
    assert "replace" not in stack.save_plan().changed
    stack.up()
    assert declared(client) == "abcde"
    assert all(before[urn][0] == found[0] for urn, found in commands(stack).items())
    assert stack.output("user_passwords").items() < passwords.items()
    assert size - stack.state_file.stat().st_size > 6 * 60 * 1024
    assert stack.up().changed == {}

    stack.edit(**access("abcd"))
    # Pulumi keeps a resource as long as one that is not targeted depends on it.
    names = "*-app-e", "user-app-a", "declared", "ready", "safeguard"
    targets = [f"--target=**::etcd-{name}" for name in names]
    with with_unknown_stubs(stack.state_file, "etcd-user-app-e"):
        stack.pulumi("up", "--yes", "--skip-preview", *targets)
    assert declared(client) == "abcd"
    stack.up()

    with with_unknown_stubs(stack.state_file, "etcd-user-app-c"):
        stack.pulumi("up", "--yes", "--skip-preview", "--replace", "**::etcd-user-app-c")
    assert declared(client) == "abcd"

    # A destroy of one user runs its deletion, and without the program the file may be missing.
    destroy = ("destroy", "--yes", "--target", "**::etcd-user-app-d", "--target-dependents")
    with with_unknown_stubs(stack.state_file, "etcd-user-app-d"):
        assert "the destroy with --run-program" in stack.pulumi(*destroy, check=False).text
        stack.pulumi(*destroy, "--run-program")
    assert "app-d" not in client("user", "list")
    stack.up()
    assert (declared(client), process(nodes, FIRST)) == ("abcd", running)

    with with_unknown_stubs(stack.state_file):
        stack.destroy()
    assert (traces(nodes, FIRST), take_attempts(nodes, FIRST)) == ([], 0)


def test_users_are_removed_while_and_after_their_member_leaves(nodes, project, person, connect):
    stack = stack_of(project, person, inventory(nodes, 2, **access("abc")))
    stack.up()
    config = stack.config
    del config["inventory"]["etcd"]["hosts"][nodes.address(0)]
    stack.write(config)
    for names in "ab", "a":
        stack.edit(**access(names))
        stack.up()
        assert declared(connect(stack)) == names
