"""A stack of release 0.7 is continued: over OpenSSH, and with Patroni's servers in `hosts`."""

import pytest

from dev.clients.patroni import SHORT_TIMES
from dev.clients.patroni_layouts import AUTOBASE
from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, traces
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.delivery_story import Story
from tests.live.hosts import names
from tests.live.patroni_pair import client_with_hosts, pair, same_primary
from tests.live.person import person
from tests.live.release import SETTINGS, identity, record

__all__ = ["pair", "person"]

pytestmark = pytest.mark.feature("release-0.7")


@pytest.mark.slow
def test_cluster_and_patroni_are_continued(pair, person, project, connect, tmp_path):
    nodes, clients = pair.lab, {"pg-main": client_with_hosts(pair, AUTOBASE)}
    variables = SETTINGS | {"etcd_clients": clients, "etcd_defrag": True, "etcd_safeguard": True}
    login = {"sshTransport": "openssh", "sshUser": "admin"}
    stack = project.stack(login | inventory(nodes, 3, **variables))
    stack.environment |= REAL_EXPORT | person
    pair.configure((AUTOBASE, AUTOBASE), **SHORT_TIMES)
    pair.run_on_both(f"printf 'scope: main\\nnamespace: /pg/\\n' >>{AUTOBASE.file}")
    old = with_release(stack, "0.7")
    old.up()
    pair.start_patroni()
    connect(stack)("put", "/before", "1")
    backup = back_up(nodes)
    connect(stack)("put", "/later", "1")
    nodes.exec(FIRST, "systemctl", "start", "etcd_defrag.service")
    before, outputs = identity(nodes, stack), stack.state().outputs.keys()
    record(old, "0.7")
    story = Story(stack, pair, connect, tmp_path)

    with same_primary(pair):
        # Until the first update, today's commands meet the agent of the release.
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
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert {"/before", "/later"} & {*keys(connect(stack))} == {"/before"}

    stack.destroy()
    assert [traces(nodes, FIRST + each) for each in range(3)] == [[]] * 3
