"""A join that waits for another learner fails as soon as that learner's step has failed."""

from unittest.mock import Mock

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.lifecycle.siblings import Siblings
from etcd_component.agent.runtime.frame import Run
from etcd_component.agent.runtime.options import JoinOptions
from etcd_component.agent.system.waits import Waits
from etcd_component.shared.io.output import OnlyWaited, Refusal
from tests.unit.agent.fake_cluster import FOUNDERS, PEERS, UNIT, VERSION, listed
from tests.unit.helpers.codes import Code, refused_as

OPTIONS = {"peers": f"{PEERS},etcd-4=https://10.0.0.4:2380", "version": VERSION}
OTHER_FAILED = Code("other-join-failed", name="etcd-1", learner="etcd-4")
PATIENCE = 100


def series(number, signal):
    version = f"etcd-node-join/https-10.0.0.{number}-2380/{signal}"
    return f'etcd_server_client_requests_total{{client_api_version="{version}",type="stream"}}'


def send(etcd, signal, *times):
    """The step of etcd-4 sends a signal at these times, or at once."""

    def increment():
        for counts in (etcd.metrics[2], etcd.metrics[3]):
            counts[series(4, signal)] = counts.get(series(4, signal), 0) + 1

    for seconds in times:
        etcd.at(seconds, increment)
    if not times:
        increment()


def has_sent(etcd, signal):
    """Whether both other voters have a signal of etcd-1."""
    urls = (f"https://10.0.0.{number}:2379" for number in (2, 3))
    return all(series(1, signal).encode() in etcd.request(url, "/metrics")[1] for url in urls)


def siblings_of(etcd):
    options = JoinOptions(**OPTIONS)
    return Siblings(Run(NODE, "join", NODE.commands["join"], options, Waits()), etcd.instance)


@pytest.fixture(params=["new", "lost", "broken"])
def join(etcd, request):
    """Run the join or the rejoin of etcd-1, which has to wait for the learner etcd-4."""
    if request.param == "new":
        etcd.make_new()
    elif request.param == "lost":
        etcd.lose_data()
    else:
        etcd.running.clear()
        etcd.crashing = {UNIT}
        etcd.after("cluster/member/remove", etcd.crashing.clear)
    etcd.members[4] = listed(4, learner=True, started=False)
    etcd.waits["add"] = PATIENCE
    return lambda: etcd.run("join", rejoin=int(request.param != "new"), **OPTIONS)


def promote(etcd, seconds):
    etcd.at(seconds, lambda: etcd.members.update({4: listed(4)}))


@pytest.mark.parametrize(("signal", "end"), [("failed", 15), ("working", 45)])
def test_the_wait_ends_when_the_other_step_fails_or_falls_silent(etcd, join, signal, end):
    send(etcd, "working", 5)
    send(etcd, signal, 10)
    with refused_as(OTHER_FAILED):
        join()
    assert etcd.now < end
    assert not {"add 1", "remove 1"} & {*etcd.changes}
    assert not any(etcd.data.glob("member.*"))


@pytest.mark.parametrize("signal", ["failed", "working"])
def test_the_signals_of_an_earlier_update_mean_nothing(etcd, join, signal):
    send(etcd, signal)
    promote(etcd, 80)
    assert join().member == "joined"


def test_a_slow_join_is_waited_for(etcd, join):
    send(etcd, "working", *range(5, 90, 25))
    promote(etcd, 90)
    assert join().member == "joined"


def test_a_new_attempt_cancels_the_failure_of_a_step_that_an_earlier_update_has_left(etcd, join):
    send(etcd, "failed", 10)
    send(etcd, "working", 12)
    promote(etcd, 30)
    assert join().member == "joined"


def test_voters_that_restart_or_give_no_metrics_cause_no_failure(etcd, join):
    send(etcd, "failed")
    etcd.at(5, etcd.metrics.clear)
    send(etcd, "working", 10, 59)
    etcd.at(15, lambda: etcd.fail("/metrics"))
    etcd.at(60, lambda: etcd.answer("/metrics", None))
    promote(etcd, 70)
    assert join().member == "joined"


def test_the_other_step_gets_time_to_signal_again_after_an_outage_of_the_voters(etcd, join):
    send(etcd, "working", 10, 65)
    etcd.at(15, lambda: etcd.fail("/metrics"))
    etcd.at(60, lambda: etcd.answer("/metrics", None))
    promote(etcd, 70)
    assert join().member == "joined"


def test_a_join_that_is_too_slow_is_not_blamed_on_the_waiting_node(etcd, join):
    send(etcd, "working", *range(5, 110, 10))
    with pytest.raises(OnlyWaited, match=r"cannot (re)?join"):
        join()


@pytest.mark.parametrize(
    ("options", "kind"), [({}, OnlyWaited), ({"rejoin": 1}, Refusal), ({"peers": PEERS}, Refusal)]
)
def test_the_waiting_node_reports_a_learner_that_may_not_be_joining(etcd, options, kind):
    etcd.make_new()
    etcd.members[4] = listed(4, learner=True)
    with pytest.raises(Refusal, match="cannot join until etcd-4 is a voter") as refused:
        etcd.run("join", **OPTIONS | options)
    assert refused.type is kind


def test_a_failure_counts_from_the_start_of_the_step_and_not_of_its_wait(etcd):
    learner = etcd.members[4] = listed(4, learner=True)
    siblings = siblings_of(etcd)
    siblings.exchange()
    send(etcd, "failed")
    client = siblings._client
    members = client.members("https://10.0.0.2:2380")
    learners = [each for each in members if each.id == learner["ID"]]
    siblings.refuse_if_failed(client, members, learners)
    etcd.now += 5
    with refused_as(OTHER_FAILED):
        siblings.refuse_if_failed(client, members, learners)


def test_only_a_learner_signals_its_work_and_also_when_the_peer_ports_fail(etcd):
    siblings = siblings_of(etcd)
    siblings.exchange()
    assert not has_sent(etcd, "working")
    etcd.members[1]["isLearner"] = True
    siblings.exchange()
    assert has_sent(etcd, "working")
    etcd.fail("/members")
    siblings.exchange()
    assert f"{series(1, 'working')} 2".encode() in etcd.request("https://10.0.0.2", "/metrics")[1]


@pytest.mark.parametrize(
    ("options", "is_awaited"),
    [
        ({}, True),
        ({"learner": True}, False),
        ({"founders": FOUNDERS}, False),
        ({"founders": FOUNDERS, "restored": 1}, True),
        ({"founders": FOUNDERS, "rejoin": 1}, True),
    ],
)
def test_a_failed_learner_tells_those_that_may_await_its_promotion(etcd, options, is_awaited):
    etcd.make_new()
    etcd.crashing = {UNIT}
    with pytest.raises(Refusal, match="does not become ready"):
        etcd.run("join", **OPTIONS, **options)
    assert has_sent(etcd, "failed") == is_awaited


def test_a_join_that_succeeds_signals_no_failure(etcd):
    etcd.make_new()
    etcd.run("join", **OPTIONS)
    assert not has_sent(etcd, "failed")


def test_an_interrupted_step_ends_without_signalling_a_failure(etcd):
    etcd.members[1]["isLearner"] = True
    with pytest.raises(KeyboardInterrupt), siblings_of(etcd):
        raise KeyboardInterrupt
    assert not has_sent(etcd, "failed")


def test_a_waiting_step_does_not_read_the_metrics_at_each_attempt(etcd, monkeypatch):
    siblings, readings = siblings_of(etcd), Mock(return_value={})
    monkeypatch.setattr("etcd_component.agent.lifecycle.siblings._read_counts", readings)
    for pause in (0, 0, 5):
        etcd.now += pause
        siblings.refuse_if_failed(siblings._client, (), ())
    assert readings.call_count == 2
