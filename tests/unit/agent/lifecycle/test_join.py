"""An instance is added as a learner only when the cluster has room for one."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest

from etcd_component.agent.etcd import membership
from etcd_component.agent.lifecycle import add_member
from etcd_component.agent.member.installation import config_file, software
from etcd_component.agent.runtime import markers
from etcd_component.etcd_api.errors import (
    AlreadyExists,
    AnswerTimeout,
    ApiError,
    ConnectTimeout,
    LearnerBusy,
)
from etcd_component.shared.io.output import Refusal
from tests.unit.agent import fake_cluster
from tests.unit.agent.fake_cluster import FOUNDERS, PEERS, UNIT, VERSION
from tests.unit.agent.fake_etcd import Answer, Call, FakeClient, instance, session
from tests.unit.helpers.codes import Code, refused_as

NO_SIGNALS: Any = SimpleNamespace(
    refuse_if_failed=lambda *_: None, timeout_error=lambda reason, _: Refusal(reason)
)


def add(client: FakeClient, seconds: float, peers: str = "") -> None:
    run: Any = SimpleNamespace(options=SimpleNamespace(peers=peers))
    add_member._add_learner(run, instance(), session(client, add=seconds), NO_SIGNALS)


@pytest.fixture(autouse=True)
def clock(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each pause takes a quarter of a second, and nothing else takes time."""
    pauses: list[float] = []
    time = SimpleNamespace(monotonic=lambda: len(pauses) / 4, sleep=pauses.append)
    for module in (add_member, membership):
        monkeypatch.setattr(module, "time", time)


def listed(number: int, *, learner: bool = False) -> Answer:
    name, url = f"etcd-{number}", f"https://m{number}:2380"
    return {"ID": str(number), "name": name, "peerURLs": [url], "isLearner": learner}


def joining(learner_lists: list[int], *errors: ApiError) -> FakeClient:
    """etcd with these numbers of learners in turn; an `add` fails with these errors first."""
    remaining = list(errors)

    def answer(call: Call) -> Answer:
        if call.method == "cluster/member/list":
            count = learner_lists.pop(0) if len(learner_lists) > 1 else learner_lists[0]
            return {"members": [listed(9), *(listed(n, learner=True) for n in range(count))]}
        if remaining:
            raise remaining.pop(0)
        return {}

    return FakeClient(answer)


def test_an_instance_waits_for_its_turn_before_each_request() -> None:
    client = joining([1, 1, 0, 1, 0], LearnerBusy("too many learner members in cluster"))
    add(client, 60)
    *before, last = client.methods
    assert last == "cluster/member/add"
    assert before.count("cluster/member/add") == 1
    assert before.count("cluster/member/list") == 5


@pytest.mark.parametrize(
    ("peers", "learners", "checks"),
    [
        # A member, and an instance whose URL comes later.
        ("a=https://m9:2380,b=https://two:2380", [0], 1),
        ("a=https://m7:2380", [0], 5),
        ("a=https://m7:2380,b=https://m8:2380", [0], 9),
        # Those that wait for the same learner must not all ask when it is promoted.
        ("a=https://m7:2380", [1] * 20 + [0], 25),
    ],
)
def test_each_instance_that_is_ahead_has_a_second_to_take_the_room(
    peers: str, learners: list[int], checks: int
) -> None:
    client = joining(learners)
    add(client, 60, peers)
    assert client.methods == [*["cluster/member/list"] * checks, "cluster/member/add"]


def test_an_instance_does_not_wait_for_itself_after_a_lost_answer() -> None:
    members = [listed(9)]

    def answer(call: Call) -> Answer:
        if call.method == "cluster/member/add":
            members.append({"ID": "1", **call.body})
            raise AnswerTimeout("no answer in time")
        return {"members": members, "token": "token"}

    client = FakeClient(answer)
    root = session(client)
    root.choose(["https://m9:2379"])
    run: Any = SimpleNamespace(options=SimpleNamespace(peers=""))
    add_member._add_learner(run, instance(), root, NO_SIGNALS)
    assert client.methods.count("cluster/member/add") == 1


def test_no_learner_is_requested_that_etcd_would_reject() -> None:
    """etcd stores a request before it rejects it."""
    client = joining([1] * 9 + [0])
    with pytest.raises(Refusal, match="etcd-1 cannot join until etcd-0 is a voter"):
        add(client, 0.01)
    assert "cluster/member/add" not in client.methods


def test_a_learner_whose_answer_was_lost_counts_as_added() -> None:
    client = joining([0], AlreadyExists("etcdserver: Peer URLs already exists"))
    add(client, 60)
    assert client.methods.count("cluster/member/add") == 1


# ---- the whole command

JOINS = ["add 1", "start", "restart", "promote 1"]


@pytest.fixture
def new(etcd):
    """The cluster before etcd-1 joins it."""
    etcd.make_new()
    return etcd


def test_a_new_instance_joins_as_a_learner_and_is_promoted(new):
    new.run("join", peers=PEERS, version=VERSION)
    assert new.changes == JOINS


def test_a_founder_does_not_bootstrap_while_another_is_unreachable(new):
    new.answer("/version", ConnectTimeout("no connection"))
    new.refuses("join", Code("bootstrap-peers-unreachable"), peers=PEERS, founders=FOUNDERS)


def test_a_founder_that_waits_for_the_others_asks_for_no_promotion(new):
    new.down = {2, 3}
    new.write_data()
    config_file.write_joining(new.paths, "new", FOUNDERS, "")
    new.is_starting = True
    assert new.run("join", founders=FOUNDERS).member == "waiting"
    assert not new.state.has_joined


def test_data_that_a_cluster_of_other_founders_depends_on_is_kept(etcd):
    config_file.write_joining(etcd.paths, "new", FOUNDERS, "")
    etcd.run("join", founders="etcd-1=https://10.0.0.1:2380")
    assert etcd.changes == []
    assert not any(etcd.data.glob("member.*"))


def test_a_member_that_lost_its_data_is_replaced_only_on_request(etcd):
    etcd.lose_data()
    etcd.refuses("join", Code("member-data-lost"))
    etcd.run("join", rejoin=1)
    assert etcd.changes == ["remove 1", *JOINS]


def test_a_former_member_is_not_removed_without_a_quorum_of_the_others(etcd):
    etcd.lose_data()
    etcd.down = {3}
    etcd.refuses("join", Code("rejoin-without-quorum"), rejoin=1)


WITH_LEARNER = f"{PEERS},etcd-26=https://10.0.0.26:2380"


@pytest.fixture(params=["lost", "broken"])
def beside_learner(etcd, request):
    """A voter that needs a rejoin, in a cluster with a learner."""
    if request.param == "lost":
        etcd.lose_data()
    else:
        etcd.running.clear()
        etcd.crashing = {UNIT}
        etcd.after("cluster/member/remove", etcd.crashing.clear)
    etcd.members[26] = fake_cluster.listed(26, learner=True)
    return etcd


@pytest.mark.parametrize(
    ("peers", "advice"), [(PEERS, "`etcdctl member remove 1a`"), (WITH_LEARNER, "etcd_learner")]
)
def test_a_voter_and_its_data_stay_if_a_learner_blocks_its_return(beside_learner, peers, advice):
    with pytest.raises(Refusal, match=f"cannot rejoin beside the learner etcd-26.*{advice}"):
        beside_learner.run("join", rejoin=1, peers=peers)
    assert 1 in beside_learner.members
    assert not any(beside_learner.data.glob("member.*"))


def promote_later(etcd):
    etcd.waits["add"] = 60
    etcd.at(30, lambda: etcd.members[26].update(isLearner=False))


def test_a_rejoin_waits_only_for_a_learner_that_the_update_may_promote(beside_learner):
    promote_later(beside_learner)
    with pytest.raises(Refusal, match="cannot rejoin beside"):
        beside_learner.run("join", rejoin=1, peers=PEERS)
    beside_learner.run("join", rejoin=1, peers=WITH_LEARNER)
    assert beside_learner.changes[-5:] == ["remove 1", *JOINS]


def test_the_quorum_is_checked_again_after_that_wait(beside_learner):
    promote_later(beside_learner)
    beside_learner.at(20, lambda: beside_learner.down.add(3))
    with refused_as(Code("rejoin-without-quorum")):
        beside_learner.run("join", rejoin=1, peers=WITH_LEARNER)
    assert not any(beside_learner.data.glob("member.*"))


def test_a_rejoin_needs_no_promotion_if_etcd_allows_two_learners(beside_learner):
    settings = beside_learner.paths.settings
    settings.write_text(settings.read_text() + "max-learners: 2\n")
    config_file.compose(beside_learner.paths)
    beside_learner.run("join", rejoin=1, peers=WITH_LEARNER)
    assert beside_learner.changes[-5:] == ["remove 1", *JOINS]


def test_a_learner_does_not_block_its_own_rejoin(beside_learner):
    beside_learner.members[26]["isLearner"], beside_learner.members[1]["isLearner"] = False, True
    beside_learner.run("join", rejoin=1, peers=WITH_LEARNER)
    assert beside_learner.changes[-5:] == ["remove 1", *JOINS]


def test_a_rejoin_removes_an_unmanaged_learner_that_never_started(beside_learner, capsys):
    beside_learner.members[26] = fake_cluster.listed(26, learner=True, started=False)
    beside_learner.run("join", rejoin=1, peers=PEERS)
    assert beside_learner.changes[-4:] == JOINS
    assert "the member 1a at" in capsys.readouterr().out


def test_a_learner_does_not_delay_the_cure_of_corruption(beside_learner):
    beside_learner.alarms = [(1, "CORRUPT")]
    with pytest.raises(Refusal, match="cannot join until etcd-26 is a voter"):
        beside_learner.run("join", rejoin=1, peers=PEERS)
    assert beside_learner.alarms == []


def test_an_instance_with_another_minor_version_is_not_added(new):
    new.install("3.7.3")
    new.refuses("join", Code("join-during-upgrade", there="3.6.16"), peers=PEERS, version="3.7.3")


@pytest.mark.parametrize(
    ("request_", "message", "after"),
    [
        ("/members", "does not return its member list", []),
        ("auth/authenticate", "login as root failed on all members", []),
        ("maintenance/alarm", "the alarms cannot be read", []),
        ("cluster/member/add", "member add etcd-1 failed", []),
        ("maintenance/status", "does not return its status", JOINS[:2]),
        ("cluster/member/promote", "its promotion failed", [*JOINS[:3], "restart"]),
    ],
)
def test_a_join_ends_at_the_request_that_fails(new, request_, message, after):
    new.fail(request_)
    new.refuses("join", message, after, peers=PEERS)


def test_corruption_of_unknown_origin_is_disarmed_only_by_a_rejoin(new):
    new.alarms = [(0, "CORRUPT")]
    new.refuses("join", "etcd does not know whose data is wrong", peers=PEERS)
    new.run("join", peers=PEERS, rejoin=1)
    assert new.changes == ["disarm 0", *JOINS]


def test_only_the_corruption_of_a_removed_member_is_disarmed(new):
    new.alarms = [(3, "CORRUPT"), (9, "NOSPACE"), (9, "CORRUPT")]
    new.run("join", peers=PEERS)
    assert new.alarms == [(3, "CORRUPT"), (9, "NOSPACE")]


def test_no_instance_is_added_while_that_alarm_cannot_be_disarmed(new):
    new.alarms = [(9, "CORRUPT")]
    new.after("maintenance/alarm", lambda: new.fail("maintenance/alarm"))
    new.refuses("join", "could not be disarmed", peers=PEERS)


def test_incomplete_data_is_not_moved_under_a_running_etcd(new):
    database = new.data / "member/snap/db"
    new.machine.write(database, "")
    new.running = {UNIT}
    new.refuses("join", "is running, so its data was not changed", peers=PEERS)
    assert database.exists()


def test_an_empty_data_directory_is_not_kept_as_a_copy(new):
    (new.data / "member").mkdir()
    new.run("join", peers=PEERS)
    assert not any(new.data.glob("member.*"))


def test_a_learner_that_does_not_start_is_not_promoted(new):
    new.crashing = {UNIT}
    new.refuses("join", "does not become ready", JOINS[:2], peers=PEERS)
    assert not new.state.has_joined


def test_a_learner_that_was_removed_meanwhile_is_not_promoted(new):
    new.after("start", lambda: new.members.pop(1))
    new.refuses("join", "does not list etcd-1 as a member", JOINS[:2], peers=PEERS)


def test_a_learner_is_not_promoted_without_a_leader(new):
    new.leader = 0
    new.refuses("join", "the cluster has no leader now", JOINS[:2], peers=PEERS)


def test_a_voter_is_not_reported_as_a_learner(etcd):
    etcd.refuses("join", Code("voter-demotion"), learner=True)


def test_a_member_that_missed_a_restore_is_not_started_while_a_peer_is_silent(etcd):
    etcd.running.clear()
    etcd.answer("/version", ConnectTimeout("no connection"), at=3)
    etcd.refuses("join", "may serve the restored data", peers=PEERS, restored=1)
    assert etcd.state.restore_done == 0


def test_a_member_that_a_restore_has_stopped_stays_so_beside_the_restored_cluster(etcd):
    etcd.running.clear()
    markers.note_stopped_for_restore(etcd.paths)
    del etcd.members[1]
    etcd.refuses("join", Code("revert-of-serving-restore"), peers=PEERS, restored=1)


def test_an_instance_that_is_listed_already_removes_no_other_learner(new):
    for number in (1, 4):
        new.members[number] = fake_cluster.listed(number, learner=True, started=False)
    new.run("join", peers=PEERS)
    assert new.changes == JOINS[1:]


def test_a_learner_is_promoted_only_after_it_has_caught_up(new):
    new.metrics[1]["etcd_server_proposals_applied_total"] = 10

    def catch_up():
        new.metrics.clear()
        new.changes.append("caught up")

    new.at(0.5, catch_up)
    new.run("join", peers=PEERS)
    assert new.changes[-3:] == ["caught up", "restart", "promote 1"]


def test_an_instance_without_a_program_is_not_started(new):
    new.paths.current.unlink()
    new.refuses("join", "does not link to an etcd", ["add 1"], peers=PEERS)


def test_a_founder_whose_data_disappears_is_not_reported_as_started(etcd):
    config_file.write_joining(etcd.paths, "new", FOUNDERS, "")
    etcd.down, etcd.is_starting = {2, 3}, True
    etcd.at(0.5, (etcd.data / "member/wal/0.wal").unlink)
    etcd.refuses("join", "does not become ready", founders=FOUNDERS)


def test_a_founder_that_still_waits_begins_again_with_corrected_founders(etcd):
    """The one that does not answer cannot have formed the cluster alone."""
    config_file.write_joining(etcd.paths, "new", FOUNDERS, "")
    etcd.down = {2}
    etcd.answer("/version", {"etcdcluster": "not_decided"}, at=1)
    etcd.answer("/version", ConnectTimeout("no connection"), at=3)
    etcd.run("join", founders="etcd-1=https://10.0.0.1:2380")
    assert etcd.changes == ["stop", "start"]
    assert any(etcd.data.glob("member.attempt-*"))


def test_a_declared_learner_is_not_promoted(new):
    new.run("join", peers=PEERS, version=VERSION, learner=True)
    assert new.members[1]["isLearner"]


@pytest.mark.parametrize("rejoin", [0, 1])
def test_a_join_leaves_the_change_of_the_version_to_the_rollout(etcd, rejoin):
    etcd.install("3.7.1")
    etcd.run("join", peers=PEERS, version="3.7.1", rejoin=rejoin)
    assert software.linked_version(etcd.paths) == VERSION


def test_a_join_does_not_lower_the_number_of_the_last_restore(etcd):
    markers.note_restore_done(etcd.paths, 2)
    etcd.run("join", peers=PEERS, restored=1)
    assert etcd.state.restore_done == 2


def test_a_member_that_is_silent_for_long_after_its_start_is_waited_for(etcd):
    etcd.running, etcd.down, etcd.waits["start"] = set(), {1}, 60
    etcd.at(30, etcd.down.clear)
    etcd.run("join", peers=PEERS)
    assert (etcd.changes, etcd.down) == (["start"], set())
