"""Patroni's keys in a cluster that is still to be adopted, whose root password may be lost."""

from dataclasses import replace

import pytest

from etcd_component.observe.clients import patroni
from etcd_component.shared.adoption.found import Access, Found, Installed
from etcd_component.shared.patroni.scope import ScopesReading
from tests.unit.helpers.clients.moving import keys, machine, store
from tests.unit.helpers.program.recording import cluster

NO_LOGIN = "the API v3 requires a login, and root's password is unknown"
SCOPES = store(keys("db-1 db-2")).scopes
OURS = Found(
    700,
    data_dir="/data/etcd",
    access=Access(is_listed=True),
    installed=Installed("etcd", "etcd-1", "owner"),
)


@pytest.fixture
def read(monkeypatch):
    def read(found, *, has_file=True, needs_login=True):
        answer = machine(store({}, error=NO_LOGIN, needs_login=needs_login))
        stored = ScopesReading(SCOPES, is_stale=True) if has_file else None
        monkeypatch.setattr(patroni.patroni_scopes, "read", lambda *_: [answer])
        monkeypatch.setattr(patroni.stored_scopes, "read_newest", lambda *_: stored)
        return patroni.read_before_adoption(cluster(3), {"etcd-1": found})

    return read


def test_without_roots_password_the_keys_come_from_the_data(read):
    seen = read(OURS)
    assert (seen.is_unread, seen.reading.scopes) == (False, SCOPES)


@pytest.mark.parametrize(
    ("found", "more"),
    [
        (OURS, {"has_file": False}),
        (OURS, {"needs_login": False}),
        (replace(OURS, installed=None), {}),
    ],
)
def test_keys_that_stay_unread_have_the_members_reason(read, found, more):
    assert read(found, **more).reading.doubt == NO_LOGIN
