"""`defrag` and `disarm` in a cluster: when the member pauses, and when it must not."""

import pytest

from etcd_component.agent.decide.turn import VALIDITY
from etcd_component.agent.defrag import at_start
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.member.turns.restart_lock import Turn
from etcd_component.agent.runtime import markers
from etcd_component.etcd_api.errors import EtcdError
from etcd_component.shared.adoption.adoption_record import NodeAdoption
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.defrag.full_member import FULL, IN_USE, LOADED, SIZE
from tests.unit.agent.fake_cluster import QUOTA, UNIT, listed
from tests.unit.helpers.codes import Code

pytestmark = pytest.mark.usefixtures("joined")


def test_a_leader_transfers_first_and_frees_the_turn_afterwards(etcd):
    etcd.leader = 1
    etcd.run("defrag", compact_to=5)
    assert etcd.changes == ["compaction", "transfer-leadership 2", "defragment"]
    with Turn(etcd.instance, 0, holder="etcd-2") as turn:
        turn.take()
        assert turn.is_held


def test_a_member_that_is_elected_again_is_not_paused(etcd):
    etcd.leader = 1
    etcd.answer("maintenance/transfer-leadership", {})
    etcd.refuses("defrag", "it has become the leader")


def test_the_leadership_returns_to_its_zone(etcd, joined):
    etcd.leader = 1
    joined.write(etcd.paths.preferred_leaders, "ours\netcd-1\n")
    etcd.run("defrag")
    assert etcd.changes == ["transfer-leadership 2", "defragment", "transfer-leadership 1"]


def lose_leader(etcd):
    etcd.metrics[3].update(etcd_server_has_leader=0)


NO_LEADER = Code("defrag-voter-without-leader", name="etcd-3")
TROUBLES = [
    (Code("defrag-voter-unreachable", name="etcd-3"), lambda etcd: etcd.down.add(3)),
    (NO_LEADER, lose_leader),
    (
        Code("defrag-in-progress", name="etcd-3"),
        lambda etcd: etcd.metrics[3].update(etcd_disk_defrag_inflight=1),
    ),
    (Code("member-not-ready", name="etcd-3"), lambda etcd: etcd.answer("/readyz", "failed", at=3)),
]


@pytest.mark.parametrize(("trouble", "cause"), TROUBLES)
def test_a_cluster_in_trouble_gets_no_more_work(etcd, trouble, cause):
    cause(etcd)
    etcd.after(LOADED, lambda: etcd.changes.append("read the database"))
    etcd.refuses("defrag", trouble, compact_to=5)


@pytest.mark.parametrize("revision", [0, 5])
def test_trouble_that_begins_while_the_database_is_read_is_noticed(etcd, revision):
    etcd.after(LOADED, lambda: lose_leader(etcd))
    etcd.refuses("defrag", NO_LEADER, compact_to=revision)


def test_a_member_is_not_paused_during_the_turn_of_another(etcd):
    etcd.turn_holder = "etcd-3"
    etcd.refuses("defrag", "etcd-3 still holds the restart lock")


def test_a_member_is_not_paused_if_no_majority_confirms_its_turn(etcd):
    etcd.fail("lease/keepalive")
    etcd.refuses("defrag", "no majority of the voters has confirmed")


def test_a_member_is_not_paused_if_its_turn_expires_during_the_leader_transfer(etcd):
    etcd.leader = 1
    etcd.after("transfer-leadership 2", lambda: etcd.sleep(VALIDITY))
    etcd.refuses("defrag", Code("turn-not-confirmed"), after=["transfer-leadership 2"])


def test_a_member_that_its_cluster_does_not_list_is_refused(etcd):
    del etcd.members[1]
    etcd.refuses("defrag", "not a running member")


def test_a_corrupt_cluster_is_refused_without_the_advice_to_try_again(etcd):
    etcd.alarms.append((3, "CORRUPT"))
    etcd.refuses("defrag", "CORRUPT.*`etcd-cluster status` shows the fix")


def test_the_copy_must_fit_on_the_disk(etcd, joined):
    for number in etcd.members:
        etcd.metrics[number] = {SIZE: 500 << 20, IN_USE: 100 << 20}
    joined.free_mib = 173
    etcd.refuses("defrag", "needs 174 MiB")


def test_a_failed_compaction_ends_the_run_unless_another_member_did_it(etcd):
    etcd.fail("kv/compaction")
    with pytest.raises(EtcdError):
        etcd.run("defrag", compact_to=5)
    assert etcd.changes == []
    etcd.answer("kv/compaction", EtcdError("required revision has been compacted"))
    etcd.run("defrag", compact_to=5)
    assert etcd.changes == ["defragment"]


def test_the_only_member_is_defragmented_although_it_leads(etcd):
    etcd.members, etcd.leader = {1: etcd.members[1]}, 1
    etcd.run("defrag")
    assert etcd.changes == ["defragment"]


def test_the_login_waits_for_the_defragmentation_of_a_run_that_was_killed(etcd):
    def finish():
        etcd.metrics[1].clear()
        etcd.answer("auth/authenticate", None)

    etcd.metrics[1]["etcd_disk_defrag_inflight"] = 1
    etcd.fail("auth/authenticate")
    etcd.after("/metrics", finish)
    etcd.run("defrag")
    assert etcd.changes == ["defragment"]


# ---- by a restart


@pytest.mark.parametrize(("size", "changes"), [((1 << 20) - 1, []), (1 << 20, ["restart"])])
def test_a_learner_is_restarted_only_if_that_can_reclaim_space(etcd, size, changes):
    etcd.members[1]["isLearner"], etcd.metrics[1][SIZE] = True, size
    etcd.run("defrag")
    assert etcd.changes == changes


def test_a_learner_is_not_restarted_during_its_move(etcd):
    etcd.members[1]["isLearner"] = True
    markers.begin_move(etcd.paths, "10.0.0.9")
    etcd.refuses("defrag", "not restarted while its peer URL changes")


def test_a_member_that_is_not_ready_after_its_restart_ends_the_sweep(etcd):
    etcd.members[1]["isLearner"] = True
    before = etcd.paths.configuration.read_text()
    etcd.crashing.add(UNIT)
    etcd.refuses("defrag", "was restarted .* and is not ready", after=["restart"])
    assert etcd.paths.configuration.read_text() == before


# ---- the alarm


@pytest.mark.parametrize(("number", "advice"), [(1, "for live data"), (3, "Fix that and run")])
def test_the_alarm_stays_raised_while_a_member_is_full(etcd, number, advice):
    etcd.alarms, etcd.metrics[number] = [(number, "NOSPACE")], FULL
    etcd.refuses("disarm", f"stays raised: etcd-{number} uses .*{advice}")


@pytest.mark.parametrize(("percent", "warns"), [(74, False), (76, True), (85, True)])
def test_the_content_is_named_wherever_the_status_advises_a_higher_quota(
    etcd, capsys, percent, warns
):
    etcd.metrics[1] = dict.fromkeys((SIZE, IN_USE), QUOTA * percent // 100)
    etcd.run("disarm")
    assert ("for live data" in "".join(capsys.readouterr())) == warns


def test_a_member_without_metrics_is_not_taken_for_one_with_room(etcd):
    etcd.fail("/metrics", at=1)
    etcd.refuses("disarm", "etcd-1 does not answer")


def test_a_learner_is_not_restarted_under_its_former_unit(etcd):
    markers.note_adoption(etcd.paths, NodeAdoption("ab"))
    with pytest.raises(Refusal, match="not restarted before it is adopted"):
        at_start.restart(etcd.instance, EtcdClient(etcd.paths.pki), 1)
    assert etcd.changes == []


def test_no_restart_is_preferred_with_a_configuration_that_was_edited_by_hand(etcd):
    markers.note_start(etcd.paths, at_start.start.start_inputs(etcd.paths))
    assert at_start.changes_nothing_else(etcd.paths, etcd.state)
    etcd.paths.configuration.write_text(etcd.paths.configuration.read_text() + "]")
    assert not at_start.changes_nothing_else(etcd.paths, etcd.state)


def test_a_member_that_has_not_announced_itself_is_refused(etcd):
    etcd.members[1] = listed(1, started=False)
    etcd.refuses("defrag", Code("defrag-of-non-member"))


def test_a_node_without_the_timer_keeps_no_record(etcd):
    etcd.run("defrag")
    assert etcd.changes == ["defragment"]
    assert not etcd.paths.defrag_record.exists()
