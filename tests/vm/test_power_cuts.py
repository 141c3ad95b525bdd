"""What was reported as done survives a power cut, and what was interrupted can be run again."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest

from dev.driver.stack import Stack
from dev.vm.image import HOST
from dev.vm.machine import Machine
from tests.vm.client import SECONDS, etcdctl

# Without KVM, a step takes ten times as long.
pytestmark = pytest.mark.timeout(3600)

KEPT = (
    "/etc/etcd /etc/systemd/system /etc/passwd /etc/group /opt/etcd /usr/local/sbin"
    " /home/admin/.etcd-node"
)


def listing(paths: str) -> str:
    """A script that prints names, owners and checksums. The fence writes members-seen any time."""
    line = r"-printf '%p %y %m %U:%G %l\n'"
    return (
        f"find {paths} ! -name '*members-seen*' {line} -type f -exec cksum {{}} +\n"
        f"find /data/etcd -maxdepth 1 {line}\n"
    )


def cut_when(vm: Machine, condition: str, command: Callable[[], object]) -> None:
    """Cut the power as soon as a shell condition is true while the command runs, and boot."""
    script = f"echo ready; until {condition}; do sleep 0.2; done >/dev/null 2>&1; echo now\n"
    with (
        subprocess.Popen(vm.ssh(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as ssh,
        ThreadPoolExecutor() as pool,
    ):
        ssh.stdin.write(script)
        ssh.stdin.close()
        assert ssh.stdout.readline() == "ready\n"
        interrupted = pool.submit(command)
        interrupted.add_done_callback(lambda _: ssh.kill())
        assert ssh.stdout.readline() == "now\n", interrupted.result()
        vm.cut_power()
        ssh.kill()
        vm.boot()
        print(interrupted.result())


def cut_and_compare(vm: Machine, more: str = "") -> None:
    """Cut the power and boot: the product's files are the same, and an unflushed one is lost."""
    script = listing(f"{KEPT} {more}")
    before = vm.run(f"rm -f /root/unflushed\n{script}echo written >/root/unflushed")
    vm.cut_power()
    vm.boot()
    assert vm.run("cat /root/unflushed 2>/dev/null || :") == ""
    assert sorted(vm.run(script).splitlines()) == sorted(before.splitlines())
    for unit in ("etcd.service", "etcd_fence.service", "etcd_backup.timer"):
        vm.run(f"timeout {SECONDS} sh -c 'until systemctl is-active {unit}; do sleep 2; done'")


def cut_up_when(vm: Machine, stack: Stack, condition: str) -> None:
    cut_when(vm, condition, lambda: stack.up(check=False, seconds=SECONDS).text)


def test_machine_is_small_and_hardened(vm: Machine) -> None:
    assert vm.run("blockdev --getsize64 /dev/vda") == f"{8 * 2**30}\n"
    assert vm.run("sysctl -n user.max_user_namespaces") == "0\n"
    assert "Default: deny (incoming)" in vm.run("ufw status verbose")


def test_preflight_says_how_to_open_the_firewall(vm: Machine, stack: Stack) -> None:
    closed = stack.preflight()
    advice = re.findall(r"`(ufw allow .*?)`", closed.text)
    assert advice, closed.text
    vm.run("; ".join([*advice, "sync"]).replace("ADDRESS", HOST))
    opened = stack.preflight()
    assert opened.status == 0, opened.text
    assert "ufw" not in opened.text


def test_creation_continues_after_cuts_and_survives_one(vm: Machine, stack: Stack) -> None:
    cut_up_when(
        vm, stack, "ls /opt/etcd/versions/.new-*/release/bin/etcd || ls /opt/etcd/versions/3*"
    )
    cut_up_when(vm, stack, "[ -d /data/etcd/member/wal ]")
    print(stack.up(seconds=SECONDS).text)
    cut_and_compare(vm)
    assert etcdctl(vm, stack, "put", "key", "backed up") == "OK"


def test_backup_continues_after_a_cut_and_survives_one(vm: Machine, stack: Stack) -> None:
    stored = "ls /var/backups/etcd | wc -l"
    before = int(vm.run(stored))
    cut_when(vm, f"[ $({stored}) -gt {before} ]", lambda: stack.action("backup", check=False))
    (name,) = set(re.findall(r"(\S+) is stored in", stack.action("backup")))
    cut_and_compare(vm, f"/var/backups/etcd/{name}.*")


def test_restore_continues_after_cuts_and_survives_one(vm: Machine, stack: Stack) -> None:
    etcdctl(vm, stack, "put", "key", "written after the backup")
    stack.edit(etcd_restore={"from": "latest", "number": 1})
    cut_up_when(vm, stack, "[ -e /etc/etcd/etcd/restore-prepared ]")
    cut_up_when(vm, stack, "ls -d /data/etcd/member.before-restore-1-*")
    print(stack.up(seconds=SECONDS).text)
    cut_and_compare(vm)
    assert etcdctl(vm, stack, "get", "key", "--print-value-only") == "backed up"
    assert len(vm.run("ls -d /data/etcd/member.before-restore-1-*").split()) == 1
