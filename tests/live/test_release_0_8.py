"""A stack of release 0.8 is continued: with OpenSSH, a password for sudo, and Patroni's `hosts`."""

import pytest

from dev.clients.patroni import SHORT_TIMES
from dev.clients.patroni_layouts import AUTOBASE
from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, traces
from dev.nodes.sudo_passwords import require_password, take_attempts
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.delivery_story import Story
from tests.live.hosts import NAMES, NODES
from tests.live.patroni_pair import client_with_hosts, pair, same_primary
from tests.live.person import person
from tests.live.release import SETTINGS, identity, record
from tests.live.sudo_site import PASSWORD, stack_of
from tests.live.sudo_user import program

__all__ = ["pair", "person"]

pytestmark = pytest.mark.feature("release-0.8")


@pytest.mark.slow
def test_cluster_and_patroni_are_continued(pair, person, project, connect, tmp_path):
    nodes, clients = pair.lab, {"pg-main": client_with_hosts(pair, AUTOBASE)}
    for number in *NODES, *pair.numbers:
        require_password(nodes, number, PASSWORD)
    variables = SETTINGS | {"etcd_clients": clients, "etcd_defrag": True, "etcd_safeguard": True}
    stack = stack_of(project, person, inventory(nodes, 3, **variables))
    stack.environment |= REAL_EXPORT | program(nodes, tmp_path)
    pair.configure((AUTOBASE, AUTOBASE), **SHORT_TIMES)
    pair.run_on_both(f"printf 'scope: main\\nnamespace: /pg/\\n' >>{AUTOBASE.file}")
    old = with_release(stack, "0.8")
    old.up()
    pair.start_patroni()
    connect(stack)("put", "/before", "1")
    backup = back_up(nodes)
    connect(stack)("put", "/later", "1")
    nodes.exec(FIRST, "systemctl", "start", "etcd_defrag.service")
    before, outputs = identity(nodes, stack), stack.state().outputs.keys()
    record(old, "0.8")
    story = Story(stack, pair, connect, tmp_path)

    with same_primary(pair):
        # Until the first update, the current commands meet the agent of the release.
        assert story.findings() == []
        plan = stack.save_plan()
        assert not {"delete", "replace"} & plan.changed.keys(), plan.text
        story.change_nothing()
        assert identity(nodes, stack) == before
        assert stack.state().outputs.keys() >= outputs
        assert stack.preview().changed == {}
        stack.edit(etcd_safeguard=False)
        story.change_password()

    pair.run_on_both("systemctl stop patroni")
    stack.edit(etcd_accept_demotion=["main"])  # Its keys outlive it for a while.
    stack.edit(etcd_restore={"from": backup, "number": 1})
    stack.up()
    connect(stack).assert_one_healthy_cluster(*NAMES)
    assert {"/before", "/later"} & {*keys(connect(stack))} == {"/before"}

    # Without a `relogin`, the steps that have not run since still have the release's launcher.
    stack.destroy()
    assert [traces(nodes, number) for number in NODES] == [[]] * 3
    assert take_attempts(nodes, *NODES, *pair.numbers) == 0
