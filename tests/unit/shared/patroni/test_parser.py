"""Which keys are scopes of Patroni, and what is taken from them."""

import json

import pytest

from etcd_component.shared.patroni.parser import parse_scopes
from etcd_component.shared.patroni.scope import client_prefix, slot_name
from tests.unit.helpers.clients.moving import keys


@pytest.mark.parametrize("prefix", ["/main/", "/service/main/", "/a/b/members/", "/a/15/"])
def test_a_scope_is_found_in_any_namespace_and_keeps_no_password(prefix):
    (scope,) = parse_scopes(keys("db-1 db-2", prefix=prefix), "v2")
    assert (scope.prefix, scope.leader, scope.known) == (prefix, "db-1", {"db_1", "db_2"})
    assert client_prefix(prefix, [prefix]) == prefix
    assert "hunter2" not in repr(scope)


def test_similar_keys_of_other_programs_are_no_scope():
    values = {
        "/a/members/x": '{"id": 1}',
        "/a/initialize": "1",
        "/a/leader": "x",
        "/b/config": "{}",
    }
    assert parse_scopes(values, "v3") == []


@pytest.mark.parametrize("text", ["", "[]", "{", '{"ttl": [], "retain_slots": 3}'])
def test_a_damaged_value_is_neither_a_pause_nor_a_list_of_members(text):
    (scope,) = parse_scopes(keys(config=text, status=text, sync=text, failsafe=text), "v3")
    assert (bool(scope.is_paused), scope.known, scope.ttl) == (False, set(), 30)


@pytest.mark.parametrize(("is_on", "roster"), [(True, ("db_3",)), (False, ())])
def test_the_failsafe_list_counts_while_it_is_maintained(is_on, roster):
    values = keys(status=None, failsafe={"db-3": "url"}, config={"failsafe_mode": is_on})
    assert parse_scopes(values, "v3")[0].roster == roster


def test_slots_are_named_as_by_patroni():
    assert slot_name("DB-1.eu:a") == "db_1_euu0058a"


def test_a_name_has_its_group_and_if_needed_its_namespace():
    prefixes = ["/a/citus/0/", "/a/citus/1/", "/a/main/", "/b/15/", "/b/main/", "/c/x\ny/"]
    found = parse_scopes(
        {key: value for each in prefixes for key, value in keys(prefix=each).items()}
    )
    assert [each.name for each in found] == [
        "citus/0",
        "citus/1",
        "/a/main",
        "15",
        "/b/main",
        r"x\ny",
    ]


@pytest.mark.parametrize(
    ("url", "hosts"),
    [
        ("postgres://u:a/b@hunter2@DB.example:5432/postgres", ("db.example",)),
        ("postgres://[fd00::1]:5432/postgres", ("fd00::1",)),
        ("postgres://db/postgres?password=a@hunter2", ()),
    ],
)
def test_only_hosts_and_well_formed_values_are_taken_from_a_member(url, hosts):
    member = dict.fromkeys(("conn_url", "state", "role", "version", "timeline"), url)
    (scope,) = parse_scopes(keys(leader=url, **{"members/db": member}))
    assert scope.servers[0].hosts == hosts
    assert "hunter2" not in repr(scope)


def test_settings_are_read_as_patroni_reads_them():
    config = {"pause": "off", "failsafe_mode": "on", "synchronous_mode": "quorum", "loop_wait": "5"}
    (scope,) = parse_scopes(keys(config=config | {"ttl": "9" * 5000}))
    assert (scope.is_paused, scope.is_failsafe, scope.is_synchronous) == (False, True, True)
    assert (scope.ttl, scope.loop_wait, scope.retry_timeout) == (30, 5, 10)


@pytest.mark.parametrize(
    ("section", "is_standby"),
    [
        *(({name: "1"}, True) for name in ("host", "port", "restore_command")),
        *((each, False) for each in ({"primary_slot_name": "a"}, {"host": None}, "host", True)),
    ],
)
def test_only_a_source_makes_a_standby_cluster(section, is_standby):
    config = json.dumps({"standby_cluster": section, "synchronous_mode": True})
    (scope,) = parse_scopes(keys("db-1", config=config))
    assert (scope.is_standby, scope.is_synchronous) == (is_standby, not is_standby)
