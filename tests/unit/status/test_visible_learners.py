"""The status notes a running learner that Patroni can pick."""

from dataclasses import replace

import pytest

from etcd_component.etcd_api.members import Member
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.status.analysis import analyze
from etcd_component.status.postgres import with_postgres
from tests.unit.helpers.etcd.observed import answering
from tests.unit.status.observations import (
    DOWN,
    plain_certificates,
    three,
    with_members,
    with_status,
)

__all__ = ["plain_certificates"]

MAIN = Scope("/pg/main/", name="main", servers=(Server("db-1", True),), leader="db-1")
CLIENTS = {"pg": "/pg/main/"}


def with_listed_learner(seen, **fields):
    first, second, third = seen.status.members
    return with_members(seen, first, replace(second, is_learner=True, **fields), third)


def notes(seen, scopes=(MAIN,), clients=CLIENTS):
    seen = replace(seen, cluster=replace(seen.cluster, patroni_clients=clients))
    report = with_postgres(analyze(seen), seen, ScopesReading(scopes), "prod").postgres
    found = [each for each in report.findings if each.key == "patroni-fragile"] if report else []
    assert all(each.note for each in found)
    return [each.message for each in found]


@pytest.mark.parametrize(
    ("is_declared_learner", "clients", "advice"),
    [
        (True, CLIENTS, "which hides it"),
        (True, {}, "which hides it"),
        (False, CLIENTS, "which finishes its join"),
    ],
)
def test_a_learner_of_the_stack_is_noted(is_declared_learner, clients, advice):
    (note,) = notes(with_listed_learner(three(learner=is_declared_learner)), clients=clients)
    assert note.startswith("Patroni can pick the learner etcd-2")
    assert advice in note


def test_a_learner_that_was_added_by_hand_is_noted():
    seen = three()
    entry = Member(255, "by-hand", ("https://a:2380",), ("https://a:2379",), is_learner=True)
    seen = with_members(seen, *seen.status.members, entry)
    answer = answering(id=255, version="3.7.3", is_learner=True)
    (note,) = notes(replace(seen, members={**seen.members, entry.client_url: answer}))
    assert "the learner by-hand" in note
    assert "`etcdctl member remove ff`" in note


def test_a_hidden_stopped_or_older_learner_is_not_noted():
    seen = three(learner=True)
    assert notes(with_listed_learner(seen, is_hidden=True)) == []
    assert notes(with_status(with_listed_learner(seen), 2, **DOWN)) == []
    assert notes(with_status(with_listed_learner(seen), 2, version="3.5.35")) == []


def test_a_patroni_that_hangs_at_the_learner_has_no_keys_but_gets_the_note():
    seen = with_listed_learner(three(learner=True))
    assert len(notes(seen, scopes=(replace(MAIN, servers=(), leader=""),))) == 1
    assert len(notes(seen, scopes=())) == 1
    assert notes(seen, scopes=(), clients={}) == []
