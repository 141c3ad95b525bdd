"""Defragmentation on nodes: a cluster runs out of space, and much goes wrong in its recovery."""

from __future__ import annotations

import itertools
import json
import re
from datetime import datetime

import pytest

from dev.lab.releases import VERSIONS
from dev.waiting import eventually
from tests.node.conftest import Cluster
from tests.node.defragmentation import (
    JOURNAL,
    MIB,
    QUOTA,
    alarm,
    by_rule,
    encoded,
    fill,
    hanging_defragmentation,
    install_rule,
    on_request,
    spans_in,
)
from tests.node.members import VERSION, Members, credentials, in_parallel

SMALL_DISK = """set -e
systemctl stop etcd
cp -a /data/etcd /data/copy
mount -t tmpfs -o size=400m tmpfs /data/etcd
cp -a /data/copy/. /data/etcd
systemctl start etcd
fallocate -l $(($(df -B1 --output=avail /data/etcd | tail -1) - 30000000)) /data/etcd/filler
"""


def defragmentations(members: Members, seq: int) -> list[tuple[datetime, datetime]]:
    """Start and end of each one that etcd has logged as finished."""
    return spans_in(members.shell(seq, JOURNAL))


@pytest.mark.slow
def test_a_full_cluster_recovers_by_rule_despite_faults(cluster: Cluster) -> None:
    members = cluster(4, learners=frozenset({4}), options=QUOTA).bootstrap([1, 2, 3], access=True)
    members.join(4)
    in_parallel(lambda seq: install_rule(members, seq), members.seqs)
    members.put(1, "/kept", "yes")
    fill(members, "/pg/main/status")
    members.shell(2, SMALL_DISK)
    members.make_leader(2)

    refuse_while_unhealthy(members)
    kill_in_the_middle(members)
    # The history is kept, so nothing can be reclaimed. The timer tries that once.
    for _ in range(2):
        assert "is history, which etcd_compaction_retention keeps" in by_rule(members, 1)
    assert len(defragmentations(members, 1)) == 1
    run_all_timers_at_once(members)
    finish_in_the_sandbox(members)


def refuse_while_unhealthy(members: Members) -> None:
    """A voter is away, and then there is another alarm."""
    members.waits = {"gate": 1}
    members.stop(3)
    assert "etcd-1 is not defragmented: etcd-3 does not answer" in by_rule(members, 1)
    members.shell(3, "systemctl start etcd")
    alarm(members, "ACTIVATE", memberID="7", alarm="CORRUPT")
    assert "the alarm CORRUPT is raised" in on_request(members, 1)
    alarm(members, "DEACTIVATE", memberID="7", alarm="CORRUPT")
    assert defragmentations(members, 1) == []
    members.waits = {}


def kill_in_the_middle(members: Members) -> None:
    """The agent is killed, and the others still wait. Then the member is killed."""
    leftovers = "ls /data/etcd/member/snap | grep db.tmp"
    with hanging_defragmentation(members, 3):
        running = members.begin(3, "defrag", stdin=credentials())
        eventually("it has begun", lambda: members.shell(3, leftovers, check=False), 120)
        members.kill_program(3, "defrag")
        running.communicate()
        members.waits = {"busy": 0}
        assert "etcd-3 is being defragmented" in on_request(members, 1)
        members.waits = {}
        members.shell(3, f"kill -9 {(killed := members.pid(3))}")
    eventually("it is back", lambda: members.pid(3) != killed and members.is_active(3))
    assert members.shell(3, leftovers, check=False) == ""


def run_all_timers_at_once(members: Members) -> None:
    """One disk is full, and one alarm is of a member that has left."""
    alarm(members, "ACTIVATE", memberID="7", alarm="NOSPACE")
    revision = members.status(1)["header"]["revision"]
    members.call(1, "kv/compaction", {"revision": revision, "physical": True}, members.token(1))
    members.shell(3, "rm -f /var/lib/etcd-node/etcd/defrag.json")
    printed = in_parallel(lambda seq: by_rule(members, seq), members.seqs)
    assert "the defragmentation of etcd-2 needs" in printed[1], printed
    assert ["MiB reclaimed" in text for text in printed] == [True, False, True, True], printed
    assert alarm(members, "GET") == {"NOSPACE"}
    assert 'etcd_node_defrag_failures{cls="etcd",ins="etcd-2"' in members.run(2, "metrics").stdout
    facts = [json.loads(members.run(seq, "facts").stdout) for seq in (2, 4)]
    assert facts[0]["defrag"][0]["failures"] == 1
    assert (facts[1]["runs_the_files"], facts[1]["is_composed"]) == (True, True)


def finish_in_the_sandbox(members: Members) -> None:
    """The last member runs from its service, hands over, and disarms."""
    members.make_leader(2)
    members.shell(2, "rm /data/etcd/filler; systemctl start etcd_defrag.service", check=False)
    log = members.shell(2, "journalctl --sync; journalctl -u etcd_defrag -o cat")
    assert "took over as leader" in log, log
    assert alarm(members, "GET") == set(), log
    assert "header" in members.put(1, "/again", "yes")
    assert members.get(3, "/kept") == "yes"
    spans = sorted(span for seq in members.seqs for span in defragmentations(members, seq))
    assert len(spans) >= 5
    assert all(first[1] < second[0] for first, second in itertools.pairwise(spans)), spans


@pytest.mark.parametrize("version", [each for each in VERSIONS if each != VERSION])
def test_a_single_member_names_what_fills_it_and_compacts_if_asked(
    cluster: Cluster, version: str
) -> None:
    members = cluster(1, version=version, options=QUOTA).bootstrap(access=True)
    install_rule(members, 1, compact=True)
    members.put(1, "/small/key", "1")
    fill(members, "/app/blobs/{}")

    advice = by_rule(members, 1)
    assert re.search(r"largest prefixes: /app/blobs/ 1\d MiB, /small/ .*raise etcd_quota", advice)
    assert "no defragmentation is due" in by_rule(members, 1)
    assert "for live data" in on_request(members, 1, "disarm")

    body = {"key": encoded("/app/"), "range_end": encoded("/app0")}
    members.call(1, "kv/deleterange", body, members.token(1))
    assert "the alarm NOSPACE is disarmed" in by_rule(members, 1)
    assert members.get(1, "/small/key") == "1"
    assert len(defragmentations(members, 1)) == 2

    members.run(1, "defrag-config", "--remove")
    places = "/etc/systemd/system /etc/etcd /var/lib"
    assert members.shell(1, f"find {places} -name '*defrag*'") == ""


@pytest.mark.slow
def test_a_member_with_the_keys_of_kubernetes_is_restarted(cluster: Cluster) -> None:
    members = cluster(3).bootstrap(access=True)
    for key in ("/large/1", "/large/2"):
        members.put(1, key, "x" * MIB)
    before = members.pid(1)
    assert "etcd-1: defragmented" in on_request(members, 1)
    assert members.pid(1) == before

    members.put(1, "/registry/namespaces/kube-system", "")
    assert "etcd-1: restarted and defragmented" in on_request(members, 1)
    assert members.pid(1) != before
