"""A separate lab for these tests."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from dev.lab import Lab
from dev.lab.cache import locked
from dev.lab.processes import find

CHECKOUT = Path(__file__).parents[2]

Ssh = Callable[..., "subprocess.CompletedProcess[str]"]


@pytest.fixture(scope="session")
def one_run_at_a_time(lab_or_fail: None) -> Iterator[None]:
    """A lock, because test runs in other checkouts use the same lab names."""
    with locked(Path("/run/lock/etcd-lab-tests.lock")):
        yield


@pytest.fixture(scope="module")
def lab(one_run_at_a_time: None) -> Iterator[Lab]:
    """Two running nodes."""
    lab = Lab.named("labtest", "10.10.12", say=print)
    lab.down()
    try:
        lab.up(2)
        yield lab
    finally:
        lab.down()


@pytest.fixture
def ssh(lab: Lab) -> Ssh:
    """Logs in as the site file describes, with strict host key checking."""

    def log_in(
        user: str, address: str, command: str, seconds: int = 30
    ) -> subprocess.CompletedProcess[str]:
        options = {
            "BatchMode": "yes",
            "ConnectTimeout": str(seconds),
            "GlobalKnownHostsFile": "/dev/null",
            "IdentitiesOnly": "yes",
            "StrictHostKeyChecking": "yes",
            "UserKnownHostsFile": str(lab.known_hosts),
        }
        arguments = [f"-o{name}={value}" for name, value in options.items()]
        return subprocess.run(
            ["ssh", "-F", "none", "-i", lab.private_key, *arguments, f"{user}@{address}", command],
            capture_output=True,
            text=True,
            check=False,
            timeout=seconds + 60,
        )

    return log_in


def start_lab_command(*arguments: str) -> subprocess.Popen[str]:
    """Start the command line of the lab as a process of its own."""
    return subprocess.Popen(
        [sys.executable, "-m", "dev.lab", *arguments],
        cwd=CHECKOUT,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )


def traces(lab: Lab) -> list[str]:
    """All files, mounts, network interfaces, firewall rules and processes of the lab."""
    names = lab.naming
    result = [str(path) for path in (lab.home, Path(f"/run/etcd-lab/{names.name}.lock"))]
    # Unlike a glob, `os.walk` passes over the groups that other labs remove meanwhile.
    result += [f"{group}/etcd-lab-{names.name}" for group, _, _ in os.walk("/sys/fs/cgroup")]
    result = [path for path in result if Path(path).exists()]
    for directory, prefix in (
        ("/run/netns", names.namespace_prefix),
        ("/sys/class/net", names.bridge),
        ("/run/systemd/nspawn/propagate", names.namespace_prefix),
    ):
        result += [str(path) for path in Path(directory).glob(f"{prefix}*")]
    mounts = Path("/proc/self/mountinfo").read_text().splitlines()
    result += [
        line for line in mounts if f"etcd-lab-{names.name}" in line or f"{lab.home}/" in line
    ]
    for table in ("filter", "nat"):
        rules = subprocess.run(
            ["iptables-save", "-t", table], capture_output=True, text=True, check=False
        ).stdout
        result += [line for line in rules.splitlines() if names.chain in line]
    for entry in Path("/proc").iterdir():
        if entry.name.isdigit() and (process := find(int(entry.name))) and process.alive:
            try:
                command = (entry / "cmdline").read_text()
            except OSError:
                continue
            if f"{lab.home}/" in command or names.namespace_prefix in command:
                result.append(command)
    return result
