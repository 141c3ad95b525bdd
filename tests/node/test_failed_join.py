"""The next bootstrap cleans up after an attempt that formed no cluster."""

from __future__ import annotations

import pytest

from dev.authority import Authority
from tests.node.conftest import Cluster
from tests.node.members import in_parallel

pytestmark = pytest.mark.slow


def test_failed_bootstrap_can_be_retried_with_other_founders(cluster: Cluster) -> None:
    three = cluster(3)
    three.prepare_all()
    first_attempt = three.join(1, founders=[1, 2, 3])
    assert "etcd-2, etcd-3 have not begun yet" in first_attempt.stdout

    first, second = in_parallel(lambda seq: three.join(seq, founders=[1, 2]), [1, 2])
    assert "a failed join attempt was cleaned up" in first.stdout
    assert "cleaned up" not in second.stdout
    assert three.roles() == {"etcd-1": "voter", "etcd-2": "voter"}
    assert "member.attempt-" in three.shell(1, f"ls {three.instance(1).data_dir}")

    # The member belongs to a cluster now, so another list of founders changes nothing.
    again = three.join(1, founders=[1, 3])
    assert "cleaned up" not in again.stdout
    assert three.roles() == {"etcd-1": "voter", "etcd-2": "voter"}


def test_failed_bootstrap_can_be_retried_with_other_directory_ports_and_ca(
    cluster: Cluster,
) -> None:
    two = cluster(2)
    two.prepare_all()
    assert "etcd-2 has not begun yet" in two.join(1, founders=[1, 2]).stdout

    two.authority = Authority(name="right CA")
    two.put_certificate(1)
    two.data_dir, two.peer_port = "/data/right", 3380
    two.prepare_all()
    in_parallel(lambda seq: two.join(seq, founders=[1, 2]), [1, 2])
    assert two.roles() == {"etcd-1": "voter", "etcd-2": "voter"}
    # Data that etcd wrote is kept; an empty directory is deleted.
    assert two.shell(1, "ls /data/etcd").startswith("member.attempt-")
    assert two.shell(2, "ls /data") == "right"


def test_cleanup_of_a_failed_bootstrap_keeps_foreign_files(cluster: Cluster) -> None:
    two = cluster(2)
    two.prepare_all()
    two.shell(2, "mkdir /data/etcd/postgres && touch /data/etcd/postgres/PG_VERSION")
    two.data_dir = "/data/right"
    two.prepare_all()
    in_parallel(lambda seq: two.join(seq, founders=[1, 2]), [1, 2])
    assert two.roles() == {"etcd-1": "voter", "etcd-2": "voter"}
    assert two.shell(2, "ls -A /data/etcd /data/etcd/postgres").split()[-1] == "PG_VERSION"
    assert two.shell(1, "ls /data") == "right"
