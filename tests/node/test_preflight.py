"""Preflight reports all problems of a machine together and changes nothing."""

from __future__ import annotations

import time

import pytest

from tests.node.conftest import SUBNET, Cluster
from tests.node.installation import LISTEN, preflight
from tests.node.members import OWNER, Members

pytestmark = pytest.mark.slow

_FILES = (
    r"find / -xdev \( -path /proc -o -path /sys -o -path /run -o -path /var/log \) -prune -o -print"
)


@pytest.fixture
def single(cluster: Cluster) -> Members:
    members = cluster(1)
    members.send_program(1)
    return members


def test_preflight_passes_on_a_clean_node_and_changes_nothing(single: Members) -> None:
    before = single.shell(1, _FILES)
    code, output = preflight(single, "--clock", str(int(time.time())))

    assert (code, "etcd-1: preflight passed (amd64, " in output) == (0, True)
    assert single.shell(1, _FILES) == before


def test_preflight_passes_on_the_node_of_a_running_member(three: Members) -> None:
    code, output = preflight(three)
    assert (code, "preflight passed" in output) == (0, True), output


PROBLEMS = {
    "port": (LISTEN, {}, "the peer port 2380 is in use by `perl` (process "),
    "data": (
        "mkdir -p /data/etcd/other",
        {},
        "/data/etcd is not empty and does not belong to this instance",
    ),
    "no directory": ("mkdir -p /data && touch /data/etcd", {}, "/data/etcd is not a directory"),
    "address": ("", {"address": f"{SUBNET}.99"}, f"the address {SUBNET}.99 is not on this machine"),
    "ipv6 address": ("", {"address": "fd00::99"}, "the address fd00::99 is not on this machine"),
    "name": ("", {"address": "beef.cafe.invalid"}, "the name beef.cafe.invalid cannot be resolved"),
    "program": (
        "mount --bind /etc/hosts /usr/sbin/useradd",
        {},
        "these programs are missing: useradd",
    ),
    "slow clock": ("", {"clock": "+60"}, " s behind the machine that runs Pulumi"),
    "fast clock": ("", {"clock": "-2000"}, " s ahead of the machine that runs Pulumi"),
    "full disk": (
        "mkdir -p /data && mount -t tmpfs -o size=50m none /data",
        {},
        " MiB are free for /data/etcd",
    ),
    "read-only disk": (
        "mkdir -p /data && mount -t tmpfs -o ro,size=1g none /data",
        {},
        "/data is not writable",
    ),
    "unit": (
        "echo '[Unit]' >/etc/systemd/system/etcd.service",
        {},
        "/etc/systemd/system/etcd.service was not created by etcd-node",
    ),
    "nothing preinstalled": ("", {"method": "preinstalled"}, "`etcd` is not on root's PATH"),
}


@pytest.mark.parametrize("case", PROBLEMS)
def test_preflight_reports_each_problem_with_a_fix(single: Members, case: str) -> None:
    script, replaced, message = PROBLEMS[case]
    clock = replaced.get("clock")
    if clock:
        replaced = {"clock": str(int(time.time()) + int(clock))}
    single.shell(1, script)
    code, output = preflight(single, **replaced)
    single.shell(1, "umount /usr/sbin/useradd /data", check=False)

    assert code == 1
    assert "preflight failed for etcd-1; no changes were made" in output
    assert message in output
    assert output.count("\n  - ") == output.count("Fix: ")


def test_preflight_reports_all_problems_together(single: Members) -> None:
    single.shell(1, f"{LISTEN}; mkdir -p /data/etcd/other")
    before = single.shell(1, _FILES)
    code, output = preflight(single, address=f"{SUBNET}.99")

    assert code == 1
    assert output.count("\n  - ") == 3
    assert single.shell(1, _FILES) == before


def test_preflight_reports_the_port_and_data_of_another_cluster(cluster: Cluster) -> None:
    single = cluster(1).bootstrap()
    other = Members(single.lab, 1, "other", client_port=2379, peer_port=2480)
    code, output = preflight(other, "--client-port", "2379", "--peer-port", "2480")

    assert code == 1
    assert "the client port 2379 is in use by `etcd`" in output
    assert "/data/etcd holds the data of etcd-1 of cluster etcd" in output
    assert "2480" not in output


# ---- nodes of other stacks


def test_node_of_another_stack_fails_preflight_and_is_not_uninstalled(cluster: Cluster) -> None:
    single = cluster(1).bootstrap()
    code, output = preflight(single, "--owner", OWNER)
    assert (code, "preflight passed" in output) == (0, True)

    code, output = preflight(single, "--owner", "yours")
    assert code == 1
    assert "etcd-1 belongs to another stack" in output
    process = single.pid(1)
    uninstalled = single.uninstall(1, "--owner", "yours", "--name", "etcd-1", "--remove-data")
    assert "which holds etcd-1 of another stack's cluster etcd" in uninstalled.stdout
    assert single.pid(1) == process
    assert single.roles() == {"etcd-1": "voter"}

    single.uninstall(1, "--remove-data")
    assert single.shell(1, "ls -d /data /etc/etcd", check=False) == ""
