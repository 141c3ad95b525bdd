"""Data directories behind symlinks are checked, created and deleted at the target of the link."""

from __future__ import annotations

import pytest

from tests.node.conftest import Cluster
from tests.node.members import Members

FAST = "/data/fast"
ALL = ("--remove-data", "--remove-software")


def linked(cluster: Cluster, target: str = f"{FAST}/etcd", link: str = "/data/etcd") -> Members:
    single = cluster(1)
    single.send_program(1)
    single.shell(1, f"mkdir -p {FAST} && ln -s {target} {link}")
    return single


@pytest.mark.slow
def test_symlink_to_a_foreign_directory_is_refused(cluster: Cluster) -> None:
    single = linked(cluster)
    single.shell(
        1, f"mkdir -p {FAST}/etcd && echo mine >{FAST}/etcd/photo && chmod 755 {FAST}/etcd"
    )
    refused = single.claim(1, check=False)
    assert refused.returncode == 1
    assert f"{FAST}/etcd is not empty and does not belong to this instance" in refused.stderr
    assert (
        single.shell(1, f"stat -c '%U %a' {FAST}/etcd; cat {FAST}/etcd/photo") == "root 755\nmine"
    )


@pytest.mark.parametrize("link", ["to a directory", "dangling", "to a parent"])
@pytest.mark.slow
def test_uninstall_deletes_the_data_behind_a_symlink_and_keeps_the_link(
    cluster: Cluster, link: str
) -> None:
    single = cluster(1)
    single.shell(1, f"mkdir -p {FAST}")
    if link == "to a parent":
        single.data_dir = "/data/link/etcd"
        single.shell(1, f"ln -s {FAST} /data/link")
    else:
        single.shell(1, f"ln -s {FAST}/etcd /data/etcd")
    if link == "to a directory":
        single.shell(1, f"mkdir {FAST}/etcd")
    before = single.shell(1, "find /data | sort")
    single.bootstrap()
    assert single.shell(1, f"stat -c '%U %a' {FAST}/etcd; ls {FAST}/etcd") == "etcd 700\nmember"
    assert "is claimed" in single.claim(1).stdout

    output = single.uninstall(1, *ALL).stdout
    assert f"Its data in {FAST}/etcd was deleted." in output
    assert single.shell(1, "find /data | sort") == before


def test_changed_symlink_is_refused_and_no_data_is_deleted(cluster: Cluster) -> None:
    single = linked(cluster).bootstrap()
    single.shell(1, "mkdir /data/slow && echo mine >/data/slow/photo; systemctl stop etcd")
    single.shell(1, "ln -sfn /data/slow /data/etcd")
    refused = single.put_config(1, check=False)
    assert refused.returncode == 1
    assert f"/data/etcd resolves to /data/slow, but resolved to {FAST}/etcd" in refused.stderr
    assert single.shell(1, "stat -c %U /data/slow") == "root"
    refused = single.claim(1, check=False)
    assert f"but etcd-1 has its data in {FAST}/etcd" in refused.stderr

    output = single.uninstall(1, *ALL).stdout
    assert "/data/etcd resolves to /data/slow, but its data was in" in output
    assert f"{FAST}/etcd: nothing was deleted" in output
    assert single.shell(1, f"cat /data/slow/photo; ls {FAST}/etcd") == "mine\nmember"


@pytest.mark.parametrize(
    ("script", "message"),
    [
        ("ln -s /data/b /data/etcd; ln -s /data/etcd /data/b", "cannot be resolved: the link"),
        ("ln -s / /data/etcd", "/data/etcd is the system directory /"),
        ("ln -s /home /data/etcd", "/data/etcd is the system directory /home"),
        ("ln -s /srv /data/etcd", "/data/etcd is the system directory /srv"),
        ("ln -s /run/etcd-data /data/etcd", "/data/etcd is the system directory /run/etcd-data"),
        ("echo >/data/file; ln -s /data/file /data/etcd", "/data/file is not a directory"),
    ],
)
@pytest.mark.slow
def test_broken_symlinks_and_links_to_system_directories_are_refused(
    cluster: Cluster, script: str, message: str
) -> None:
    single = cluster(1)
    single.send_program(1)
    single.shell(1, f"mkdir -p /data; {script}")
    refused = single.claim(1, check=False)
    assert refused.returncode == 1
    assert message in refused.stderr
    assert single.shell(1, "ls -d /etc/etcd", check=False) == ""


def test_uninstall_keeps_a_data_directory_that_contains_a_mount(cluster: Cluster) -> None:
    single = cluster(1).bootstrap()
    single.shell(1, "mkdir -p /data/photos /data/etcd/more && echo mine >/data/photos/one")
    single.shell(1, "mount --bind /data/photos /data/etcd/more")
    output = single.uninstall(1, *ALL).stdout
    content = single.shell(1, "cat /data/photos/one; umount /data/etcd/more")
    assert content == "mine"
    assert "Its data remains in /data/etcd, because /data/etcd/more is mounted there" in output


@pytest.mark.slow
def test_two_clusters_cannot_share_a_directory_through_a_symlink(cluster: Cluster) -> None:
    single = cluster(1)
    single.send_program(1)
    single.claim(1)
    single.shell(1, "mkdir -p /data/etcd && ln -s /data/etcd /data/other")
    other = Members(
        single.lab, 1, "other", client_port=2479, peer_port=2480, data_dir="/data/other"
    )
    refused = other.claim(1, check=False)
    assert "is /data/etcd, which cannot be shared with /data/other" in refused.stderr
