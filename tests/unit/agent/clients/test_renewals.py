"""Only a renewal by a scope's leader ends the wait for it."""

from types import SimpleNamespace

import pytest

from etcd_component.agent.clients import renewals
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server


@pytest.mark.parametrize(
    ("ages", "terms", "renews"),
    [
        ([1, 2, 3, 1], [2, 2, 2, 2], True),
        ([1, 2, 3, 4], [2, 2, 2, 2], False),
        # A new leader of etcd refreshes the lease, which proves nothing and prolongs the wait.
        ([5, 6, 0, 1, 2, 3], [2, 2, 3, 3, 3, 3], False),
        ([5, 6, 0, 1, 2, 1], [2, 2, 3, 3, 3, 3], True),
    ],
)
def test_a_lease_must_get_younger_within_one_term(monkeypatch, ages, terms, renews):
    slept = []
    clock = SimpleNamespace(sleep=slept.append, monotonic=lambda: len(slept))
    monkeypatch.setattr(renewals, "time", clock)

    def read():
        now = len(slept)
        servers = (Server("a", lease_age=ages[now]), Server("replica", revision=now))
        scope = Scope("/pg/main/", servers=servers, leader="a")
        return ScopesReading((scope,), term=terms[now], began=now, ended=now)

    assert bool(renewals.await_renewals(read, {"/pg/main/": 3})[1]) is renews


def test_a_stale_first_reading_does_not_hide_later_renewals(monkeypatch):
    slept = []
    clock = SimpleNamespace(sleep=slept.append, monotonic=lambda: len(slept))
    monkeypatch.setattr(renewals, "time", clock)

    def read():
        scope = Scope("/pg/main/", servers=(Server("a", revision=len(slept)),), leader="a")
        return ScopesReading((scope,), is_stale=not slept, term=2)

    assert renewals.await_renewals(read, {"/pg/main/": 3})[1] == {"/pg/main/"}
