"""Faults of a member's disk and system, most for the length of a `with` block."""

from __future__ import annotations

import contextlib
import math
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from dev.driver.run import command_line
from dev.lab import Lab, cgroups, check
from dev.nodes.inspection import shell
from dev.waiting import eventually

_FEW_INODES = """set -e
systemctl stop etcd
mv /data/etcd /data/moved
mkdir /data/etcd
mount -t tmpfs -o size=4g,nr_inodes=200 small /data/etcd
cp -a /data/moved/. /data/etcd
rm -r /data/moved
mkdir /data/etcd/many
(cd /data/etcd/many; touch $(seq 200)) 2>/dev/null || :
systemctl start --no-block etcd
"""
_FULL = """set -e
cp -a {0} {0}.moved
mount -t tmpfs -o size=1m small {0}
cp -a {0}.moved/. {0}
rm -r {0}.moved
! cat /dev/zero >{0}/filler
"""
_SILENT_SERVER = """set -e
[ -e /dev/fuse ] || mknod /dev/fuse c 10 229
systemd-run -q --unit silent-server sh -c 'exec 3<>/dev/fuse
mount -i -c -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0,allow_other silent /data/etcd
exec sleep infinity'
timeout 20 sh -c 'until grep -q ^silent /proc/mounts; do sleep 0.1; done'
"""


def etcd_process(lab: Lab, number: int) -> int:
    """The ID of etcd's process on this node, as the host sees it."""
    (etcd,) = (
        process.pid
        for process in cgroups.members(lab.naming, number)
        if Path(command_line(process.pid).split("\0")[0]).name == "etcd"
    )
    return etcd


def power_off(lab: Lab, number: int) -> None:
    """Kill a node. Its processes die one by one, so etcd goes first and cannot outlast sshd."""
    shell(lab, number, "systemctl kill --signal=KILL etcd; systemctl stop etcd", check=False)
    lab.kill(number)


@contextlib.contextmanager
def slow_disk(lab: Lab, number: int, seconds: float) -> Iterator[None]:
    """Delay each fdatasync of etcd on this node by so many seconds, as an overloaded disk does."""
    etcd = etcd_process(lab, number)
    delay = f"inject=fdatasync:delay_enter={round(seconds * 1_000_000)}"
    with subprocess.Popen(
        [strace(), "-f", "-qq", "-o/dev/null", "-etrace=fdatasync", f"-e{delay}", f"-p{etcd}"]
    ) as tracing:
        try:
            status = Path(f"/proc/{etcd}/status")
            eventually(
                "strace has attached or ended",
                lambda: tracing.poll() is not None or "TracerPid:\t0" not in status.read_text(),
                math.inf,
                pause=0.05,
            )
            yield
            assert tracing.poll() is None, "strace ended, so the disk was not slow all the time"
        finally:
            tracing.terminate()


def strace() -> str:
    """The name of the program, which is installed if it is missing."""
    check.install(lambda: [] if shutil.which("strace") else ["strace"], print)
    return "strace"


@contextlib.contextmanager
def no_inodes(lab: Lab, number: int) -> Iterator[None]:
    """Restart etcd on a disk with much space and no inode. Its data stays on that disk."""
    shell(lab, number, _FEW_INODES)
    try:
        yield
    finally:
        shell(lab, number, "rm -r /data/etcd/many")


@contextlib.contextmanager
def full_directory(lab: Lab, number: int, path: str) -> Iterator[None]:
    """Move a small directory to a disk without a free block. Its files stay on that disk."""
    shell(lab, number, _FULL.format(path))
    try:
        yield
    finally:
        shell(lab, number, f"rm {path}/filler")


@contextlib.contextmanager
def hanging_disk(lab: Lab, number: int) -> Iterator[None]:
    """Cover the data with a file system whose server, the unit `silent-server`, never answers."""
    try:
        shell(lab, number, _SILENT_SERVER)
        yield
    finally:
        shell(lab, number, "systemctl stop silent-server; umount -c -l /data/etcd")


@contextlib.contextmanager
def hanging_program(lab: Lab, number: int, name: str) -> Iterator[None]:
    """Let each call of a program, such as `systemctl`, hang for half a minute."""
    file = f"/usr/local/bin/{name}"
    shell(lab, number, f"cat >{file}; chmod +x {file}", stdin="#!/bin/sh\nexec sleep 30\n")
    try:
        yield
    finally:
        shell(lab, number, f"rm {file}")
