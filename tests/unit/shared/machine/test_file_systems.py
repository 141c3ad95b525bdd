"""Only the listed file systems are local, for the nodes and for the state's locks."""

from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest

from etcd_component.shared.machine.file_systems import find_remote_type
from etcd_component.state.local import locks


@pytest.mark.parametrize(
    ("mounts", "expected"),
    [
        ([], "unknown"),
        ([("/", "overlay")], ""),
        ([("/", "newfs")], "newfs"),
        ([("/", "ext4"), ("/mnt/ab", "nfs4")], ""),
        ([("/", "nfs4"), ("/mnt", "ext4")], ""),
        ([("/mnt", "ext4"), ("/", "nfs4")], ""),
        ([("/mnt", "nfs4"), ("/", "ext4")], "nfs4"),
        ([("/mnt", "autofs"), ("/mnt", "xfs")], ""),
        ([("/mnt", "xfs"), ("/mnt", "ceph")], "ceph"),
        ([("/mnt/a", "xfs"), ("/mnt", "ceph")], "ceph"),
    ],
)
def test_the_visible_mount_decides(mounts, expected):
    assert find_remote_type(Path("/mnt/a/etcd"), mounts) == expected


@pytest.mark.parametrize(
    ("kind", "is_local"),
    [("apfs", True), ("wslfs", True), ("zfs", True), ("smbfs", False), ("drvfs", False)],
)
def test_the_locks_use_the_same_list(monkeypatch, tmp_path, kind, is_local):
    table = [SimpleNamespace(mountpoint="/", fstype=kind)]
    monkeypatch.setattr(psutil, "disk_partitions", lambda **_: table)
    assert locks._is_on_local_disk(tmp_path) == is_local
