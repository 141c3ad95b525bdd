"""Changes of the ports of running members."""

from __future__ import annotations

import pytest

from dev.clients.writer import Writer
from tests.node.conftest import Cluster
from tests.node.members import Members, in_parallel

pytestmark = pytest.mark.slow


def urls(members: Members) -> set[str]:
    answer = members.call(1, "cluster/member/list", token=members.token(1))
    return {
        url for member in answer["members"] for url in (*member["peerURLs"], *member["clientURLs"])
    }


def test_rollout_changes_both_ports_without_lost_writes(three: Members) -> None:
    three.make_leader(2)
    access = three.client()
    three.client_port, three.peer_port = 2389, 2390
    new_client = three.client()
    access.urls.extend(new_client.urls)
    in_parallel(three.put_config, three.seqs)
    with Writer(access) as writer:
        output = [three.rollout(seq).stdout for seq in three.seqs]

    assert all("the cluster knows it at https://" in text for text in output)
    assert not writer.lost()
    assert three.is_healthy()
    assert urls(three) == {
        url
        for seq in three.seqs
        for url in (three.instance(seq).peer_url, three.instance(seq).client_url)
    }
    before = three.pids()
    for seq in three.seqs:
        assert "no restart" in three.rollout(seq).stdout
    assert three.pids() == before


def test_interrupted_change_of_the_peer_port_is_completed(three: Members) -> None:
    former, three.peer_port = three.peer_port, 2392
    three.put_config(1)
    body = {"ID": _id(three), "peerURLs": [three.instance(1).peer_url]}
    three.call(2, "cluster/member/update", body, three.token(2))

    assert "restarted" in three.rollout(1).stdout
    three.peer_port = former
    three.put_config(1)
    # A stopped member starts with the new port and announces it afterwards.
    three.stop(1)
    three.peer_port = 2391
    three.put_config(1)
    assert "the cluster knows it at" in three.rollout(1).stdout
    assert three.instance(1).peer_url in urls(three)


def _id(members: Members) -> str:
    answer = members.call(2, "cluster/member/list", token=members.token(2))
    (result,) = (member["ID"] for member in answer["members"] if member["name"] == "etcd-1")
    return str(result)


def test_another_host_in_the_peer_url_is_refused(cluster: Cluster) -> None:
    single = cluster(1).bootstrap()
    single.addresses = lambda _: single.lab.address(3)
    refused = single.put_config(1, check=False)

    assert refused.returncode == 1
    assert "cannot change its initial-advertise-peer-urls" in refused.stderr
