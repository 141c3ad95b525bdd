"""A recovery ends by saying whether each scope has a primary, and claims no more than it saw."""

from dataclasses import replace

import pytest

from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.status.output.recovery import describe_primaries

UNREAD = ScopesReading(error="timed out")
STATUS = "Run `etcd-cluster status`, and follow its fix."
CHECK = "Run `etcd-cluster status` to check the rest."
RESUME = "Run `etcd-cluster status`, which says whether and how to resume."


def scope(leader="a", name="main", others=(), **fields):
    server = Server(leader or "b", **{"is_primary": bool(leader), "timeline": 1} | fields)
    return Scope(f"/{name}/", servers=(server, *others), leader=leader, name=name)


def reading(*scopes, **fields):
    return ScopesReading(scopes, **fields)


def said(before, after, stopped=(), *, expects_patroni=False):
    return describe_primaries("etcd", before, after, stopped, expects_patroni=expects_patroni)


@pytest.mark.parametrize(
    ("before", "new", "words"),
    [
        (reading(scope()), scope(), "has the primary a, as before"),
        (UNREAD, scope(), "has the primary a"),
        (reading(scope("")), scope(), "has the primary a"),
        (reading(scope("b"), is_stale=True), scope(), "has the primary a"),
        (UNREAD, scope(is_primary=False, role="standby_leader"), "has the standby leader a"),
    ],
)
def test_a_primary_is_named(before, new, words):
    text = f"Cluster etcd: PostgreSQL cluster main {words}.\n  {CHECK}"
    assert said(before, reading(new)) == (text, False)


@pytest.mark.parametrize(
    ("new", "words"),
    [
        (scope(""), "main has NO PRIMARY, unless one still runs without etcd: it has no leader."),
        (scope("", is_primary=True), "main has NO PRIMARY"),
        (scope(name="other"), "main has NO PRIMARY"),
        (scope(is_running=False), "main has NO PRIMARY: its leader a does not run as one."),
        (scope("", is_paused=True), "may or may not have a primary: it is paused"),
        (scope("b"), "main has changed its primary from a to b."),
        (scope(others=[Server("b", is_primary=True)]), "primary a, but b may be a primary too."),
    ],
)
def test_any_other_outcome_warns_and_has_a_next_step(new, words):
    text, is_warning = said(reading(scope()), reading(new))
    assert words in text
    assert text.endswith(STATUS)
    assert is_warning


def test_a_leader_key_that_was_not_renewed_is_no_primary():
    text, is_warning = said(UNREAD, reading(scope()), ["/main/"])
    assert "main may or may not have a primary: a has not renewed the leader's key." in text
    assert is_warning


@pytest.mark.parametrize("scopes", [(), (replace(scope(""), name="/main/"),)])
def test_a_blocked_election_is_named_as_the_cause(scopes):
    text, is_warning = said(UNREAD, reading(*scopes, blocked=("/main/",)))
    first, step = text.splitlines()
    assert "/main/ has NO PRIMARY" in first
    assert first.endswith("its election is blocked.")
    assert step.endswith(STATUS)
    assert is_warning


def test_a_paused_primary_leaves_the_resume_to_do():
    text, is_warning = said(UNREAD, reading(replace(scope(), is_paused=True), scope(name="b")))
    first, second, step = text.splitlines()
    assert first.endswith("main has the primary a, but is paused, and so does not fail over.")
    assert "pause" not in second
    assert step.strip() == RESUME
    assert is_warning


def test_several_troubles_get_one_next_step():
    paused = replace(scope(name="c"), is_paused=True)
    after = reading(scope("", is_paused=True), scope("", "b"), paused, blocked=("/b/",))
    text, _ = said(UNREAD, after)
    assert text.count("`") == STATUS.count("`")
    assert text.endswith(STATUS)


@pytest.mark.parametrize(
    ("before", "after", "is_declared"),
    [
        (UNREAD, UNREAD, True),
        (reading(scope()), UNREAD, False),
        (UNREAD, reading(scope(), is_stale=True), False),
    ],
)
def test_unconfirmed_keys_leave_the_primary_unknown(before, after, is_declared):
    text, is_warning = said(before, after, expects_patroni=is_declared)
    assert "whether PostgreSQL has a primary is unknown" in text
    assert text.endswith(STATUS)
    assert is_warning


@pytest.mark.parametrize("after", [UNREAD, reading(), reading(skipped=("/registry/",))])
def test_nothing_is_said_without_patroni(after):
    assert said(UNREAD, after) == ("", False)


@pytest.mark.parametrize(
    ("stopped", "counts"),
    [(2, ["92 more have a primary."]), (9, ["1 more needs attention.", "91 more have a primary."])],
)
def test_many_scopes_take_few_lines_and_the_troubled_ones_come_first(stopped, counts):
    many = reading(*(scope(name=f"s{number}") for number in range(100)))
    text, _ = said(many, many, [each.prefix for each in many.scopes[-stopped:]])
    lines = [each.strip() for each in text.splitlines()]
    assert f"s{100 - stopped} may or may not" in lines[0]
    assert lines[8:-1] == counts


@pytest.mark.parametrize(
    "other",
    [
        Server("b", timeline=2),
        Server("b", timeline=1, position=900, is_streaming=False),
        Server("b", is_primary=True, is_running=False),
    ],
    ids=["later timeline", "ahead", "former primary"],
)
def test_no_resume_is_advised_without_the_proof_of_the_status(other):
    paused = replace(scope(position=100, others=[other]), is_paused=True)
    text, is_warning = said(UNREAD, reading(paused))
    assert "patronictl" not in text
    assert "`etcd-cluster status`" in text
    assert is_warning
