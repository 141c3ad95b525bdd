"""The status reports on PostgreSQL beside its verdict on etcd."""

import json
import re
from dataclasses import replace

import pytest

from etcd_component.cli.commands import status as command
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.diagnosis.rejections import HANDSHAKE, LOGIN, PERMISSION, Rejection
from etcd_component.shared.members.sides import Side
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.status.analysis import analyze
from etcd_component.status.collect.access import UsersAndRoles
from etcd_component.status.output import formats
from etcd_component.status.postgres import with_postgres
from tests.support.clusters.status_json import violations
from tests.unit.status.observations import (
    NO_LEADER,
    off,
    plain_certificates,
    silent,
    with_facts,
    with_nospace,
    with_status,
)

__all__ = ["plain_certificates"]

PRIMARY = Server(
    "db-1", True, version="4.1.5", timeline=3, hosts=("10.0.0.1",), lease_age=4, position=1
)
REPLICA = Server("db-2", version="4.1.5", position=5)
MAIN = Scope("/pg/main/", name="main", servers=(PRIMARY, REPLICA), leader="db-1", system_id="7")
FRAGILE = ("4.1.1", "4.1.2", "4.0.8", "3.3.9")
GONE = replace(MAIN, servers=(), leader="")
QUIET = replace(MAIN, servers=tuple(replace(each, lease_age=24) for each in MAIN.servers))


def led_by(**fields):
    return replace(MAIN, servers=(replace(PRIMARY, **fields), REPLICA))


@pytest.fixture
def seen(well):
    """The cluster declares a client for the scope main, and another user."""
    rights = frozenset({RangePermission("readwrite", "/pg/main/", "/pg/main0")})
    access = UsersAndRoles({"pg": frozenset({"pg"}), "app": frozenset()}, {"pg": rights})
    cluster = replace(well.cluster, access=access, patroni_clients={"pg": "/pg/main/"})
    return replace(well, cluster=cluster)


def report(seen, *scopes, **reading):
    return with_postgres(analyze(seen), seen, ScopesReading(scopes, **reading), "prod")


def found(report):
    return " ".join("-" * each.note + each.key for each in report.postgres.findings)


def text(report, **options):
    print(printed := formats.as_text([report], width=100, colour=False, **options))
    return printed


def words(report):
    return " ".join(text(report).split())


@pytest.mark.parametrize(
    ("scope", "keys", "verdict"),
    [
        (MAIN, "", "healthy"),
        (led_by(lease_age=13), "", "healthy"),
        (led_by(lease_age=14), "scope-leader-silent", "NO PRIMARY"),
        (QUIET, "scope-silent", "NO PRIMARY"),
        (GONE, "scope-no-members", "NO PRIMARY"),
        (replace(GONE, is_failsafe=True), "scope-no-members", "PRIMARY UNCERTAIN"),
        (replace(GONE, is_paused=True), "scope-no-members -scope-paused", "PRIMARY UNCERTAIN"),
        (
            replace(GONE, servers=(replace(PRIMARY, is_paused=True),)),
            "scope-no-leader -scope-paused",
            "PRIMARY UNCERTAIN",
        ),
        (replace(GONE, servers=(REPLICA,), is_failsafe=True), "scope-no-leader", "NO PRIMARY"),
        (led_by(is_running=False, state="crashed"), "scope-leader-down", "NO PRIMARY"),
        (led_by(is_primary=False), "scope-leader-down", "NO PRIMARY"),
        (replace(led_by(is_primary=False), is_standby=True), "", "healthy"),
        (replace(MAIN, is_paused=True), "-scope-paused", "healthy"),
        (replace(MAIN, servers=(PRIMARY, Server("b", True))), "scope-two-primaries", "needs"),
        (led_by(version="4.1.0"), "patroni-too-old", "needs attention"),
        *((led_by(version=each), "-patroni-fragile", "healthy") for each in FRAGILE),
        *(
            (led_by(version=each), "", "healthy")
            for each in ("4.1.3", "4.0.9", "3.3.10", "5.0", "")
        ),
        (replace(MAIN, prefix="/pg/main/0/", name="main/0"), "", "healthy"),
        (replace(MAIN, prefix="/service/other/"), "-scope-no-keys", "healthy"),
    ],
)
def test_a_scope_gets_a_verdict_that_leaves_that_on_etcd_alone(seen, scope, keys, verdict):
    result = report(seen, scope)
    assert found(result) == keys
    assert replace(result, postgres=None) == analyze(seen)
    assert text(result).startswith(f"{text(analyze(seen))}\nPostgreSQL: {verdict}")
    assert result.exit_status(fail_on_postgres=True) == (verdict != "healthy")
    assert result.exit_status() == (verdict != "healthy" and keys != "patroni-too-old")


@pytest.mark.parametrize(
    ("configured", "members", "is_paused"),
    [
        (None, (True, True), True),
        (None, (True, False), False),
        (None, (), False),
        (False, (True, True), False),
        (True, (False, False), True),
    ],
)
def test_the_members_tell_of_a_pause_until_a_leader_writes_the_configuration(
    seen, configured, members, is_paused
):
    servers = (replace(MAIN.servers[n], is_paused=each) for n, each in enumerate(members))
    result = report(seen, replace(MAIN, servers=tuple(servers), is_paused=configured))
    (scope,) = formats.as_json("prod", [result])["clusters"][0]["postgres"]["scopes"]
    assert scope["paused"] is is_paused
    assert (" yes off " in words(result)) is is_paused
    assert ("scope-paused" in found(result)) is is_paused


def test_without_patroni_nothing_is_added(well):
    assert report(well).postgres is None
    assert report(off(well, 1, 2, 3), error="no voter").postgres is None
    assert "postgres" not in formats.as_json("prod", [report(well)])["clusters"][0]


def test_unreadable_keys_are_never_healthy(well, seen):
    for result in (report(well, error="timeout"), report(seen, MAIN, is_stale=True)):
        assert found(result) == "scopes-unreadable"
        assert result.exit_status(fail_on_postgres=True) == 1
    assert report(well, error="timeout").exit_status() == 0
    assert report(seen, error="timeout").exit_status() == 1
    assert report(well, MAIN, is_stale=True).exit_status() == 1
    assert "Patroni demotes each primary" in words(report(off(seen, 1, 2, 3), error="no voter"))


def test_an_old_patroni_works_without_authentication(seen):
    seen = replace(seen, status=replace(seen.status, rbac=False))
    assert found(report(seen, led_by(version="4.1.0"))) == "-patroni-fragile"


def test_causes_that_etcd_does_not_log_are_suggested(well, seen):
    assert "fails with this etcd: use 4.1.3" in words(report(seen, GONE))
    assert "no client has the right" in words(report(well, GONE))
    assert "no client has the right" not in words(report(seen, GONE))


def test_the_advised_times_outlast_an_election(seen):
    seen = with_facts(seen, 2, configuration="election-timeout: 15000\n")
    assert "`patronictl edit-config -s retry_timeout=36 -s ttl=82`" in text(report(seen, MAIN))
    assert found(report(seen, replace(MAIN, is_failsafe=True))) == "-patroni-times"
    assert found(report(seen, replace(MAIN, retry_timeout=36, ttl=82))) == ""


@pytest.mark.parametrize(
    ("scope", "rejection", "cause"),
    [
        (GONE, Rejection(LOGIN, "pg"), "the cause is that logins of pg are rejected"),
        (GONE, Rejection(LOGIN, "pg", age=90), "a possible cause is that logins of pg"),
        (GONE, Rejection(LOGIN, "pg-main"), "logins of the unknown user pg-main"),
        (GONE, Rejection(LOGIN, "hunter2"), "a possible cause is that logins of an unknown user"),
        (GONE, Rejection(PERMISSION, "app", "/pg/main/leader"), "the user app may not write"),
        (QUIET, Rejection(HANDSHAKE, "10.0.0.1", "so"), "the cause is that TLS handshakes from"),
        (GONE, Rejection(HANDSHAKE, "10.0.0.1", "so"), "a possible cause is that TLS handshakes"),
    ],
)
def test_a_rejection_is_named_as_the_cause_and_has_the_fix(seen, scope, rejection, cause):
    result = report(with_facts(seen, 2, rejections=(rejection,)), scope)
    assert cause in words(result)
    assert not re.search("hunter2|retired", words(result))
    assert result.postgres.fix[0].line.startswith("etcd-cluster client prod pg ./pg")


@pytest.mark.parametrize(
    ("scope", "rejection", "keys"),
    [
        (MAIN, Rejection(LOGIN, "pg", age=1), "patroni-login"),
        (MAIN, Rejection(LOGIN, "pg", age=9), "-patroni-login"),
        (MAIN, Rejection(LOGIN, "pg", age=21), ""),
        (MAIN, Rejection(HANDSHAKE, "10.9.9.9"), ""),
        (GONE, Rejection(LOGIN, "app"), "scope-no-members"),
        (GONE, Rejection(LOGIN, "root"), "scope-no-members"),
        (GONE, Rejection(PERMISSION, "app", "/app/key"), "scope-no-members"),
    ],
)
def test_past_and_foreign_rejections_are_no_problem(seen, scope, rejection, keys):
    result = report(with_facts(seen, 2, rejections=(rejection,)), scope)
    assert found(result) == keys
    assert result.exit_status() == (keys not in {"", "-patroni-login"})


@pytest.mark.parametrize(
    ("scopes", "rejection", "status"),
    [
        ((), Rejection(HANDSHAKE, "10.9.9.9", "so"), 0),
        ((), Rejection(PERMISSION, "", "/pg/main/a"), 0),
        ((), Rejection(LOGIN, "pg"), 1),
        ((GONE,), Rejection(HANDSHAKE, "10.9.9.9", "so"), 1),
    ],
)
def test_a_stranger_fails_no_status_for_a_patroni_that_never_ran(seen, scopes, rejection, status):
    result = report(with_facts(seen, 2, rejections=(rejection,)), *scopes)
    assert (result.exit_status(), result.exit_status(fail_on_postgres=True)) == (status, 1)


def test_a_cured_rejection_does_not_ask_for_the_cure_again(seen):
    result = report(with_facts(seen, 2, rejections=(Rejection(LOGIN, "pg", age=9),)), MAIN)
    assert "has reached etcd since; only if this note stays, run `etcd-cluster" in words(result)


def test_the_fix_names_the_restore_only_if_the_quorum_needs_a_silent_machine(seen):
    lost = report(with_status(off(seen, 2, 3), 1, **NO_LEADER), MAIN, is_stale=True)
    assert "`etcd-cluster help restore/the-quorum-is-lost-for-good`" in words(lost)
    assert "restore" not in words(report(off(seen, 3), MAIN))


def test_the_advised_files_are_those_of_this_cluster(seen):
    seen = replace(seen, cluster=replace(seen.cluster, shares_stack=True))
    result = report(with_facts(seen, 2, rejections=(Rejection(LOGIN, "pg"),)), GONE)
    assert result.postgres.fix[0].line.endswith(" --cluster etcd")


@pytest.mark.parametrize("old", [GONE, QUIET])
def test_a_scope_without_a_client_is_not_advised_to_start(seen, old):
    old = replace(old, prefix="/pg/main-15/", name="main-15")
    result = report(seen, old, MAIN)
    assert "start Patroni" not in words(result)
    assert "if /pg/main-15/ is still in use, correct the `prefix`" in words(result)
    assert ("only if the scope is retired for good" in words(result)) == (not old.servers)


def test_a_denied_write_leaves_more_advice_than_the_deletion_of_the_keys(seen):
    old = replace(GONE, prefix="/pg/main-15/", name="main-15")
    seen = with_facts(seen, 2, rejections=(Rejection(PERMISSION, "pg", "/pg/main-15/leader"),))
    assert "if /pg/main-15/ is still in use, correct the `prefix`" in words(report(seen, old))


def test_patronis_files_are_tried_before_the_restart_for_its_update(seen):
    advice = words(report(seen, led_by(version="4.1.0")))
    assert "patronictl -c FILE list` must first print its table" in advice


def test_a_scope_that_may_have_been_renamed_is_not_started_blindly(seen):
    without_logins = replace(seen, status=replace(seen.status, rbac=False))
    for each in (seen, without_logins):
        assert "stopped and the scope was not renamed or retired" in words(report(each, GONE))


def test_the_deletion_of_a_retired_scope_is_no_step_and_spares_other_scopes(well):
    result = report(well, GONE)
    assert '"$(etcd-cluster etcdctl prod)" && etcdctl del --prefix /pg/main/`' in text(result)
    assert "etcdctl" not in str(result.postgres.fix)
    assert "del /pg/main/initialize`" in text(
        report(well, GONE, replace(MAIN, prefix="/pg/main/0/"))
    )
    assert "etcdctl" not in text(report(well, replace(GONE, prefix="/ $(x)/", name="{a}")))


@pytest.mark.parametrize(
    ("scope", "key"),
    [
        (MAIN, "quorum-demoted"),
        (replace(MAIN, is_failsafe=True), "quorum-failsafe"),
        (replace(GONE, is_failsafe=True), "quorum-demoted"),
        (led_by(is_paused=True), "quorum-paused"),
        (replace(MAIN, is_paused=True), "quorum-demoted"),
    ],
)
def test_without_a_quorum_the_last_keys_tell_what_patroni_does(seen, scope, key):
    result = report(with_status(off(seen, 2, 3), 1, **NO_LEADER), scope, is_stale=True)
    assert (found(result), result.postgres.rows[0].has_primary) == (key, None)
    assert "db-1" not in result.postgres.findings[0].message
    assert " main unknown " in words(result)
    assert text(result).split("\n\n")[-1].startswith("Fix:")
    assert result.exit_status(fail_on_postgres=True) == 2


def test_members_that_run_but_do_not_answer_here_prove_no_demotion(seen):
    seen = silent(silent(silent(seen, 1), 2), 3)
    assert "if it cannot reach etcd either" in words(report(seen, MAIN, is_stale=True))
    seen = with_facts(with_facts(seen, 1, unit="inactive"), 2, unit="inactive")
    assert "without a quorum, Patroni demotes" in words(report(seen, MAIN, is_stale=True))


def test_under_nospace_the_fix_is_that_of_etcd(seen):
    result = report(with_nospace(seen), GONE)
    assert (found(result), result.postgres.fix) == ("scopes-read-only scope-no-members", ())


def test_a_split_brain_shows_the_leader_of_each_side(seen):
    scopes = (MAIN, replace(MAIN, leader="db-2"), GONE)
    readings = {url: ScopesReading((each,)) for url, each in zip(seen.members, scopes, strict=True)}
    seen = replace(seen, status=replace(seen.status, readings=readings))
    split = replace(analyze(seen), sides=(Side, Side))
    (finding,) = with_postgres(split, seen, ScopesReading((MAIN,)), "prod").postgres.findings
    assert "db-1 on etcd-1, db-2 on etcd-2, none on etcd-3" in finding.message


@pytest.mark.parametrize(
    "kinds", [[MAIN], [GONE], [MAIN, GONE, QUIET, led_by(version="3.0.0", is_running=False)]]
)
def test_a_hundred_scopes_stay_a_screen(well, kinds):
    scopes = [replace(kinds[n % len(kinds)], name=f"s{n}", prefix=f"/p/s{n}/") for n in range(99)]
    result = report(well, *scopes, replace(QUIET, name="last"))
    assert len(text(result).splitlines()) <= 40
    assert kinds != [MAIN] or "\n  last " in text(result)
    assert len(re.findall(r"\n  s\d+ ", text(result, all_scopes=True))) == 99


@pytest.mark.parametrize("flag", [False, True])
def test_the_json_fits_its_schema_and_has_the_exit_status(seen, monkeypatch, capsys, flag):
    monkeypatch.setattr(command, "status", lambda *_, **__: [report(seen, led_by(version="4.1.0"))])
    status = command.run("prod", print_json=True, no_ssh=False, fail_on_postgres=flag)
    printed = capsys.readouterr().out
    assert status == json.loads(printed)["exit"] == flag
    assert violations(json.loads(printed)) == []


@pytest.mark.parametrize("scope", [replace(MAIN, is_failsafe=True), led_by(is_paused=True)])
@pytest.mark.parametrize("kinds", [{"patroni"}, {"patroni", "vip-manager"}])
def test_a_primary_that_outlives_the_quorum_may_lose_its_address(seen, scope, kinds):
    seen = replace(seen, cluster=replace(seen.cluster, clients={kind: kind for kind in kinds}))
    said = words(report(with_status(off(seen, 2, 3), 1, **NO_LEADER), scope, is_stale=True))
    assert "virtual IP" in said
    assert ("vip-manager" in said) == ("vip-manager" in kinds)


def test_stale_or_skipped_keys_do_not_show_that_there_is_no_scope(well, seen):
    for result, key in (
        (report(with_status(off(seen, 2, 3), 1, **NO_LEADER), is_stale=True), "scopes-unreadable"),
        (report(seen, skipped=("/pg/",)), "-scopes-not-searched"),
        (report(well, skipped=("/pg/",)), "-scopes-not-searched"),
    ):
        assert found(result) == key
        assert "PostgreSQL: UNKNOWN" in text(result)


def test_a_typo_in_a_prefix_is_shown_beside_the_scope(seen):
    seen = replace(seen, cluster=replace(seen.cluster, patroni_clients={"pg": "/pg/mian/"}))
    shown = words(report(seen, MAIN))
    assert "It has keys below /pg/main/, for which no client" in shown
    assert "if /pg/mian/ is a typo" in shown


def test_a_citus_group_is_resumed_by_its_number(seen):
    groups = (replace(MAIN, prefix=f"/pg/main/{n}/", is_paused=bool(n)) for n in range(2))
    assert "`patronictl resume --group 1` (give patronictl `-c`" in words(report(seen, *groups))


@pytest.mark.parametrize("scope", [GONE, QUIET, led_by(lease_age=14)])
def test_the_fix_for_silent_members_leads_to_the_steps_in_the_manual(seen, scope):
    assert (
        "`etcd-cluster help under-patroni/silent-members`"
        in report(seen, scope).postgres.fix[-1].words
    )


def test_patronis_log_may_be_a_file(seen):
    assert "patroni.log in its `log.dir`" in words(report(seen, QUIET))
