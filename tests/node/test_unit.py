"""The systemd unit of etcd."""

from __future__ import annotations

import json
import re

import pytest

from dev.waiting import eventually
from tests.node.conftest import SUBNET, Cluster
from tests.node.members import Members

pytestmark = pytest.mark.slow


def show(members: Members, name: str) -> str:
    return members.shell(1, f"systemctl show -p {name} --value etcd")


def test_the_unit_is_hardened(three: Members) -> None:
    verdict = three.shell(1, "systemd-analyze security --no-pager etcd.service").splitlines()[-1]
    match = re.search(r"Overall exposure level for etcd.service: ([\d.]+)", verdict)
    assert match, verdict
    assert float(match[1]) <= 2.0


def test_etcd_runs_as_its_own_user_with_its_own_data(three: Members) -> None:
    assert three.shell(1, f"ps -o user= -p {three.pid(1)}") == "etcd"
    assert three.shell(1, "stat -c '%a %U' /data/etcd /data/etcd/member") == "700 etcd\n700 etcd"
    # The user etcd owns no directory in which root writes, so it cannot plant symlinks there.
    assert (
        three.shell(
            1, "find /etc/etcd /run/etcd-node /opt/etcd -user etcd | grep -v /pki-", check=False
        )
        == ""
    )


def test_etcd_is_restarted_after_it_was_killed(three: Members) -> None:
    killed = three.pid(1)
    three.shell(1, f"kill -9 {killed}")
    eventually("etcd is back", lambda: three.is_active(1) and three.pid(1) not in (0, killed))
    eventually("the cluster is healthy", three.is_healthy)
    # systemd started it with the current files, so the rollout has nothing to do.
    assert "no restart" in three.rollout(1).stdout


def test_systemd_starts_etcd_without_limits(three: Members) -> None:
    assert show(three, "StartLimitIntervalUSec") == "0"
    assert show(three, "TimeoutStartUSec") == "infinity"
    assert show(three, "Restart") == "on-failure"
    assert show(three, "OOMScoreAdjust") == "-1000"
    assert three.shell(1, "systemctl is-enabled etcd") == "enabled"


def test_etcdctl_needs_no_flags_but_a_password(three: Members) -> None:
    assert "user name is empty" in three.shell(1, "etcdctl member list 2>&1", check=False)
    password = three.shell(
        1, "env ETCDCTL_USER=root ETCDCTL_PASSWORD=x etcdctl member list 2>&1; true"
    )
    assert "invalid user ID or password" in password
    # A flag on the command line overrides the default settings.
    other = three.shell(
        1,
        f"etcdctl --endpoints https://{SUBNET}.99:2379 --dial-timeout 1s \
      --command-timeout 1s endpoint status 2>&1; true",
    )
    assert f"{SUBNET}.99" in other
    assert "conflicting" not in other


def test_journal_entries_are_json_with_the_labels_of_the_metrics(
    three: Members,
) -> None:
    result = three.shell(2, "journalctl CLS=etcd INS=etcd-2 _COMM=etcd -n 20 -o json").splitlines()
    assert len(result) == 20
    lines = [json.loads(line) for line in result]
    assert {(line["IP"], line["JOB"]) for line in lines} == {(f"{SUBNET}.11", "etcd")}
    assert all({"level", "ts", "msg"} <= json.loads(line["MESSAGE"]).keys() for line in lines)
    assert "No entries" in three.shell(2, "journalctl CLS=etcd INS=etcd-1 -n 1")


def test_members_ignore_a_proxy_for_all_services(cluster: Cluster) -> None:
    two = cluster(2)
    proxies = " ".join(
        f"{name}=http://127.0.0.1:9" for name in ("HTTPS_PROXY", "https_proxy", "HTTP_PROXY")
    )
    directory = "/etc/systemd/system.conf.d"
    # With a configuration file, etcd ignores the variables ETCD_*.
    text = f"[Manager]\nDefaultEnvironment={proxies} ETCD_NAME=another ETCD_DATA_DIR=/nowhere\n"
    try:
        for seq in two.seqs:
            two.shell(seq, f"mkdir -p {directory}; cat >{directory}/proxy.conf", stdin=text)
            two.shell(seq, "systemctl daemon-reexec")
        two.bootstrap(access=True)
        assert two.is_healthy()
        environment = two.shell(1, f"tr '\\0' '\\n' </proc/{two.pid(1)}/environ")
        assert "ETCD_NAME=another" in environment
        assert "127.0.0.1:9" not in environment
    finally:
        for seq in two.seqs:
            two.shell(seq, f"rm -rf {directory}; systemctl daemon-reexec")


_CLIENT = """cd /etc/systemd/system
printf '[Unit]\\nAfter=etcd.service\\n[Service]\\nExecStart=sleep infinity\\n' >foreign.service
printf '[Unit]\\nJobRunningTimeoutSec=3s\\n' >etcd.service.d/short.conf
systemctl add-wants -q multi-user.target foreign.service
sync"""
_NO_CLIENT = """cd /etc/systemd/system
systemctl stop foreign
rm foreign.service */foreign.service etcd.service.d/short.conf
systemctl daemon-reload"""


def test_the_boot_ends_without_a_quorum_and_etcd_goes_on_waiting(cluster: Cluster) -> None:
    members = cluster(3).bootstrap()
    # A node of an earlier release gets the drop-in with the new agent, and is not restarted.
    members.shell(1, "rm -r /etc/systemd/system/etcd.service.d; systemctl daemon-reload")
    assert "multi-user.target" in show(members, "Before")
    before = members.pid(1)
    members.claim(1)
    assert "no restart" in members.rollout(1).stdout
    assert members.pid(1) == before
    assert json.loads(members.run(1, "facts").stdout)["drop_ins"] == []
    for seq in (1, 2):
        shown = members.shell(seq, "systemctl show -p Before,Conflicts,JobRunningTimeoutUSec etcd")
        assert "multi-user.target" not in shown
        assert shown.count("shutdown.target") == 2
        assert "JobRunningTimeoutUSec=1min 30s" in shown

    members.shell(1, _CLIENT)
    try:
        for seq in members.seqs:
            members.lab.kill(members.node(seq))
        members.lab.start(members.node(1))
        eventually("the boot has ended", lambda: not members.shell(1, "systemctl -q list-jobs"))
        units = members.shell(1, "systemctl is-active multi-user.target foreign etcd")
        assert units.split() == ["active", "active", "activating"]
        waiting = members.pid(1)
    finally:
        for seq in members.seqs:
            members.lab.start(members.node(seq))
        members.shell(1, _NO_CLIENT)
    eventually("etcd is ready", lambda: members.is_active(1))
    assert members.pid(1) == waiting
