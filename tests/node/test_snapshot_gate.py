"""The snapshot before an upgrade to another minor version of etcd."""

from __future__ import annotations

import base64
import hashlib
import io
import tarfile

import pytest

from tests.node.conftest import Cluster
from tests.node.members import SHORT_WAITS, Members, credentials

pytestmark = pytest.mark.slow

SNAPSHOTS = "/var/lib/etcd-node/etcd"
SHORT_WAITS_AND_SURVEY = {**SHORT_WAITS, "survey": 2}


def _archive(version: str, digits: str) -> tuple[bytes, str]:
    """A fake release, and its SHA-256, whose first digit is one of `digits`."""
    for salt in range(1000):
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w:gz") as tar:
            for name in ("etcd", "etcdctl", "etcdutl"):
                text = f"#!/bin/sh\n# {salt}\necho 'etcd Version: {version}'\n".encode()
                entry = tarfile.TarInfo(f"etcd-v{version}/{name}")
                entry.size, entry.mode = len(text), 0o755
                tar.addfile(entry, io.BytesIO(text))
        digest = hashlib.sha256(archive.getvalue()).hexdigest()
        if digest[0] in digits:
            return archive.getvalue(), digest
    raise AssertionError("no such archive")


def install(members: Members, version: str, digits: str) -> str:
    """Install a fake release on the first node; return the names of the snapshots there."""
    content, digest = _archive(version, digits)
    path = f"/var/tmp/etcd-{version}.tar.gz"
    members.shell(1, f"rm -rf /opt/etcd/versions/{version} {SNAPSHOTS}")
    members.shell(1, f"base64 -d >{path}", stdin=base64.b64encode(content).decode())
    try:
        members.run(
            1,
            "binary",
            *("--version", version, "--method", "upload", "--archive", path),
            *("--sha256-amd64", digest, "--sha256-arm64", digest),
            stdin=credentials(),
        )
        return members.shell(1, f"ls {SNAPSHOTS} 2>/dev/null", check=False)
    finally:
        members.shell(1, f"rm -rf /opt/etcd/versions/{version} {path}")


@pytest.mark.parametrize("digits", ["012", "9abcdef"])
def test_snapshot_is_taken_only_before_a_minor_upgrade(three: Members, digits: str) -> None:
    """The first digit of the archive's checksum makes no difference."""
    three.make_leader(1)
    assert install(three, "3.6.99", digits) == ""
    assert install(three, "3.5.99", digits) == ""
    assert install(three, "3.7.99", digits) == "before-3.7.99-from-3.6.16.db"
    three.shell(1, f"rm -rf {SNAPSHOTS}")


UNREADABLE = {
    "fails": "echo 'cannot read it' >&2; exit 1",
    "prints nothing": "exit 0",
}


@pytest.mark.parametrize("fault", UNREADABLE)
def test_unreadable_snapshot_stops_the_upgrade(cluster: Cluster, fault: str) -> None:
    three = cluster(3, waits=SHORT_WAITS_AND_SURVEY).bootstrap(access=True)
    three.make_leader(1)
    before = three.pids()
    utility = "/opt/etcd/versions/3.6.16/bin/etcdutl"
    three.shell(
        1,
        f"mv {utility} {utility}.real; cat >{utility}; chmod 755 {utility}",
        stdin=f"#!/bin/sh\n{UNREADABLE[fault]}\n",
    )
    try:
        three.version = "3.7.5"
        refused = three.put_binary(1, check=False)
        assert refused.returncode == 1
        assert "etcdutl cannot read the snapshot" in refused.stderr
        assert three.shell(1, f"ls {SNAPSHOTS} 2>/dev/null", check=False) == ""
        # The rollout needs the snapshot as well and is refused.
        three.put_config(1)
        refused = three.rollout(1, check=False)
        assert refused.returncode == 1
        assert "etcdutl cannot read the snapshot" in refused.stderr
        assert three.pids() == before
        assert three.shell(1, "readlink /opt/etcd/clusters/etcd") == "../versions/3.6.16"
    finally:
        three.shell(1, f"mv {utility}.real {utility}")
    three.put_binary(1)
    assert "before-3.7.5" in three.shell(1, f"ls {SNAPSHOTS}")
