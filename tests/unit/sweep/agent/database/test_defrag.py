"""Defragmentations on request and by rule, and the alarm NOSPACE."""

import pytest

from etcd_component.agent.etcd import observe
from etcd_component.model import Defrag
from etcd_component.render import defrag
from tests.unit.agent.defrag.full_member import IN_USE, SIZE
from tests.unit.agent.fake_cluster import QUOTA
from tests.unit.sweep.agent.database.cluster import COMPACTED
from tests.unit.sweep.harness import Permitted

LIVE = 10 << 20
OURS = "--owner ours --name etcd-1"


@pytest.fixture
def full(node, etcd):
    etcd.metrics[1] = {SIZE: QUOTA, IN_USE: LIVE, "etcd_debugging_mvcc_current_revision": 50}
    etcd.alarms.append((1, "NOSPACE"))


def is_cured(end):
    return (end[f"etcd {SIZE}"], end["etcd alarms"]) == (LIVE, [])


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node defrag")
def test_a_leader_compacts_hands_over_and_takes_back(node, full, sweep):
    node.etcd.leader = 1
    node.run(f"leader-zone {OURS} --voter etcd-1")
    end = sweep(node, node.command(f"defrag {OURS} --compact-to 40"))
    assert (is_cured(end), end[f"etcd {COMPACTED}"], end["etcd leader"]) == (True, 40, 1)


@pytest.mark.sweeps("etcd-node defrag")
def test_a_member_is_defragmented_by_a_restart(node, full, sweep):
    end = sweep(node, node.command(f"defrag {OURS} --by-restart"))
    assert is_cured(end)
    assert "defrag-threshold" in end["etcd.service runs with etcd.yaml"]
    assert end["etc/etcd/etcd/etcd.yaml"].content == node.paths.configuration.read_bytes()


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node defrag-if-due")
@pytest.mark.parametrize("client", ["patroni", "kubernetes"])
def test_the_timer_cures_a_full_member(node, full, sweep, monkeypatch, client):
    monkeypatch.setattr(observe, "clock_of", lambda *_: node.etcd.clock)
    node.etcd.auth.add(Defrag().user.name, "secret", "root")
    node.run(f"defrag-config {OURS}", defrag.settings(Defrag(), "secret", [client]))

    def later():
        node.etcd.clock += 3600
        node.run("defrag-if-due")

    history = Permitted(
        "snapshots/etcd/defrag.json",
        "the record has later times, and lacks the figures of a run that did not see its result",
        when=lambda _, found: b'"failures": 0, "error": "", "advice": ""' in found.content,
    )
    assert is_cured(sweep(node, node.command("defrag-if-due"), history, again=later))


@pytest.mark.sweeps("etcd-node disarm")
def test_the_alarms_of_members_with_room_are_disarmed(node, sweep):
    node.etcd.alarms += [(1, "NOSPACE"), (3, "NOSPACE")]
    assert sweep(node, node.command(f"disarm {OURS}"))["etcd alarms"] == []


@pytest.mark.sweeps("etcd-node space")
def test_the_members_are_surveyed(node, full, changes_nothing):
    changes_nothing(node, node.command(f"space {OURS}"))
