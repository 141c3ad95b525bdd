"""A stack of release 0.6 is continued, with its backups and the data that its restores kept."""

import pytest

from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, processes, shell, traces
from tests.live.cert_logins import TOOL, client_of
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.hosts import names, write_hosts
from tests.live.release import CLIENTS, SETTINGS, identity, record

__all__ = ["client_of"]

pytestmark = pytest.mark.feature("release-0.6")

VARIABLES = SETTINGS | {
    "etcd_defrag": True,
    "etcd_cert_logins": True,
    "etcd_clients": {"pg-main": CLIENTS["pg-main"], "tool": TOOL},
}


@pytest.mark.slow
def test_cluster_is_continued_shrunk_restored_and_destroyed(nodes, project, connect, client_of):
    stack = project.stack(inventory(nodes, 3, etcd_safeguard=True, **VARIABLES))
    stack.environment |= REAL_EXPORT
    old = with_release(stack, "0.6")
    old.up()
    patroni, tool = (client_of(old, name) for name in ("pg-main", "tool"))
    patroni("put", "/pg/main/before", "1")
    backup = back_up(nodes)
    shell(nodes, FIRST, "systemctl start etcd_defrag.service")
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    before, outputs = identity(nodes, stack), stack.state().outputs.keys()
    record(old, "0.6")

    # Until the first update, today's commands meet the agent of the release.
    stack.action("status")
    stack.action("backup")
    plan = stack.save_plan()
    assert not {"delete", "replace"} & plan.changed.keys(), plan.text
    stack.up()

    assert identity(nodes, stack) == before
    assert stack.state().outputs.keys() >= outputs
    assert stack.preview().changed == {}
    shell(nodes, FIRST, "systemctl start etcd_defrag.service etcd_backup.service")
    stack.action("status")
    tool("put", "/tool/after", "1")

    stack.edit(etcd_safeguard=False)
    stack.up()
    write_hosts(stack, nodes, {1: {}, 2: {}}, etcd_safeguard=False, **VARIABLES)
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2)) == cluster_id
    assert processes(nodes, 2) == before[0][:2]
    assert traces(nodes, FIRST + 2) == []

    stack.edit(etcd_restore={"from": backup, "number": 1})
    stack.up()
    assert keys(connect(stack)) == ["/pg/main/before"]
    assert patroni("get", "/pg/main/before", "--print-value-only") == "1"

    stack.destroy()
    assert traces(nodes, FIRST) == traces(nodes, FIRST + 1) == []


@pytest.mark.slow
def test_kept_data_of_the_release_and_of_a_person_is_restored_and_only_ours_deleted(
    nodes, project, connect
):
    stack = project.stack(inventory(nodes, 1, etcd_safeguard=False, **SETTINGS))
    old = with_release(stack, "0.6")
    old.up()
    connect(stack)("put", "/before", "1")
    backup = back_up(nodes)
    connect(stack)("put", "/later", "1")
    stack.edit(etcd_restore={"from": backup, "number": 1})
    old.up()
    theirs = "member.before-restore-manual"
    copy = f"cp -a /data/etcd/member /data/etcd/{theirs}"
    shell(nodes, FIRST, f"systemctl stop etcd && {copy} && systemctl start etcd")

    stack.edit(etcd_restore={"from": "member.before-restore-1", "number": 2})
    stack.up()
    assert keys(connect(stack)) == ["/before", "/later"]
    stack.edit(etcd_restore={"from": theirs, "number": 3})
    stack.up()
    assert keys(connect(stack)) == ["/before"]

    assert f"other files ({theirs}) were kept" in stack.destroy().text
    assert shell(nodes, FIRST, "ls -A /data/etcd") == theirs
