"""`etcd_install: package` works with the real dnf and apt, on one node for each kind of package."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from dev.driver.release import with_release
from dev.lab import releases
from dev.nodes.inspection import FIRST, processes
from tests.live.conftest import inventory
from tests.live.hosts import names
from tests.live.repositories import Debian, Pigsty, Rpm

pytestmark = pytest.mark.slow

OLD, NEW = releases.PREVIOUS, releases.DEFAULT
RUNNING = "/proc/$(systemctl show --value -p MainPID etcd)/exe --version | awk 'NR == 1 {print $3}'"
STARTS = "journalctl -q -o cat -u etcd | grep -c ^Starting"


def on_all(machines, do):
    with ThreadPoolExecutor() as pool:
        return [*pool.map(do, machines)]


def run(machines, script):
    return on_all(machines, lambda each: each.shell(script))


def holds(machines):
    return on_all(machines, lambda each: each.shell(each.HOLDS))


def installed(machines):
    return [each.installed() for each in machines]


@pytest.fixture
def machines(nodes):
    made = [kind(nodes, number) for number, kind in enumerate((Rpm, Pigsty, Debian), FIRST)]
    on_all(made, lambda each: each.publish(OLD))
    return made


def assert_routine_upgrade_spares_etcd(nodes, machines):
    before = processes(nodes, 3)
    on_all(machines, lambda each: each.shell(each.UPGRADE))
    assert run(machines, "cat /srv/routine") == [NEW] * 3
    assert (installed(machines), processes(nodes, 3)) == ([OLD] * 3, before)


def test_only_an_update_changes_or_restarts_etcd(nodes, project, connect, machines):
    on_all(machines, lambda each: each.publish(NEW))
    theirs = holds(machines)
    stack = project.stack(inventory(nodes, 3, etcd_install="package", etcd_rm_pkg=True))
    stack.edit(etcd_version="3.6.14")
    refused = stack.up(check=False)
    assert "but etcd_version is 3.6.14; nothing was installed" in refused.text
    assert installed(machines) == [""] * 3
    assert holds(machines) == theirs

    stack.edit(etcd_version=OLD)
    stack.up()
    assert run(machines, STARTS) == ["1"] * 3
    assert run(machines, "stat -c '%U %a' /etc/etcd") == ["root 755"] * 3
    assert_routine_upgrade_spares_etcd(nodes, machines)

    for version, starts in ((NEW, "2"), (OLD, "3")):
        stack.edit(etcd_version=version)
        stack.up()
        assert installed(machines) == run(machines, RUNNING) == [version] * 3
        assert run(machines, STARTS) == [starts] * 3
    assert run(machines, "systemctl is-enabled etcd") == ["enabled"] * 3

    for method in ("archive", "package"):
        stack.edit(etcd_install=method)
        stack.up()
        assert_routine_upgrade_spares_etcd(nodes, machines)
    assert run(machines, STARTS) == ["3"] * 3
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))

    stack.destroy()
    assert run(machines, "ls -d /usr/bin/etcd* /opt/etcd /etc/etcd || :") == [""] * 3
    assert holds(machines) == theirs


def test_a_destroy_leaves_packages_that_others_depend_on(nodes, project, machines):
    settings = {"etcd_install": "package", "etcd_version": OLD, "etcd_rm_pkg": True}
    stack = project.stack(inventory(nodes, 3, **settings))
    stack.up()
    on_all(machines, lambda each: each.shell(each.INSTALL_DEPENDENT))

    stack.destroy()

    assert on_all(machines, lambda each: each.shell(each.DEPENDENT)) == ["site"] * 3
    assert installed(machines) == [OLD] * 3


def test_nodes_of_release_0_5_get_the_hold_without_a_restart(nodes, project, connect, machines):
    rpm, pigsty, _ = machines
    theirs = holds(machines)
    # That release ran the scriptlets of an RPM, and took Pigsty's package only if it was installed.
    rpm.shell("touch /srv/no-start")
    pigsty.shell(f"apt-get update; apt-get -y install etcd={OLD}-1")
    settings = {"etcd_install": "package", "etcd_version": OLD, "etcd_rm_pkg": True}
    stack = project.stack(inventory(nodes, 3, **settings))
    with_release(stack, "0.5").up()
    before = processes(nodes, 3)

    stack.up()

    on_all(machines, lambda each: each.publish(NEW))
    assert_routine_upgrade_spares_etcd(nodes, machines)
    assert run(machines, "stat -c %U /etc/etcd") == ["root"] * 3

    # The packages of an upgrade are installed, and a member restarts before its turn.
    stack.edit(etcd_version=NEW)
    stack.pulumi("up", "--yes", "--skip-preview", "--target", "**-binary")
    assert (installed(machines), processes(nodes, 3)) == ([NEW] * 3, before)
    assert rpm.shell(f"systemctl restart etcd; {RUNNING}") == OLD
    stack.up()
    assert run(machines, RUNNING) == [NEW] * 3
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))

    stack.destroy()
    assert installed(machines) == ["", NEW, ""]
    assert holds(machines) == theirs
