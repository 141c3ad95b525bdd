"""The walk's contenders elect one holder, and notice an etcd that breaks its promises."""

from types import SimpleNamespace

import pytest

from dev.walk import election, invariants
from dev.walk.election import TTL, Contender, Election, overlaps
from dev.walk.invariants import Violation
from etcd_component.etcd_api.errors import ConnectionLost


class Etcd:
    """One key and the leases of etcd's gateway, with a clock that each reading advances."""

    def __init__(self):
        self.pair, self.leases, self.revision, self.now = {}, set(), 0, 0.0
        self.is_down = False

    def clock(self):
        self.now += 0.001
        return self.now

    def revoke_all(self):
        self.pair, self.leases = {}, set()

    def call(self, method, body, **_):
        if self.is_down:
            raise ConnectionLost("it is down")
        if method == "lease/grant":
            self.leases.add(lease := str(id(body)) + str(self.clock()))
            return {"ID": lease}
        if method == "lease/keepalive":
            return {"result": {"TTL": str(TTL)} if body["ID"] in self.leases else {}}
        if method == "kv/range":
            return {"kvs": [self.pair]} if self.pair else {}
        if body["compare"][0]["mod_revision"] != self.pair.get("mod_revision", 0):
            return {}
        self.revision += 1
        put = body["success"][0].get("request_put")
        self.pair = {**put, "mod_revision": self.revision} if put else {}
        return {"succeeded": True}


@pytest.fixture
def etcd():
    return Etcd()


@pytest.fixture
def two(etcd):
    """Two contenders, of which the first holds the key."""
    contenders = [Contender(name, "/leader", etcd.clock) for name in "ab"]
    for contender in contenders:
        contender.take_turn(etcd.call)
    return contenders


def test_the_key_changes_hands_without_an_overlap_or_a_loss(etcd, two):
    for contender in two * 20:
        contender.take_turn(etcd.call)
    first, second = two
    assert min(len(first.terms), len(second.terms)) > 1
    assert (overlaps(first.terms + second.terms), first.losses, second.losses) == ([], [], [])


@pytest.mark.parametrize(("seconds", "count"), [(TTL - 1, 1), (TTL, 0)])
def test_a_lease_that_expires_early_gives_two_holders(etcd, two, seconds, count):
    first, second = two
    etcd.now += seconds
    etcd.revoke_all()
    second.take_turn(etcd.call)
    first.take_turn(etcd.call)
    assert len(overlaps(first.terms + second.terms)) == count
    assert first.losses == ["a has lost its lease"]


def test_a_lost_write_gives_two_holders(etcd, two):
    first, second = two
    etcd.pair = {}
    second.take_turn(etcd.call)
    first.take_turn(etcd.call)
    assert overlaps(first.terms + second.terms)
    assert first.losses == ["a has lost its key, although its lease lives"]


def test_a_stale_read_loses_the_compare_and_swap(etcd, two):
    _, second = two
    second.take_turn(lambda method, body: {} if method == "kv/range" else etcd.call(method, body))
    assert second.terms == []


OUTPUT = {"endpoints": ["a", "b"], "keys": "/", "user": "", "password": "one"}
OUTPUT |= dict.fromkeys(("ca", "cert", "key"), "")


@pytest.fixture
def running(etcd, tmp_path, monkeypatch):
    """An election whose threads talk to the fake, one request at a time."""

    def call(*arguments, **options):
        with etcd.lock:
            return etcd.call(*arguments, **options)

    etcd.lock = election.threading.Lock()
    connection = SimpleNamespace(call=call, log_in=lambda *_: "", close=lambda: None)
    monkeypatch.setattr(election, "Connection", lambda *_: connection)
    monkeypatch.setattr(election, "client_context", lambda *_: None)
    monkeypatch.setattr(election, "_LOOP_WAIT", 0.01)
    # A holder that loses its lease early would overlap with the next one.
    monkeypatch.setattr(election, "TTL", 0)
    started = Election(tmp_path, OUTPUT)
    invariants.has_one_holder(started)
    yield started
    started.stop()


@pytest.mark.parametrize(
    ("before", "is_excused"),
    [
        (lambda each: each.give(OUTPUT | {"endpoints": ["b", "c"], "cert": "new"}), False),
        (lambda each: each.give(OUTPUT | {"endpoints": ["c"]}), True),
        (lambda each: each.give(OUTPUT | {"password": "two"}), True),
        (Election.excuse, True),
    ],
)
def test_a_lease_may_be_lost_only_in_a_step_with_an_excuse(etcd, running, before, is_excused):
    before(running)
    if is_excused:
        with etcd.lock:
            etcd.revoke_all()
        invariants.has_one_holder(running)
    with etcd.lock:
        etcd.revoke_all()
    with pytest.raises(Violation, match="no lease lost without a fault"):
        invariants.has_one_holder(running)


def test_two_holders_are_never_excused(running):
    now = election.time.monotonic()
    for contender in running._contenders:
        contender.terms.append(election.Term(contender.name, now, now + 1))
    running.excuse()
    with pytest.raises(Violation, match="never two holders"):
        invariants.has_one_holder(running)


def test_contenders_without_answers_are_reported(etcd, running):
    etcd.is_down = True
    assert len(running.settle(0.1).stuck) == 3
