"""The status and the last lines of a restore name a blocked election, read from etcd's keys."""

import json
from dataclasses import replace

import pytest

from etcd_component.shared.patroni.reader import read
from etcd_component.status.analysis import analyze
from etcd_component.status.output import formats
from etcd_component.status.postgres import with_postgres
from tests.unit.shared.patroni.patroni_store import Store
from tests.unit.status.observations import plain_certificates

__all__ = ["plain_certificates"]

MAIN = "/pg/main/"
ONLY_BLOCK = {"status": '{"optime":9223372036854775807}'}
BLOCKED = {**ONLY_BLOCK, "initialize": ""}
REPLICA = {"api_url": "http://db-1:8008/patroni", "role": "replica", "state": "running"}
REPLICA |= {"xlog_location": 5}
WAITING = {**BLOCKED, "members/db-1": json.dumps(REPLICA)}
EMPTY = {"api_url": "http://db-2:8008/patroni", "role": "uninitialized", "state": "stopped"}
WITHOUT_DATA = {**BLOCKED, "members/db-2": json.dumps(EMPTY)}
LEADING = {
    "leader": "db-1",
    "members/db-1": json.dumps(REPLICA | {"role": "primary"}),
}
FAILOVER = "patronictl failover --candidate NAME --force"


def reading_of(scopes):
    values = {prefix + name: value for prefix in scopes for name, value in scopes[prefix].items()}
    return read(Store(values), [MAIN], leases=False)


def report_on(well, scopes):
    seen = replace(
        well,
        cluster=replace(well.cluster, patroni_clients={"pg": MAIN}),
        status=replace(well.status, rbac=False),
    )
    return with_postgres(analyze(seen), seen, reading_of(scopes), "prod")


def words(report):
    return " ".join(formats.as_text([report], width=100, colour=False).split())


@pytest.mark.parametrize(
    ("keys", "found", "verdict"),
    [
        (WAITING, "scope-election-held", "NO PRIMARY"),
        (BLOCKED, "scope-election-held scope-no-members -scope-may-be-new", "PRIMARY UNCERTAIN"),
        (ONLY_BLOCK, "-scope-election-held -scope-no-keys", "no scope has keys yet"),
        (WAITING | LEADING, "", "healthy"),
        (WAITING | {"status": '{"optime":5}'}, "scope-no-leader", "NO PRIMARY"),
    ],
    ids=["all wait", "none runs", "only declared", "a leader", "no block"],
)
def test_a_block_is_reported_with_its_commands_until_there_is_a_leader(well, keys, found, verdict):
    report = report_on(well, {MAIN: keys})
    assert " ".join("-" * each.note + each.key for each in report.postgres.findings) == found
    assert f"PostgreSQL: {verdict}" in words(report)
    for command in ("`patronictl list` shows them all", f"`{FAILOVER}`"):
        assert (command in words(report)) == ("scope-election-held" in found)


@pytest.mark.parametrize("keys", [BLOCKED, WITHOUT_DATA], ids=["no server", "an empty server"])
def test_the_command_that_frees_a_new_scope_is_a_note_and_never_the_fix(well, keys):
    report = report_on(well, {MAIN: keys})
    note = report.postgres.findings[-1]
    assert (note.key, note.note) == ("scope-may-be-new", True)
    assert (
        "only if no server has its data, not even one that is down, run"
        ' `eval "$(etcd-cluster etcdctl prod)" && etcdctl del /pg/main/initialize`'
    ) in words(report)
    assert FAILOVER in str(report.postgres.fix)
    assert "etcdctl" not in str(report.postgres.fix)


@pytest.mark.parametrize(
    "sign",
    [
        {"initialize": "7589012345678901234"},
        {"members/db-1": json.dumps(REPLICA | {"state": "stopped"})},
        {"members/db-1": json.dumps(EMPTY | {"state": "initializing new cluster"})},
        {"config": '{"ttl": 30}'},
        {"status": '{"optime":9223372036854775807,"retain_slots":["db_1"]}'},
    ],
    ids=["a system ID", "a server with data", "a running initdb", "a config", "slots"],
)
def test_a_scope_with_a_sign_of_a_database_is_not_called_new(well, sign):
    found = report_on(well, {MAIN: WITHOUT_DATA | sign}).postgres.findings
    assert [each.key for each in found] == ["scope-election-held"]


def test_a_prefix_that_a_shell_would_expand_is_in_no_command(well):
    assert "etcdctl" not in words(report_on(well, {"/$(x)/": WITHOUT_DATA}))


@pytest.mark.parametrize("parent", [BLOCKED, ONLY_BLOCK])
def test_a_citus_group_is_named_in_the_command_and_its_parent_is_no_scope(well, parent):
    scopes = {MAIN: parent, f"{MAIN}0/": WAITING | LEADING, f"{MAIN}1/": WAITING}
    reading = reading_of(scopes)
    assert [each.name for each in reading.scopes] == ["main/0", "main/1"]
    assert reading.blocked == (f"{MAIN}1/",)
    assert f"`{FAILOVER} --group 1`" in words(report_on(well, scopes))


def test_a_block_above_another_scope_counts_only_if_it_has_members():
    inner = {f"{MAIN}inner/": WAITING | LEADING}
    reading = reading_of({MAIN: BLOCKED, **inner})
    assert ([each.name for each in reading.scopes], reading.blocked) == (["inner"], ())
    assert reading_of({MAIN: WAITING, **inner}).blocked == (MAIN,)
    assert reading_of({MAIN: BLOCKED, f"{MAIN}app/": {"members/a": "x"}}).blocked == (MAIN,)
