"""At most one run holds the turn. The voters count as etcd does, and the test sets the clock."""

import time
from collections import Counter
from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_component.agent.decide.turn import EXPIRY, VALIDITY
from etcd_component.agent.member.turns import restart_lock
from etcd_component.agent.member.turns.restart_lock import Occupied, Turn
from etcd_component.etcd_api.errors import ConnectTimeout
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.fake_etcd import instance, member
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.codes import refuses

__all__ = ["machine"]

MEMBERS = (member(1), member(2), member(3))
URLS = [each.client_url for each in MEMBERS]


class Link:
    """The client of one run."""

    def __init__(self, counters):
        self.counters, self.cut, self.before_request = counters, set(), lambda: None

    def reach(self, url):
        self.before_request()
        if url in self.cut:
            raise ConnectTimeout("no connection")
        return self.counters[url]

    def members_or_none(self, _url):
        return MEMBERS

    def text(self, url, *_):
        series = '\netcd_server_client_requests_total{client_api_version="%s",type="stream"} %d'
        return "".join(series % each for each in self.reach(url).items())

    def connection(self, url):
        return SimpleNamespace(post=lambda _, header, __: self.reach(url).update(header.values()))


@pytest.fixture
def runs(machine, monkeypatch):
    """One for each member. They do not wait, and renew only when the test says so."""
    now, counters = [0.0], {url: Counter() for url in URLS}
    monkeypatch.setattr(time, "monotonic", lambda: now[-1])
    monkeypatch.setattr(time, "sleep", lambda seconds: now.append(now[-1] + seconds))
    monkeypatch.setattr(restart_lock, "EtcdClient", lambda _: Link(counters))
    monkeypatch.setattr(
        restart_lock.parallel, "for_each", lambda function, items: [*map(function, items)]
    )
    monkeypatch.setattr(Turn, "_renew_periodically", lambda _: None)
    return [Turn(replace(instance(), name=each.name), 0) for each in MEMBERS]


def gets(run):
    try:
        run.take()
    except Occupied:
        return False
    return run.is_held


@pytest.mark.parametrize("is_split", [False, True])
@pytest.mark.parametrize("step", range(7))
def test_a_run_that_comes_between_any_two_requests_never_shares_the_turn(runs, step, is_split):
    first, second, third = runs
    steps = iter(range(99))
    first._client.before_request = lambda: next(steps) == step and gets(second)
    if is_split:
        first._client.cut, second._client.cut = {URLS[2]}, {URLS[0]}
    with first, second:
        assert gets(first) != second.is_held
    assert gets(third)


def test_a_holder_keeps_the_turn_while_each_voter_restarts(runs):
    first, second, _ = runs
    assert gets(first)
    for url in URLS * 2:
        first._client.counters[url].clear()
        assert not gets(second)
        time.sleep(VALIDITY - 1)
        first.renew()
    assert first.is_held


def test_a_holder_that_is_cut_off_gives_up_before_the_next_one_begins(runs):
    first, second, third = runs
    assert (gets(first), gets(second)) == (True, False)
    first._client.cut, second._client.cut = {*URLS[1:]}, {URLS[0]}
    for _ in range(3):
        time.sleep(VALIDITY / 3)
        first.renew()
    with pytest.raises(Refusal, match="etcd-1 keeps running"):
        first.confirm()
    assert not gets(second)
    time.sleep(EXPIRY - VALIDITY)
    with second:
        assert gets(second)
    third._client.cut = {URLS[0]}
    assert gets(third)
    first._client.cut = set()
    first.renew()
    assert not first.is_held


def test_a_stopped_run_leaves_its_flags_to_the_next_run_on_its_node(runs):
    first, second, _ = runs
    assert gets(first)
    with pytest.raises(KeyboardInterrupt), first:
        raise KeyboardInterrupt
    assert not gets(second)
    assert gets(Turn(instance(), 0))


def test_only_a_look_during_the_turn_counts_and_a_closed_gate_releases_it(runs):
    first, second, _ = runs
    assert first.look(lambda: first.is_held, lambda _: True)
    first.look(list, lambda _: False)
    assert gets(second)


def test_a_minority_of_the_voters_gives_no_turn(runs):
    runs[0]._client.cut = {*URLS[1:]}
    with refuses("turn-not-confirmed"):
        runs[0].look(list, lambda _: True)


def test_an_etcd_that_keeps_no_flags_can_still_be_restarted(runs, capsys):
    runs[0]._client.text = lambda *_: ""
    assert gets(runs[0])
    assert "only the health check" in capsys.readouterr().out


def test_a_holder_that_asks_again_leaves_no_gap_for_another_run(runs):
    first, second, _ = runs
    assert gets(first)
    first._client.before_request = lambda: gets(second)
    assert gets(first)
    assert not second.is_held


def test_the_only_member_has_the_turn_even_if_it_serves_no_client(runs):
    runs[0]._client.members_or_none, runs[0]._client.cut = lambda _: MEMBERS[:1], {*URLS}
    assert gets(runs[0])


@pytest.mark.parametrize("is_cut_off", [True, False])
def test_a_run_that_cannot_get_the_turn_raises_no_flag_in_the_way_of_others(runs, is_cut_off):
    first, second, _ = runs
    if is_cut_off:
        second._client.cut = {*URLS[1:]}
    else:
        assert gets(first)
    assert not gets(second)
    assert "etcd-2" not in first._client.text(URLS[0])
