"""Data and backups on one small disk: the reserve, a lower retention, and full disks."""

from __future__ import annotations

import contextlib
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from dev.clients.gateway import fill
from dev.driver.stack import Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, processes, shell
from dev.waiting import eventually
from etcd_component.etcd_api.errors import ApiError
from tests.live.conftest import Connect
from tests.live.hosts import names
from tests.live.space import FILL, SMALL_DISK
from tests.live.status import read_status

pytestmark = pytest.mark.slow

NUMBERS = range(FIRST, FIRST + 3)


def on_all(nodes: Lab, script: str, *, check: bool = True) -> list[str]:
    with ThreadPoolExecutor() as pool:
        return list(pool.map(lambda number: shell(nodes, number, script, check=check), NUMBERS))


@pytest.fixture
def stack(nodes: Lab, backed_up: Stack) -> Stack:
    """A cluster of three with the default quota, on disks that are much smaller."""
    on_all(nodes, SMALL_DISK)
    return backed_up


def advises_only_space(stack: Stack, *full: int) -> bool:
    report = read_status(stack)
    print(text := str(report.cluster["findings"]))
    named = {member for member, key in report.findings if key == "disk-full"}
    return named == {*names(*full)} and not re.search("restore a|etcd_rejoin|etcd_repair", text)


def lower_retention(stack: Stack, advice: str) -> None:
    keep = {name: int(value) for name, value in re.findall(r"(keep_\w+): (\d+)", advice)}
    assert keep, advice
    stack.edit(etcd_backup=keep)
    stack.up()


def test_backups_leave_room_for_etcd_and_a_full_disk_is_named(
    nodes: Lab, stack: Stack, connect: Connect
) -> None:
    def count() -> int:
        return int(shell(nodes, FIRST, "ls /var/backups/etcd/*.db | wc -l"))

    etcdctl = connect(stack)
    eventually("it serves", lambda: etcdctl.run("endpoint", "health").returncode == 0)
    stack.edit(etcd_backup={"keep_last": 50})
    stack.up()
    fill(etcdctl.access(), 12)
    etcdctl("put", "/acknowledged", "1")
    before = processes(nodes, 3)

    # The warning comes before any backup of that size is stored.
    report = read_status(stack)
    assert (report.exit, report.findings) == (
        1,
        {(name, "backup-space") for name in names(1, 2, 3)},
    )
    assert "etcd_node_backup_room_bytes" in shell(nodes, FIRST, "etcd-node metrics")
    until_refused = "for _ in $(seq 40); do sleep 1; etcd-node backup 2>&1 || break; done"
    refusal = shell(nodes, FIRST, until_refused).splitlines()[-1]
    assert "lower the retention" in refusal
    assert int(shell(nodes, FIRST, "df -m --output=avail /small | tail -n 1")) > 400
    assert processes(nodes, 3) == before

    # Another program takes the rest of all disks, and etcd stops at its next writes.
    on_all(nodes, FILL, check=False)
    with contextlib.suppress(ApiError, OSError):
        fill(etcdctl.access(), 64)
    on_all(nodes, "systemctl restart --no-block etcd")
    assert advises_only_space(stack, 1, 2, 3)
    own = shell(nodes, FIRST, "etcd-node status", check=False)
    assert "backups in /var/backups/etcd" in own
    assert "etcd_rejoin" not in own

    # The update that lowers the retention needs neither space nor a running member.
    stored = count()
    lower_retention(stack, refusal)
    assert 1 <= count() < stored
    assert shell(nodes, FIRST, "ls /var/backups/etcd/*.verified.json")

    shell(nodes, FIRST, "rm /small/full")
    eventually("etcd-1 has started again", lambda: advises_only_space(stack, 2, 3))
    on_all(nodes, "rm -f /small/full")
    eventually("it serves", lambda: etcdctl.run("endpoint", "health").returncode == 0)
    assert etcdctl("get", "/acknowledged", "--print-value-only") == "1"
    on_all(nodes, "etcd-node backup")
    if (report := read_status(stack)).exit:
        # The last writes may have made the database much larger.
        lower_retention(stack, str(report.cluster["findings"]))
        report = read_status(stack)
    assert report.exit == 0, report.cluster["findings"]
