"""Upgrades and downgrades of etcd while clients write: each is one edit and one `pulumi up`."""

from __future__ import annotations

import hashlib
import io
import re
import tarfile

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.clients.writer import LIGHT, Writer
from dev.driver.run import Outcome
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.lab.releases import ASCENDING, DEFAULT, architecture, archive_name
from dev.nodes.inspection import FIRST, processes, shell
from tests.live.conftest import Connect, inventory

pytestmark = pytest.mark.slow

NAMES = ("etcd-1", "etcd-2", "etcd-3")
SNAPSHOTS = "/var/lib/etcd-node/etcd"

_BROKEN = """\
#!/bin/sh
[ "$1" != --version ] || { echo "etcd Version: 3.7.9" && exit; }
echo "this release is broken" >&2
exit 1
"""


def assert_runs(stack: Stack, lab: Lab, client: EtcdctlClient, version: str) -> None:
    """All members run this version and report it."""
    client.assert_one_healthy_cluster(*NAMES)
    assert {status["version"] for status in client.statuses()} == {version}
    minor = version.rpartition(".")[0]
    for number in range(FIRST, FIRST + 3):
        output = shell(lab, number, "etcd-node status")
        assert f"{version}, serving {version}, cluster at {minor}.0" in output
        assert "are what the running process was started with" in output
    assert stack.up().changed == {}


def snapshots(lab: Lab) -> dict[str, list[str]]:
    """The snapshots on each node, by the instance's name."""
    return {
        name: shell(lab, FIRST + position, f"ls {SNAPSHOTS}", check=False).split()
        for position, name in enumerate(NAMES)
    }


def confirmed(outcome: Outcome, version: str) -> bool:
    minor = version.rpartition(".")[0]
    return f"etcd-3: all members run {version}, the cluster is at {minor}" in outcome.text


def test_upgrades_and_downgrades_through_all_minors_lose_no_write(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack(inventory(nodes, 3, etcd_version="3.5.35"))
    stack.up()
    client = connect(stack)
    cluster_id = client.assert_one_healthy_cluster(*NAMES)
    before = processes(nodes, 3)

    stack.edit(etcd_version="3.7.5")
    rejected = stack.preview(check=False)
    assert rejected.status != 0
    assert "cannot change etcd 3.5.35 to 3.7.5: etcd changes by one minor version" in rejected.text
    refused = stack.up(check=False)
    assert refused.status != 0
    assert "etcd changes by one minor version at a time" in refused.text
    assert processes(nodes, 3) == before
    assert not any(snapshots(nodes).values())

    with Writer(client.access(), LIGHT) as writer:
        stack.edit(etcd_version="3.6.16")
        preview = stack.preview()
        assert preview.text.count("+   --version 3.6.16") == 9, preview.text
        assert preview.changed == {"update": 9}
        leader = client.leader()
        assert confirmed(stack.up(), "3.6.16")
        assert snapshots(nodes) == {
            name: ["before-3.6.16-from-3.5.35.db"] if name == leader else [] for name in NAMES
        }

        for version in ASCENDING[2:]:
            stack.edit(etcd_version=version)
            stack.kill_up_when(" etcd-1-rollout updated ")
            assert confirmed(stack.up(), version)
            assert_runs(stack, nodes, client, version)

        for version in reversed(ASCENDING[:-1]):
            stack.edit(etcd_version=version)
            assert confirmed(stack.up(), version)
    print(
        f"{len(writer.acknowledged)} writes acknowledged, {writer.failed} attempts failed, "
        f"longest gap {writer.longest_gap() * 1000:.0f} ms"
    )
    assert not writer.lost()
    assert_runs(stack, nodes, client, "3.5.35")
    assert client.assert_one_healthy_cluster(*NAMES) == cluster_id


@pytest.fixture
def broken(lab: Lab) -> str:
    """The checksum of a broken release 3.7.9 on the lab's mirror, which only prints its version."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        for program in ("etcd", "etcdctl", "etcdutl"):
            entry = tarfile.TarInfo(f"etcd/{program}")
            entry.size, entry.mode = len(_BROKEN), 0o755
            archive.addfile(entry, io.BytesIO(_BROKEN.encode()))
    directory = lab.home / "archive" / "v3.7.9"
    directory.mkdir(exist_ok=True)
    (directory / archive_name("3.7.9")).write_bytes(packed.getvalue())
    return hashlib.sha256(packed.getvalue()).hexdigest()


def test_failed_upgrade_is_rolled_back_and_spares_the_other_members(
    three: Stack, lab: Lab, connect: Connect, broken: str
) -> None:
    before, config = processes(lab, 3), three.config
    three.edit(etcd_version="3.7.9", etcd_archive_sha256={architecture(): broken})
    failed = three.up(check=False)
    assert failed.status != 0
    assert "this release is broken" in failed.text
    assert f"etcd {DEFAULT} was restored and runs again" in failed.text
    assert processes(lab, 3)[1:] == before[1:]
    connect(three).assert_one_healthy_cluster(*NAMES)

    three.write(config)
    restored = three.up()
    assert not re.search(r"etcd-[23]: restarted", restored.text)
    assert_runs(three, lab, connect(three), DEFAULT)
    assert processes(lab, 3)[1:] == before[1:]
