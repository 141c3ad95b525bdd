"""A stack of each release from 0.4 on is continued. `test_older_releases.py` has short variants."""

import pytest

from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, shell, traces
from tests.live import release_sites as sites
from tests.live.cert_logins import client_of
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.hosts import names, write_hosts
from tests.live.patroni_pair import pair
from tests.live.person import person
from tests.live.release import CLIENTS, SETTINGS, identity, record

__all__ = ["client_of", "pair", "person"]

SITES = {
    "0.4": sites.CopiedFiles,
    "0.5": sites.RemovedClient,
    "0.6": sites.RemovedClient,
    "0.7": sites.Patroni,
    "0.8": sites.SudoPassword,
    "0.9": sites.Learner,
    "0.10": sites.Learner,
    "0.11": sites.Learner,
    "0.12": sites.Learner,
}
*_, NEWEST = SITES


def case(release):
    marks = [] if release == NEWEST else [pytest.mark.slow]
    if issubclass(SITES[release], sites.Patroni):
        marks.append(pytest.mark.default_election_timeout)
    return pytest.param(release, marks=marks)


@pytest.mark.parametrize("release", [*map(case, SITES)])
def test_cluster_is_continued_restored_and_destroyed(release, nodes, request):
    site = SITES[release](release, request.getfixturevalue)
    stack = site.stack
    site.start()
    site.root("put", "/before", "1")
    backup = back_up(nodes)
    site.root("put", "/later", "1")
    site.after_backup()
    nodes.exec(FIRST, "systemctl", "start", "etcd_defrag.service")
    before, outputs = identity(nodes, stack), stack.state().outputs.keys()
    record(site.old, release)

    with site.upgrading():
        plan = stack.save_plan()
        assert not {"delete", "replace"} & plan.changed.keys(), plan.text
        site.first_update()
        assert identity(nodes, stack) == before
        assert stack.state().outputs.keys() >= outputs
        assert {"/before", "/later"} <= {*keys(site.root)}
        assert stack.up().changed == {}
        site.go_on()

    stack.edit(etcd_safeguard=False, etcd_restore={"from": backup, "number": 1})
    stack.up()
    assert {"/before", "/later"} & {*keys(site.root)} == {"/before"}
    site.check_restored()

    stack.destroy()
    site.check_destroyed()


@pytest.mark.slow
def test_first_update_deletes_with_the_command_lines_and_hooks_of_the_release(
    nodes, project, connect
):
    stack = project.stack(inventory(nodes, 2, etcd_pigsty_paths=True, **SETTINGS))
    with_release(stack, "0.5").up()

    write_hosts(
        stack, nodes, {1: {}}, etcd_pigsty_paths=False, etcd_clients={"pg-main": CLIENTS["pg-main"]}
    )
    stack.up()

    connect(stack).assert_one_healthy_cluster("etcd-1")
    assert connect(stack)("user", "list").split() == ["pg-main", "root"]
    assert traces(nodes, FIRST + 1) == []
    assert stack.preview().changed == {}


@pytest.mark.slow
def test_first_update_restores_a_backup_of_the_release(nodes, project, connect):
    stack = project.stack(inventory(nodes, 3, **SETTINGS))
    with_release(stack, "0.5").up()
    connect(stack)("put", "/before", "1")
    backup = back_up(nodes)
    connect(stack)("put", "/after", "1")

    stack.edit(etcd_restore={"from": backup, "number": 1})
    stack.up()

    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert keys(connect(stack)) == ["/before"]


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
