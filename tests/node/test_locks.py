"""Other users of a machine cannot block etcd-node and etcd-monitor with file locks."""

from __future__ import annotations

import contextlib
import subprocess
import time
from collections.abc import Iterator

import pytest

from dev.waiting import eventually
from tests.node.conftest import Cluster
from tests.node.members import Members

pytestmark = pytest.mark.slow

# Locks every file that the user `nobody` can open below these directories.
_LOCK_ALL = """
setpriv --reuid=nobody --regid=nogroup --clear-groups sh -c '
  for file in $(find "$@" -readable 2>/dev/null); do flock "$file" sleep 40 & done
  touch /tmp/locked; wait' sh "$@"
"""


@contextlib.contextmanager
def files_locked_by_another_user(members: Members, *directories: str) -> Iterator[None]:
    members.shell(1, "rm -f /tmp/locked")
    command = members.lab.exec_command(10, ["sh", "-c", _LOCK_ALL, "sh", *directories])
    with subprocess.Popen(command):
        try:
            eventually(
                "the files are locked", lambda: members.shell(1, "ls /tmp/locked", check=False)
            )
            time.sleep(0.5)
            yield
        finally:
            members.shell(1, "pkill -u nobody sleep; pkill -u nobody sh; :", check=False)


def test_file_locks_of_other_users_do_not_block_commands(one: Members) -> None:
    directories = ("/run/etcd-node", "/etc/etcd", "/opt/etcd", "/usr/local/sbin")
    with files_locked_by_another_user(one, *directories):
        assert one.shell(1, "pgrep -u nobody flock | wc -l") != "0", "nothing is locked"
        for output in (one.access(), one.put_binary(1), one.put_config(1)):
            assert "waiting for another" not in output.stdout
    assert one.shell(1, "find /run/etcd-node/locks ! -user root") == ""


def test_only_root_can_enter_the_lock_directory(one: Members) -> None:
    assert one.shell(1, "stat -c '%U %a' /run/etcd-node/locks") == "root 700"
    # The exporter, which has no privileges, reads the metrics in this directory.
    assert one.shell(1, "stat -c '%U %a' /run/etcd-node") == "root 755"


@pytest.mark.parametrize("change", ["chmod 755", "chown nobody"])
def test_lock_directory_that_others_can_enter_is_refused(one: Members, change: str) -> None:
    one.shell(1, f"{change} /run/etcd-node/locks")
    refused = one.access(check=False)
    assert refused.returncode == 1
    assert "/run/etcd-node/locks is not a directory of root with mode 700" in refused.stderr
    one.shell(1, "rm -r /run/etcd-node/locks")
    assert one.access().returncode == 0


def test_file_locks_of_other_users_do_not_block_the_monitor(cluster: Cluster) -> None:
    single = cluster(1)
    single.send_program(1, path="/root/etcd-monitor")
    files = "echo '--- end' | /root/etcd-monitor files --kind dashboards"
    try:
        single.shell(1, f"mkdir /etc/etcd-monitor; echo ours >/etc/etcd-monitor/owner; {files}")
        with files_locked_by_another_user(single, "/run/etcd-monitor", "/etc/etcd-monitor"):
            assert "waiting for another" not in single.shell(1, files)
        assert "was removed from this machine" in single.shell(
            1, "/root/etcd-monitor uninstall --yes"
        )
        assert single.shell(1, "ls -d /run/etcd-monitor", check=False) == ""
    finally:
        single.shell(
            1, "rm -rf /root/etcd-monitor /run/etcd-monitor /etc/etcd-monitor", check=False
        )
