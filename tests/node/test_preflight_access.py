"""Preflight finds whatever would keep etcd from running on a node."""

from __future__ import annotations

from dataclasses import dataclass, field

import pytest

from dev.waiting import eventually
from tests.node.conftest import SUBNET, Cluster
from tests.node.members import Members, in_parallel, without_slow_disk

pytestmark = pytest.mark.slow


@dataclass(frozen=True)
class Obstacle:
    """A problem of a node, what the preflight reports about it, and how to undo it."""

    script: str
    problem: str
    fix: str
    undo: str = ":"
    options: dict[str, str] = field(default_factory=dict)


def read_only(path: str) -> str:
    return f"mount --bind {path} {path} && mount -o remount,bind,ro {path}"


_DROP_IN = "mkdir -p {0}; printf '[Service]\\n{1}\\n' >{0}/old.conf; systemctl daemon-reload"
_REMOVE = "rm -r {0}; systemctl daemon-reload"

OBSTACLES = {
    # With ProtectHome=yes the unit fails with 226/NAMESPACE or sees an empty directory.
    "data in /home": Obstacle(
        "",
        "/home/etcd leads through /home, which is hidden from etcd: its unit sets ProtectHome=yes",
        "set etcd_data to a directory outside /home",
        options={"data": "/home/etcd"},
    ),
    "data linked to /root": Obstacle(
        "mkdir -p /data /root/big && ln -s /root/big /data/etcd",
        "/data/etcd leads through /root, which is hidden from etcd",
        "set etcd_data to a directory outside /home, /root",
        "rm -r /root/big",
    ),
    "data linked by way of /home": Obstacle(
        "mkdir -p /data/disk && ln -s /data/disk /home/way && ln -s /home/way/etcd /data/etcd",
        "/data/etcd leads through /home, which is hidden from etcd",
        "set etcd_data to a directory",
        "rm /home/way",
    ),
    # With PrivateTmp=yes each start would see an empty directory.
    "data in /var/tmp": Obstacle(
        "",
        "which is hidden from etcd: its unit sets PrivateTmp=yes",
        "set etcd_data to a directory",
        options={"data": "/var/tmp/x/etcd"},
    ),
    "a parent that others may not enter": Obstacle(
        "mkdir -p /data/closed/open && chmod 700 /data/closed",
        "the user etcd cannot enter /data/closed (mode 700, owner root), which is on the path to"
        " /data/closed/open/etcd",
        "run `chmod o+x /data/closed`, or set etcd_data to another directory",
        options={"data": "/data/closed/open/etcd"},
    ),
    "programs that others may not reach": Obstacle(
        "mkdir -p /opt/etcd && chmod 750 /opt/etcd",
        "the user etcd cannot enter /opt/etcd (mode 750, owner root), which is on the path to"
        " /opt/etcd/versions",
        "chmod o+x /opt/etcd",
        "chmod 755 /opt/etcd",
    ),
    "configuration that others may not reach": Obstacle(
        "mkdir -p /etc/etcd && chmod 700 /etc/etcd",
        "the user etcd cannot enter /etc/etcd",
        "chmod o+x /etc/etcd",
    ),
    "a read-only /opt": Obstacle(
        "mkdir -p /opt/etcd/versions && " + read_only("/opt"),
        "/opt/etcd/versions is not writable, but etcd's programs must be installed there: /opt is"
        " mounted read-only",
        "mount it read-write",
        "umount /opt",
    ),
    "a read-only /usr/local": Obstacle(
        read_only("/usr/local"),
        "/usr/local/sbin is not writable, but etcd-node must be installed there: /usr/local is"
        " mounted read-only",
        "mount it read-write",
        "umount /usr/local",
    ),
    "an /opt without programs": Obstacle(
        "mount --bind /opt /opt && mount -o remount,bind,noexec /opt",
        "/opt is mounted with noexec, so no program can run from /opt/etcd",
        "run `mount -o remount,exec",
        "umount /opt",
    ),
    "a file in the place of a directory": Obstacle(
        "echo >/etc/etcd",
        "/etc/etcd is not a directory, but etcd's configuration must be stored there",
        "move it away",
        "rm /etc/etcd",
    ),
    "a user that is root": Obstacle(
        "sed -i.kept /^etcd:/d /etc/passwd && echo etcd:x:0:0::/:/bin/sh >>/etc/passwd",
        "the user etcd has the ID 0",
        "remove or rename that user",
        "mv /etc/passwd.kept /etc/passwd",
    ),
    "a drop-in that starts something else": Obstacle(
        _DROP_IN.format("/etc/systemd/system/etcd.service.d", "ExecStart=\\nExecStart=/bin/true"),
        "/etc/systemd/system/etcd.service.d/old.conf would change how etcd.service starts"
        " (ExecStart)",
        "rm /etc/systemd/system/etcd.service.d/old.conf; systemctl daemon-reload",
        _REMOVE.format("/etc/systemd/system/etcd.service.d"),
    ),
    "a drop-in for all services": Obstacle(
        _DROP_IN.format("/run/systemd/system/service.d", "User=nobody"),
        "/run/systemd/system/service.d/old.conf would change how etcd.service starts (User)",
        "ln -s /dev/null /etc/systemd/system/etcd.service.d/old.conf",
        _REMOVE.format("/run/systemd/system/service.d"),
    ),
    # As Debian's installer writes it.
    "an own name on 127.0.1.1": Obstacle(
        "echo '127.0.1.1 etcd-a.example etcd-a # etcd-node test' >>/etc/hosts",
        "the name etcd-a.example resolves to 127.0.1.1 on this machine",
        "delete etcd-a.example from the line of 127.0.1.1 in /etc/hosts",
        "sed -i '/etcd-node test/d' /etc/hosts",
        {"address": "etcd-a.example"},
    ),
    "an own name on 127.0.0.1": Obstacle(
        "echo '127.0.0.1 localhost2 etcd-a # etcd-node test' >>/etc/hosts",
        "the name etcd-a resolves to 127.0.0.1 on this machine",
        "delete etcd-a from the line of 127.0.0.1",
        "sed -i '/etcd-node test/d' /etc/hosts",
        {"address": "etcd-a"},
    ),
    "a quota above the disk's size": Obstacle(
        "",
        "etcd's quota is 1048576000 MiB, but the disk of /data/etcd has only ",
        "lower etcd_quota, or set etcd_data to a directory on a larger disk",
        options={"quota": str(1000 << 40)},
    ),
    "data in memory": Obstacle(
        "mkdir -p /data && mount -t tmpfs -o size=2g none /data",
        "/data/etcd is on a tmpfs, which is empty after a reboot",
        "set etcd_data to a directory on a disk",
        "umount /data",
    ),
    "a disk that is not mounted": Obstacle(
        "mkdir -p /data && echo '/dev/vdz /data ext4 defaults 0 0 # etcd-node test' >>/etc/fstab",
        "/etc/fstab lists a disk for /data, but it is not mounted",
        "run `mount /data` on that machine",
        "sed -i '/etcd-node test/d' /etc/fstab",
    ),
}


@pytest.fixture
def single(cluster: Cluster) -> Members:
    members = cluster(1)
    members.send_program(1)
    return members


@pytest.mark.parametrize("case", OBSTACLES)
def test_preflight_reports_what_would_keep_etcd_from_running(single: Members, case: str) -> None:
    obstacle = OBSTACLES[case]
    single.shell(1, obstacle.script or ":")
    try:
        code, output = single.preflight(**obstacle.options)
    finally:
        single.shell(1, obstacle.undo)
    assert (code, output.count("\n  - ")) == (1, 1), output
    problem, _, fix = output.partition("\n  - ")[2].partition(". Fix: ")
    assert obstacle.problem in problem
    assert obstacle.fix in fix


UNUSUAL_NODES = {
    "a group without its user": "groupadd --system etcd",
    "a user in another group, locked and expired": (
        "useradd --system --gid daemon --expiredate 1970-01-02 etcd && passwd -q -l etcd"
    ),
    "a user in another group, beside one of its own": (
        "groupadd etcd && useradd --gid daemon --groups adm etcd"
    ),
    "a parent that only a group may enter": (
        "groupadd wheel2; useradd --system --groups wheel2 etcd; mkdir -p /data"
        " && chgrp wheel2 /data && chmod 750 /data"
    ),
    "a masked unit": "ln -s /dev/null /etc/systemd/system/etcd.service",
}
_PROXY = (
    "systemctl set-environment HTTPS_PROXY=http://127.0.0.1:9 HTTP_PROXY=http://127.0.0.1:9"
    " https_proxy=http://127.0.0.1:9 ALL_PROXY=http://127.0.0.1:9"
)


def test_etcd_runs_on_nodes_with_unusual_users_units_and_proxies(cluster: Cluster) -> None:
    """Each member has another kind of node, and all have a proxy for all services."""
    members = cluster(len(UNUSUAL_NODES))
    for seq, (case, script) in enumerate(UNUSUAL_NODES.items(), 1):
        members.shell(seq, f"{_PROXY} && {script}")
        members.send_program(seq)
        code, output = members.preflight(seq=seq)
        assert (code, "warning" in output) == (0, False), (case, output)
    in_parallel(members.prepare, members.seqs)
    in_parallel(lambda seq: members.join(seq, founders=members.seqs), members.seqs)
    eventually("all members are healthy", members.is_healthy)
    for seq, case in enumerate(UNUSUAL_NODES, 1):
        assert members.shell(seq, "stat -c '%U %G' /data/etcd") == "etcd etcd", case


def test_preflight_only_warns_about_harmless_drop_ins(single: Members) -> None:
    path = "/etc/systemd/system/etcd.service.d"
    single.shell(1, _DROP_IN.format(path, "MemoryMax=1G\\nNice=1"))
    code, output = single.preflight()
    single.shell(1, _REMOVE.format(path))
    assert code == 0
    assert f"warning: etcd-1: {path}/old.conf changes etcd.service (MemoryMax, Nice)" in output


def test_preflight_only_warns_about_a_quota_above_the_free_space(single: Members) -> None:
    free = int(single.shell(1, "df -Pm / | awk 'NR == 2 { print $4 }'"))
    size = int(single.shell(1, "df -Pm / | awk 'NR == 2 { print $2 }'"))
    if size - free < 2048:
        pytest.skip("the disk is almost empty")
    code, output = single.preflight(quota=str((free + 1024) << 20))
    assert code == 0
    assert f"warning: etcd-1: etcd's quota is {free + 1024} MiB, but only " in output
    code, output = single.preflight(quota=str(1 << 30))
    assert (code, "warning" in output) == (0, False)


def test_preflight_only_warns_about_new_problems_of_a_running_member(cluster: Cluster) -> None:
    single = cluster(1).bootstrap()
    path = "/etc/systemd/system/etcd.service.d"
    single.shell(1, _DROP_IN.format(path, "ExecStartPre=/bin/true"))
    code, output = single.preflight(quota=str(1000 << 40))
    single.shell(1, _REMOVE.format(path))
    assert code == 0, output
    assert "old.conf changes etcd.service (ExecStartPre)" in output
    assert "warning: etcd-1: etcd's quota is" in output


def test_preflight_without_options_checks_all_clusters_of_the_node(cluster: Cluster) -> None:
    single = cluster(1)
    single.send_program(1)
    done = single.lab.exec(single.node(1), "/usr/local/sbin/etcd-node", "preflight", check=False)
    assert done.returncode == 0, done.stderr
    assert without_slow_disk(done.stdout).startswith("preflight passed ("), done.stdout
    single.claim(1)
    other = Members(single.lab, 1, "other", client_port=2479, peer_port=2480, data_dir="/srv/other")
    other.claim(1)
    before = single.shell(1, "find /etc/etcd /run/etcd-node /data /srv | sort", check=False)
    done = single.lab.exec(single.node(1), "/usr/local/sbin/etcd-node", "preflight", check=False)
    assert done.returncode == 0, done.stderr
    lines = without_slow_disk(done.stdout).splitlines()
    assert [line.split(":")[0] for line in lines[:2]] == ["etcd-1", "other-1"], done.stdout
    single.shell(1, f"sed -i 's/{SUBNET}.10/{SUBNET}.99/' /etc/etcd/other/claim")
    done = single.lab.exec(single.node(1), "/usr/local/sbin/etcd-node", "preflight", check=False)
    assert done.returncode == 1
    assert "etcd-1: preflight passed" in done.stdout
    assert "preflight failed for other-1" in done.stderr
    assert single.shell(1, "find /etc/etcd /run/etcd-node /data /srv | sort", check=False) == before
