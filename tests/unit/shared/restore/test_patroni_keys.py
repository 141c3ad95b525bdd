"""Which keys a restore takes for Patroni's, and what becomes of them."""

import pytest

from etcd_component.shared.restore.patroni_keys import (
    find_scopes,
    list_changes,
    read,
    select_proven,
)
from tests.unit.helpers.etcd import databases

MEMBER = '{"conn_url": "postgres://db/postgres", "state": "running"}'
LASTING = {
    "initialize": "7589012345678901234",
    "config": '{"ttl": 60, "loop_wait": 10}',
    "sync": '{"leader": "db0", "sync_standby": "db1"}',
    "status": '{"optime": 5}',
    "optime/leader": "5",
    "history": '[[1,5,"no recovery target specified"]]',
    "failsafe": '{"db0":"http://db0:8008/patroni"}',
}
ALL = {**LASTING, "leader": "db0", "failover": '{"member": "db1"}', "members/sync": MEMBER}
BLOCK = {"status": '{"optime":9223372036854775807}'}


def below(prefix, keys):
    return {prefix + name: value for name, value in keys.items()}


@pytest.mark.parametrize("prefix", ["/main/", "/a/b/main/", "/service/citus/1/", "/pg/members/"])
def test_a_scope_is_found_in_any_namespace_without_the_keys_of_others(prefix):
    others = {"note": "x", "app/leader": "x", "members/a/b": "x"}
    assert find_scopes(below(prefix, ALL | others)) == {prefix: ALL}


@pytest.mark.parametrize(
    "names",
    ["initialize", "members/sync", "config sync", "status history", "failsafe optime/leader"],
)
def test_the_remains_of_a_scope_prove_it(names):
    assert [*select_proven(find_scopes({f"/pg/{name}": ALL[name] for name in names.split()}))] == [
        "/pg/"
    ]


@pytest.mark.parametrize(
    "keys",
    [
        {"initialize": "true", "config": '{"pause": true}'},
        {"initialize": "1798000000000000000", "config": '{"ttl": 5}'},
        {"initialize": "1798000000", "config": '{"retry_timeout": 5}'},
        {"members/a": '{"api_url": "http://a", "conn_url": "mysql://a", "state": "up"}'},
        {"members/a": "[" * 5000, "status": "\udcff"},
    ],
)
def test_keys_that_are_only_named_alike_are_restored(keys):
    assert list_changes(below("/app/", {"leader": "a", **keys}), {}) == []


@pytest.mark.parametrize(("past", "deleted"), [(ALL, ("failover", "leader")), ({}, ())])
def test_current_keys_stay_except_those_that_decide_an_election(past, deleted):
    (change,) = list_changes(below("/pg/", dict.fromkeys(past, "old")), {"/pg/": ALL})
    assert (change.deleted, change.lasting) == (deleted, LASTING)
    assert (change.leased, change.ttl) == ({"members/sync": MEMBER}, 60)


def test_each_scope_is_decided_alone_and_no_old_key_returns():
    past = below("/pg/0/", ALL) | below("/pg/1/", ALL)
    current = {"config": "new", "initialize": LASTING["initialize"], "status": LASTING["status"]}
    known, unknown = list_changes(past, {"/pg/0/": current})
    assert ({*known.deleted}, known.lasting) == ({*ALL} - {*current}, current)
    assert unknown.lasting == {"initialize": "", **BLOCK}
    assert {*unknown.deleted} == {*ALL} - {*unknown.lasting}
    assert (known.blocks_election, unknown.blocks_election) == (False, True)


def test_keys_that_may_be_outdated_block_the_election_and_keep_the_slots():
    keys = ALL | {"status": '{"optime": 5, "retain_slots": ["db1"]}'}
    sure, unsure = list_changes({}, {"/a/": keys, "/b/": keys}, uncertain={"/b/"})
    assert sure.lasting["status"] == keys["status"]
    assert unsure.lasting["status"] == '{"optime":9223372036854775807,"retain_slots":["db1"]}'


def test_a_second_restore_keeps_the_block_of_the_first():
    (change,) = list_changes(below("/pg/", ALL), {"/pg/": {"initialize": "", **BLOCK}})
    assert change.blocks_election


def test_a_declared_scope_without_keys_lets_no_empty_server_create_a_database():
    changes = list_changes(below("/citus/0/", ALL), {}, declared=["/citus/", "/new/"])
    assert [each.prefix for each in changes] == ["/citus/0/", "/new/"]
    assert (changes[1].lasting, changes[1].deleted) == ({"initialize": "", **BLOCK}, ())


@pytest.mark.parametrize("past", [{}, {"members/a": MEMBER}, {"initialize": "", **BLOCK}, ALL])
@pytest.mark.parametrize(
    "current",
    [None, {"members/a": MEMBER}, {"initialize": "", **BLOCK}, ALL | {"initialize": "8" * 19}],
)
def test_a_blocked_scope_has_the_current_system_id_or_an_empty_one(past, current):
    scopes = {"/pg/": current} if current else {}
    (change,) = list_changes(below("/pg/", past), scopes, uncertain=scopes, declared=["/pg/"])
    assert change.blocks_election
    assert change.lasting["initialize"] == (current or {}).get("initialize", "")


def test_an_interrupted_restore_writes_the_same_keys_again():
    (first,) = list_changes({}, {}, declared=["/pg/"])
    assert list_changes(below("/pg/", first.lasting), {}, declared=["/pg/"]) == [first]


def test_a_second_restore_keeps_the_block_of_a_scope_that_no_backup_has():
    (first,) = list_changes({}, {}, declared=["/pg/"])
    assert list_changes({}, select_proven(find_scopes(below("/pg/", first.lasting)))) == [first]


@pytest.mark.parametrize(
    "remains", [{"config": '{"pause": true}'}, {"config": '{"ttl": 60}'}, {"sync": ALL["sync"]}]
)
def test_remains_stay_only_where_the_source_proves_the_scope(remains):
    past, today = below("/pg/", ALL), below("/pg/", remains) | below("/app/", remains)
    (change,) = list_changes(
        past, select_proven(find_scopes(today), select_proven(find_scopes(past)))
    )
    assert (change.prefix, change.lasting) == ("/pg/", {**remains, "initialize": "", **BLOCK})


def test_only_keys_with_patronis_names_are_read(tmp_path):
    others = {"/configmaps/a": "x", "/a/status/b": "x", "/a": "/pg/members/db0"}
    for name, value in ALL.items():
        wanted = {f"/{'long' * 50}/{name}": value}
        for keys in (wanted, others | wanted):
            (tmp_path / "db").write_bytes(databases.database(keys=keys))
            assert read(tmp_path / "db") == wanted
