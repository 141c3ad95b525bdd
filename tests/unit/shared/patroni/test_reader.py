"""The reader finds every scope with few requests, and tells whether it renews."""

from dataclasses import replace

import pytest

from etcd_component.etcd_api.errors import Passing, PermissionDenied
from etcd_component.shared.patroni.reader import read
from etcd_component.shared.patroni.renewal import find_renewed_members
from tests.unit.helpers.clients.moving import MAIN, keys
from tests.unit.shared.patroni.patroni_store import Store


def crowd(pattern, count=12000):
    return {pattern.format(f"{number:05}"): "x" for number in range(count)}


@pytest.mark.parametrize(
    ("pattern", "most"),
    [
        ("/registry/pods/{}", 2),
        ("/app/{}/config", 5),
        ("/{}", 6),
        ("/a/{}/members/x", 7),
        ("{}", 1),
    ],
)
def test_many_foreign_keys_cost_few_requests(pattern, most):
    store = Store(crowd(pattern))
    reading = read(store)
    assert (reading.scopes, reading.error) == ((), "")
    assert len(store.calls) <= most


@pytest.mark.parametrize("pattern", ["/registry/pods/{}", "/pg/{}/x", "/pg/main/a{}", "/{}"])
def test_a_live_scope_is_found_whole_beside_and_among_many_keys(pattern):
    prefixes = ["/0/a/", "/pg/main/", MAIN, "/z/"]
    values = {key: value for each in prefixes for key, value in keys("db-1", prefix=each).items()}
    found = read(Store(crowd(pattern, 22000) | values)).scopes
    assert [(each.prefix, each.leader, each.ttl) for each in found] == [
        (each, "db-1", 40) for each in prefixes
    ]


def test_a_hint_finds_a_scope_without_members_where_the_search_skips():
    store = Store(crowd("/pg/{}", 22000) | keys(prefix="/pg/main/"))
    assert "/pg/" in read(store).skipped
    assert read(store, ["/pg/main/"]).scope("/pg/main/")


@pytest.mark.parametrize(("count", "requests"), [(100, 2), (450, 3)])
def test_many_scopes_are_read_whole_in_few_requests(count, requests):
    scopes = (keys("db-1 db-2", prefix=f"/pg/s{number}/") for number in range(count))
    store = Store({key: value for each in scopes for key, value in each.items()})
    found = read(store, leases=False).scopes
    assert [(len(each.servers), each.ttl, len(each.roster)) for each in found] == [
        (2, 40, 2)
    ] * count
    assert len(store.calls) == requests


@pytest.mark.parametrize(
    ("ages", "asked", "is_live"),
    [((13, 30), [13, None], True), ((14, 23), [14, 23], True), ((14, 24), [14, 24], False)],
)
def test_a_replica_is_asked_for_only_if_the_leader_is_silent(ages, asked, is_live):
    (scope,) = read(Store(keys("db-1 db-2"), {"db-1": ages[0], "db-2": ages[1]})).scopes
    assert ([each.lease_age for each in scope.servers], scope.is_live) == (asked, is_live)


@pytest.mark.parametrize("error", [Passing("no leader"), PermissionDenied("denied"), KeyError()])
def test_keys_are_stale_without_a_quorum_and_any_other_failure_is_an_error(error):
    def call(method, body):
        if not body.get("serializable"):
            raise error
        return Store(keys("db-1"))(method, body)

    reading = read(call)
    assert reading.is_stale == bool(reading.scopes) == isinstance(error, Passing)
    assert bool(reading.error) != reading.is_stale


@pytest.mark.parametrize(("age", "term", "names"), [(8, 2, {"db-1"}), (9, 2, set()), (1, 3, set())])
def test_neither_rounding_nor_a_new_leader_of_etcd_passes_for_a_renewal(age, term, names):
    earlier = replace(read(Store(keys("db-1"), {"db-1": 5})), ended=100)
    later = replace(read(Store(keys("db-1"), {"db-1": age})), began=104.9, term=term)
    assert find_renewed_members(earlier, later, MAIN) == names


@pytest.mark.parametrize(("folders", "count"), [(3, 400), (30, 600), (1, 19000)])
def test_a_scope_without_members_is_found_behind_other_programs(folders, count):
    values = {key: "x" for each in range(folders) for key in crowd(f"/app{each}/{{}}", count)}
    reading = read(Store(values | keys(prefix="/pg/main/")))
    assert reading.scope("/pg/main/")
    assert not reading.doubt


@pytest.mark.parametrize(
    ("pattern", "count", "skipped"),
    [("/registry/pods/{}", 1100, "/registry/"), ("/app/{}", 22000, "/app/"), ("/{}", 62000, "/")],
)
def test_every_skip_is_reported_and_spares_other_folders(pattern, count, skipped):
    reading = read(Store(crowd(pattern, count) | keys(prefix="/z/main/")))
    assert reading.doubt.endswith(f"below {skipped}")
    assert bool(reading.scopes) == (skipped != "/")


def test_a_member_in_stale_keys_has_not_renewed():
    stale = read(Store(keys("db-1 db-2")), has_quorum=False)
    assert not find_renewed_members(read(Store(keys("db-1"))), stale, MAIN)
