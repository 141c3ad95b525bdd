"""What depends on the release of etcd: each minor version, and the oldest release of the lab."""

from __future__ import annotations

import pytest

from dev.lab.releases import OLDEST, VERSIONS
from dev.waiting import eventually
from etcd_component.etcd_api import versions
from tests.node.authentication import (
    assert_refuses_only_revoked_certificates,
    assert_restarts_and_accepts_signed_tokens,
)
from tests.node.conftest import Cluster
from tests.node.defragmentation import encoded, hanging_defragmentation, on_request
from tests.node.members import Members, credentials
from tests.node.metrics import assert_exports_the_used_metrics

pytestmark = pytest.mark.slow

LEFTOVERS = "ls /data/etcd/member/snap | grep db.tmp"


@pytest.fixture(scope="module", autouse=True)
def oldest(lab):
    lab.add_release(OLDEST)


@pytest.mark.parametrize("version", [OLDEST, *VERSIONS])
def test_the_agent_knows_the_faults_of_a_release(cluster: Cluster, version: str) -> None:
    members = cluster(4, version=version, learners=frozenset({4})).bootstrap([1, 2, 3], access=True)
    members.join(4)

    is_listed = "members" in members.call(1, "cluster/member/list")
    assert is_listed == versions.lists_members_without_login(version)
    defragment_the_leader(members)
    change_the_peer_port_of_the_learner(members)


def defragment_the_leader(members: Members) -> None:
    for _ in range(4):
        members.put(1, "/large", "x" * 1_000_000)
    members.call(1, "kv/deleterange", {"key": encoded("/large")}, members.token(1))
    revision = members.put(1, "/kept", "yes")["header"]["revision"]
    members.make_leader(2)
    pid = members.pid(2)

    printed = on_request(members, 2, "defrag", "--compact-to", revision)
    assert "took over as leader" in printed, printed
    assert "MiB reclaimed" in printed, printed
    assert (members.pid(2) != pid) == versions.defragments_unsafely(members.version)
    assert int(members.status(2)["dbSize"]) < 1_000_000
    assert members.get(2, "/kept") == "yes"
    assert "no restart" in members.rollout(2).stdout


def change_the_peer_port_of_the_learner(members: Members) -> None:
    member_id, members.peer_port = members.member_id(4), 2390
    members.put_config(4)
    done = members.rollout(4, check=False)
    assert members.roles()["etcd-4"] == "learner"
    if not versions.forgets_learner_in_update(members.version):
        assert members.member_id(4) == member_id, done.stderr
        return
    assert "the learner etcd-4 cannot get another peer URL" in done.stderr
    body = {"ID": member_id, "peerURLs": [members.instance(4).peer_url]}
    members.call(1, "cluster/member/update", body, members.token(1))
    assert members.roles()["etcd-4"] == "voter", "the refusal is not needed"


@pytest.mark.parametrize("version", [OLDEST, *VERSIONS])
def test_a_killed_defragmentation_leaves_no_file(cluster: Cluster, version: str) -> None:
    single = cluster(1, version=version).bootstrap(access=True)
    single.put(1, "/kept", "yes")
    with hanging_defragmentation(single, 1):
        running = single.begin(1, "defrag", stdin=credentials())
        eventually("it has begun", lambda: single.shell(1, LEFTOVERS, check=False), 120)
        single.shell(1, f"kill -9 {(killed := single.pid(1))}")
    running.communicate()
    eventually("it is back", lambda: single.pid(1) != killed and single.is_active(1))
    assert single.shell(1, LEFTOVERS, check=False) == ""
    assert single.get(1, "/kept") == "yes"


def test_the_oldest_release_signs_tokens(cluster: Cluster) -> None:
    assert_restarts_and_accepts_signed_tokens(cluster, OLDEST)


def test_the_oldest_release_refuses_revoked_certificates(cluster: Cluster, tmp_path) -> None:
    assert_refuses_only_revoked_certificates(cluster, OLDEST, tmp_path)


def test_the_oldest_release_has_the_metrics(cluster: Cluster) -> None:
    assert_exports_the_used_metrics(cluster, OLDEST)
