"""An update ends with what it has seen of PostgreSQL, and claims no more."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_component.model import Client, Permission, Restore
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.state.last_update import LastUpdate
from etcd_component.status.collect import leaders
from etcd_component.status.output.primaries import (
    advise_on_lost_endpoints,
    advise_on_new_voters,
    compare_primaries,
    describe_failure,
    describe_planned_destroy,
    describe_unchecked,
    find_lost_primaries,
)
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import state_after


def scope(leader="a", name="main", **fields):
    server = Server(leader or "b", **{"is_primary": True, "timeline": 1} | fields)
    return Scope(
        f"/{name}/", servers=(server,), leader=leader, name=name, is_paused=server.is_paused
    )


@pytest.mark.parametrize(
    ("old", "new", "words", "warns"),
    [
        (scope(), scope(), "1 PostgreSQL cluster has the same primary and timeline as", False),
        (scope(), scope(timeline=0), "has the same primary as before", False),
        (scope(), scope(is_primary=False, role="standby_leader"), "the same primary and", False),
        (scope(), scope(timeline=2), "same primary, a, but went from timeline 1 to 2", True),
        (scope(), scope("b", timeline=2), "main has changed its primary from a to b", True),
        (scope(), scope(role="promoted"), "same primary, a, but had to promote it again", True),
        (scope(role="promoted"), scope(timeline=2), "has the same primary as before", False),
        (scope(""), scope(), "has a primary again", False),
        (scope(""), scope(""), "still has no leader", True),
        (scope(), scope(""), "has lost its leader a", True),
        (scope(), scope(name="other"), "main has lost its leader a", True),
        (scope(), scope(is_running=False), "no running primary", True),
        (scope(is_paused=True), scope("", is_paused=True), "status` says when to resume", True),
    ],
)
def test_each_outcome_has_its_sentence(old, new, words, warns):
    text, is_warning = compare_primaries("etcd", ScopesReading((old,)), ScopesReading((new,)), ())
    assert words in text
    assert is_warning == warns


@pytest.mark.parametrize(
    ("old", "new", "words", "warns"),
    [
        (scope(), scope(lease_age=13), "has a primary, according to Patroni's keys.", False),
        (scope(), scope(lease_age=14), "a has not renewed the leader's key in time.", True),
        (scope(), scope(lease_age=14, is_paused=True), "status` says when to resume", True),
        (scope(""), scope(""), "still has no leader", True),
        (scope(), scope(""), "has lost its leader a", True),
        (scope(), scope(is_running=False), "no running primary", True),
        (scope(), scope("b"), "has changed its primary from a to b", True),
    ],
)
def test_without_the_wait_only_the_keys_are_reported(old, new, words, warns):
    text, is_warning = compare_primaries("etcd", ScopesReading((old,)), ScopesReading((new,)), None)
    assert words in text
    assert "same primary" not in text
    assert is_warning == warns


@pytest.mark.parametrize(
    "after", [ScopesReading(error="no answer"), ScopesReading((scope(),), is_stale=True)]
)
def test_unconfirmed_keys_are_not_compared(after):
    assert "could not tell" in compare_primaries("etcd", ScopesReading((scope(),)), after, ())[0]


PAUSED = scope(is_paused=True)
STANDBY = {"is_primary": False, "role": "standby_leader"}


def standby(*leader, **fields):
    return replace(scope(*leader, **STANDBY | fields), is_standby=True)


def lost(old, new, *, has_stopped=False, accepted=(), **after):
    stopped = [old.prefix] if has_stopped else []
    readings = ScopesReading((old,)), ScopesReading((new,), **after)
    return find_lost_primaries(*readings, stopped, accepted)


@pytest.mark.parametrize(
    ("old", "new", "how"),
    [
        (scope(), scope("b"), {}),
        (scope(), scope(timeline=2), {}),
        (scope(), scope(role="promoted"), {}),
        (scope(), scope(""), {}),
        (scope(), scope(name="other"), {}),
        (scope(), scope(is_running=False), {}),
        (scope(), scope(is_primary=False), {}),
        (scope(lease_age=13), scope(), {"has_stopped": True}),
        (scope(), scope(), {"is_stale": True}),
        (scope(), replace(scope(), is_paused=True), {"has_stopped": True}),
        (PAUSED, scope("b", is_paused=True), {}),
        (PAUSED, scope(""), {}),
        (replace(scope(), system_id="1"), replace(scope(), system_id="2"), {}),
        (standby(), standby("b"), {}),
    ],
)
def test_a_lost_or_changed_primary_counts_unless_it_is_accepted(old, new, how):
    assert lost(old, new, accepted=["other"], **how) == ["main"]
    assert lost(old, new, accepted=["main"], **how) == []


@pytest.mark.parametrize(
    ("old", "new", "how"),
    [
        (scope(), scope(), {}),
        (scope(), scope(timeline=0), {}),
        (scope(), scope(""), {"error": "no answer"}),
        (PAUSED, PAUSED, {"has_stopped": True}),
        (scope(), PAUSED, {"has_stopped": True}),
        (PAUSED, scope("", is_paused=True), {}),
        (PAUSED, scope(name="other"), {}),
        (standby(), standby(timeline=2), {}),
    ],
)
def test_a_primary_that_is_kept_or_unseen_does_not_count(old, new, how):
    assert lost(old, new, **how) == []


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (scope(""), scope("")),
        (scope(""), scope("b")),
        (scope(lease_age=14), scope("")),
        (scope(lease_age=14), scope("b", timeline=2)),
        (scope(is_running=False), scope(timeline=2)),
        (scope(role="promoted"), scope(role="promoted")),
        (scope(role="promoted"), scope(timeline=2)),
    ],
)
def test_the_aftermath_of_an_earlier_loss_does_not_count(old, new):
    assert lost(old, new) == []


def test_outdated_keys_prove_no_earlier_primary():
    before = ScopesReading((scope(),), is_stale=True)
    assert find_lost_primaries(before, ScopesReading((scope("b"),)), (), ()) == []


def test_the_words_for_a_primary_that_was_not_kept():
    assert describe_failure(["main", "other"]) == (
        "PostgreSQL has lost or changed its primary during this update, in the scopes main and"
        " other. A switchover by hand looks the same. The edit itself is applied, so the next"
        " update passes. Fix: run `etcd-cluster status`, and follow its advice"
    )


def test_a_change_of_the_primary_is_named_although_the_new_one_is_slow():
    before, after = ScopesReading((scope(),)), ScopesReading((scope("b"),))
    text, _ = compare_primaries("etcd", before, after, ["/main/"])
    assert "has changed its primary from a to b, and b has not renewed" in text
    assert "could not tell" not in text


def test_an_update_after_an_outage_says_that_it_has_not_checked_a_declared_patroni():
    clients = (Client("pg", "patroni", Permission("readwrite", "prefix", "/pg/main/")),)
    used, unread = cluster(3, clients=clients), ScopesReading(error="no quorum")
    state = state_after(recorded(used))
    assert "has not checked" in describe_unchecked(plan_of(state, used), unread)
    assert not describe_unchecked(plan_of(state, used), ScopesReading())
    assert not describe_unchecked(plan_of(LastUpdate(), used), unread)
    assert not describe_unchecked(plan_of(state, cluster(3)), unread)


def test_a_restore_that_leaves_out_lost_members_says_how_patroni_finds_the_others():
    state = state_after(recorded(cluster(3)))
    restored = cluster(3, restore=Restore(1, file="a"))
    smaller = with_instance(restored, 1, lost=True)
    assert "If Patroni is cut off, restart it" in advise_on_lost_endpoints(plan_of(state, smaller))
    assert not advise_on_lost_endpoints(plan_of(state, restored))


def test_a_growth_says_from_when_the_new_members_protect_patroni():
    state, used = state_after(recorded(cluster(1))), ScopesReading((scope(),))
    growth = plan_of(state, cluster(3))
    expected = "until 00:06:30 UTC (320 s from now). Patroni may not know etcd-2 and etcd-3"
    assert expected in advise_on_new_voters(growth, used, 60, 70)
    assert not advise_on_new_voters(growth, used, 60, 390)
    assert not advise_on_new_voters(growth, ScopesReading(), 60, 70)
    assert not advise_on_new_voters(plan_of(state, cluster(1)), used, 60, 70)


def test_many_scopes_take_few_lines():
    many = ScopesReading(tuple(scope(name=f"s{number}") for number in range(100)))
    text, _ = compare_primaries("etcd", many, many, [each.prefix for each in many.scopes[2:]])
    assert text.count("could not tell") == 8
    assert "2 PostgreSQL clusters have the same primary and timeline as before." in text
    assert "s7 and 92 more" in describe_planned_destroy("etcd", many)


def test_a_destroy_tells_unknown_from_unused():
    assert "is unknown: no answer" in describe_planned_destroy(
        "etcd", ScopesReading(error="no answer")
    )
    assert not describe_planned_destroy("etcd", ScopesReading((scope(lease_age=25),)))


@pytest.mark.parametrize(
    ("age", "election", "seconds", "has_stopped"),
    [
        (lambda now: now + 1, 99, 24, True),
        (lambda now: (now + 1) % 20, 99, 19, False),
        (lambda now: (now + 6) % 10, 99, 4, False),
        (lambda now: now + 15, 99, 24, True),
        (lambda now: (now + 15) % 17, 99, 2, False),
        (lambda now: now if now < 5 else now - 5, 5, 29, True),
    ],
)
@pytest.mark.parametrize("before", [(scope(),), (scope(""),), ()])
def test_it_waits_for_a_renewal_after_the_last_change(
    monkeypatch, age, before, election, seconds, has_stopped
):
    slept = []
    clock = SimpleNamespace(sleep=slept.append, monotonic=lambda: sum(slept))
    monkeypatch.setattr(leaders, "time", clock)

    def read():
        now = sum(slept)
        reading = ScopesReading((scope(lease_age=age(now)),), began=now, ended=now)
        return replace(reading, term=2 + (now >= election))

    _, stopped = leaders.wait_for_leaders(read, ScopesReading(before))
    assert (sum(slept), bool(stopped)) == (seconds, has_stopped)


@pytest.mark.parametrize(
    ("leader", "words"),
    [("a", "primary a; which one it had"), ("b", "primary b; which one"), ("", "has no leader")],
)
def test_stale_keys_do_not_name_the_former_primary(leader, words):
    before = ScopesReading((scope(),), is_stale=True)
    text, is_warning = compare_primaries("etcd", before, ScopesReading((scope(leader),)), ())
    assert words in text
    assert is_warning == (not leader)


def test_an_update_and_a_destroy_say_what_they_have_not_seen():
    part, nothing = ScopesReading((scope(),), skipped=("/app/",)), ScopesReading(skipped=("/app/",))
    assert "below /app/" in compare_primaries("etcd", part, part, ())[0]
    assert all("below /app/" in describe_planned_destroy("etcd", each) for each in (part, nothing))
    assert describe_unchecked(plan_of(state_after(recorded(cluster(3))), cluster(3)), nothing)
    assert "is unknown" in describe_planned_destroy("etcd", ScopesReading(is_stale=True))
    assert "may be outdated" in describe_planned_destroy(
        "etcd", ScopesReading((scope(),), is_stale=True)
    )
