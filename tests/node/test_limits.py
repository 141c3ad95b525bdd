"""Time limits of runs, the lock between them, and the secrecy of passwords."""

from __future__ import annotations

import json
import socket
import subprocess
import time

import pytest

from dev.waiting import eventually
from tests.node.conftest import SUBNET, Cluster
from tests.node.members import PASSWORD, Members, credentials

pytestmark = pytest.mark.slow

SHORT_LIMIT: dict[str, float] = {"limit": 3}


def test_unresponsive_mirror_ends_the_run_after_the_time_limit(cluster: Cluster) -> None:
    single = cluster(1)
    single.send_program(1)
    single.claim(1)
    single.waits = SHORT_LIMIT
    with socket.create_server((single.lab.naming.gateway, 0)) as silent:
        port = silent.getsockname()[1]
        single.version = "3.6.17"
        timed_out = single.put_binary(
            1, "--url", f"http://{SUBNET}.1:{port}/etcd", "--sha256-amd64", "0" * 64, check=False
        )

    assert timed_out.returncode == 124
    last = timed_out.stderr.strip().splitlines()[-1]
    assert f"gave up after 3 s while fetching http://{SUBNET}.1:{port}/etcd; it is safe" in last
    # No incomplete download remains.
    assert ".new" not in single.shell(1, "ls -A /opt/etcd/versions")


def test_unresponsive_etcd_ends_the_run_after_the_time_limit(cluster: Cluster) -> None:
    single = cluster(1).bootstrap()
    single.waits = SHORT_LIMIT
    single.shell(1, "systemctl kill -s STOP etcd")
    timed_out = single.access(check=False)
    single.shell(1, "systemctl kill -s CONT etcd")

    assert timed_out.returncode == 124
    assert (
        f"gave up after 3 s while setting up access at https://{SUBNET}.10:2379" in timed_out.stderr
    )
    assert "the end of `journalctl -u etcd.service`:" in timed_out.stderr
    single.waits = {}
    assert single.access().returncode == 0


def test_a_second_run_waits_for_the_first(cluster: Cluster) -> None:
    single = cluster(1).bootstrap()
    single.shell(1, "systemctl kill -s STOP etcd")
    first = single.begin(1, "access", stdin=credentials())
    lock = "/run/etcd-node/locks/etcd.lock"
    eventually(
        "the first run holds the lock",
        lambda: single.shell(1, f"flock -n {lock} true || echo held"),
    )
    second = single.begin(1, "access", stdin=credentials())
    time.sleep(4)  # the second run reports the wait only after some seconds
    single.shell(1, "systemctl kill -s CONT etcd")
    output = [run.communicate(timeout=60)[0] for run in (first, second)]

    assert (first.returncode, second.returncode) == (0, 0)
    assert "waiting for another etcd-node" not in output[0]
    assert "waiting for another etcd-node that runs on this machine" in output[1]
    assert "authentication is enabled" in output[1]


def test_lock_file_deleted_during_the_wait_is_created_again(cluster: Cluster) -> None:
    single = cluster(1).bootstrap()
    lock = "/run/etcd-node/locks/etcd.lock"
    script = f"exec 9>{lock}; flock 9; touch /tmp/held; sleep 2; rm {lock}"
    single.shell(1, "rm -f /tmp/held")
    command = single.lab.exec_command(10, ["sh", "-c", script])
    with subprocess.Popen(command):
        eventually("the lock is held", lambda: single.shell(1, "ls /tmp/held", check=False))
        single.access()

    assert single.shell(1, f"ls {lock}")


# Searches all that other users can see of the processes, again and again. The pattern is in a file,
# so that the search does not find its own command line.
_SEARCH_PROCESSES = r"""
rm -f /tmp/stop /tmp/hits; touch /tmp/hits
while [ ! -e /tmp/stop ]; do
  cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ 2>/dev/null | grep -aoF -f /tmp/needle >>/tmp/hits
done
"""


@pytest.fixture
def watched(cluster: Cluster) -> Members:
    """Two prepared instances, and the pattern to search for on the second node."""
    members = cluster(2)
    members.prepare_all()
    members.shell(2, "cat >/tmp/needle", stdin="$ecret")
    return members


def test_passwords_never_appear_in_processes_journal_or_files(watched: Members) -> None:
    watched.join(1, founders=[1])
    watched.access(1)
    command = watched.lab.exec_command(11, ["sh", "-c", _SEARCH_PROCESSES])
    with subprocess.Popen(command):
        watched.join(2, founders=[1])
        watched.access(2)
        watched.change(snapshot_count=9999)
        watched.rollout(2)
        for password in (PASSWORD, f"{PASSWORD}2"):
            login = json.dumps({"name": "app", "password": password})
            watched.run(2, "declare", "--user", "app", stdin=f"{credentials()}{login}\n")
        watched.run(2, "status")
        output = watched.leave(2).stdout
        hits = watched.shell(2, "cat /tmp/hits")
        # Prove that the search finds a password on a command line.
        watched.shell(2, "sh -c 'sleep 1; :' 'a $ecret'")
        result = watched.shell(2, "cat /tmp/hits; touch /tmp/stop")

    assert hits == ""
    assert "$ecret" in result
    assert "$ecret" not in output
    assert watched.shell(2, "journalctl | grep -F -f /tmp/needle", check=False) == ""
    directories = "/etc /opt /run /var/log /var/tmp /data /usr/local /root"
    assert watched.shell(2, f"grep -rlaF -f /tmp/needle {directories}", check=False) == ""
