"""Joining a cluster with a long history, with much data or with a stopped voter."""

from __future__ import annotations

import base64
import http.client
import json

import pytest

from tests.node.conftest import Cluster
from tests.node.members import Members, in_parallel

pytestmark = pytest.mark.slow

MIB = 1024 * 1024
VALUE = base64.b64encode(bytes(MIB)).decode()


def write(members: Members, keys: range, value: str = "AA==") -> None:
    """Put many keys quickly, over one connection."""
    connection, token = members.connect(1), members.token(1)
    headers = {"Authorization": token} if token else {}
    for key in keys:
        body = {"key": base64.b64encode(b"key %d" % key).decode(), "value": value}
        connection.request("POST", "/v3/kv/put", json.dumps(body), headers)
        assert read_response(connection).startswith(b'{"header"')
    connection.close()


def read_response(connection: http.client.HTTPSConnection) -> bytes:
    return connection.getresponse().read()


def test_member_joins_an_old_cluster_without_new_writes(cluster: Cluster) -> None:
    """Unaided, etcd would announce the new member forever, see `agent/lifecycle/learner.py`."""
    two = cluster(2)
    two.prepare_all()
    two.join(1, founders=[1])
    write(two, range(5200))

    assert "joined the cluster; runs, voter" in two.join(2, founders=[1]).stdout
    assert two.roles() == {"etcd-1": "voter", "etcd-2": "voter"}
    assert int(two.status(2)["raftAppliedIndex"]) > 5000


def test_join_reports_the_progress_of_a_large_transfer(cluster: Cluster) -> None:
    two = cluster(2)
    two.prepare_all()
    two.join(1, founders=[1])
    write(two, range(32), VALUE)
    # Limit the bandwidth, so that the transfer is long enough for progress messages.
    two.shell(1, "tc qdisc add dev eth0 root tbf rate 32mbit burst 256kb latency 50ms")
    try:
        output = two.join(2, founders=[1]).stdout
    finally:
        two.shell(1, "tc qdisc del dev eth0 root", check=False)

    assert "MiB of the cluster's data" in output
    assert "joined the cluster; runs, voter" in output
    assert two.roles() == {"etcd-1": "voter", "etcd-2": "voter"}
    assert int(two.status(2)["dbSize"]) > 32 * MIB


def test_join_is_refused_while_a_voter_is_down_and_demotes_no_voter(cluster: Cluster) -> None:
    four = cluster(4).bootstrap([1, 2, 3])
    four.stop(3)
    four.waits = {"distrust": 2}
    refused = four.join(4, founders=[1, 2, 3], check=False)

    assert refused.returncode == 1
    assert "These voters do not answer: etcd-3 at" in refused.stderr
    assert "No changes were made" in refused.stderr
    assert not four.has_process(4)
    four.waits = {}
    in_parallel(lambda seq: four.join(seq, founders=[1, 2, 3]), [3, 4])
    assert sorted(four.roles()) == ["etcd-1", "etcd-2", "etcd-3", "etcd-4"]

    process = four.pid(2)
    refused = four.join(2, "--learner", check=False)

    assert refused.returncode == 1
    assert "etcd-2 is a voter, and etcd cannot demote a voter to a learner" in refused.stderr
    assert set(four.roles().values()) == {"voter"}
    assert four.pid(2) == process
