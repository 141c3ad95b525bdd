"""No server is named as the leader, and no scope is called healthy, without proof."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import Action
from tests.unit.status.client_servers import server
from tests.unit.status.findings.patroni_scopes import (
    AS_OWNER,
    BLOCK,
    BOOTED,
    DEAD,
    DEMOTED,
    DOWN,
    LEADS,
    PAUSE,
    PRIMARY,
    RESUME,
    SET_PAUSE,
    START,
    STOPPED,
    UP,
    actions,
    as_standby,
    disk,
    failover,
    fix,
    history,
    problems,
    replica,
    restart,
    short,
    status,
    streaming,
    words,
)
from tests.unit.status.observations import plain_certificates

__all__ = ["plain_certificates", "status"]

EMPTY = {"role": "uninitialized", "state": "stopped"}
FAILED = {"state": "start failed"}
THREE = (UP, UP, UP)


def answering(address, report):
    """Return a change of the observation that gives one server another answer."""
    return lambda seen: replace(seen, servers={"pg": seen.servers["pg"] | {address: report}})


def configured(**settings):
    return {"config": {"ttl": 30, **settings}}


def naming_standbys(names, **others):
    return configured(postgresql={"parameters": {"synchronous_standby_names": names, **others}})


def test_a_replicas_disk_contradicts_the_former_primary(status):
    on_disk = {1: disk(1, is_standby=False), 3: disk(2, is_standby=True)}
    hosts = UP, DEAD, UP
    assert fix(status((DEMOTED, None, DOWN), PAUSE, hosts, on_disk=on_disk)) == [(2, "boot")]
    on_disk[1] = disk(1, is_standby=False, has_postmaster=True)
    leading = status((PRIMARY, None, DOWN), PAUSE | LEADS, hosts, on_disk=on_disk)
    assert problems(leading)[0] == "scope-leader-stale"
    assert "db-3 has a later timeline than db-1" in words(leading)
    assert RESUME not in words(leading)


def test_a_last_primary_from_an_older_snapshot_starts_only_as_a_standby(status):
    keys = PAUSE | history("db-2", "db-1", "db-2", "db-1")
    on_disk = {1: disk(3, is_standby=False), 2: disk(5, is_standby=True)}
    assert fix(status((DEMOTED, DOWN), keys, on_disk=on_disk)) == [as_standby(1), restart(2)]
    members = replica(timeline=3), replica(64, timeline=5)
    on_disk = {n: disk(tl, is_standby=True, has_postmaster=True) for n, tl in ((1, 3), (2, 5))}
    assert fix(status(members, keys, on_disk=on_disk)) == [failover(2)]


def test_outside_a_pause_its_patroni_starts_only_in_one(status):
    on_disk = {1: disk(3, is_standby=False)}
    report = status((None, None), history(*["db-1"] * 4), (STOPPED, STOPPED), on_disk=on_disk)
    assert fix(report) == [(1, SET_PAUSE), (1, START), (2, START)]


def test_a_former_primary_that_ignores_standby_signal_is_not_started(status):
    old = disk(1, is_standby=False) | {"obeys_standby_signal": False}
    report = status((DEMOTED, DEMOTED), PAUSE, on_disk={1: old, 2: old})
    assert actions(report) == [Action.DECIDE]


@pytest.mark.parametrize("keys", [{}, history("db-1")])
@pytest.mark.parametrize("failing", [DEMOTED | FAILED, DOWN | FAILED, DOWN | {"state": "crashed"}])
def test_no_replica_is_started_beside_a_primary_that_fails_to_start(status, keys, failing):
    (step,) = status((failing, None), keys, (UP, STOPPED)).postgres.fix
    assert (step.action, step.server) == (Action.LOOK, "10.0.1.1")


def test_a_listed_server_belongs_to_the_scope_whatever_it_shows(status):
    other = answering("10.0.1.2", server(name="x", scope="other", prefix="/pg/other/"))
    assert fix(status((replica(64), None), BLOCK, etcd=other)) == []
    keys = {"sub/members/x": PRIMARY | {"api_url": "http://10.0.1.2:8008/"}, "sub/leader": "x"}
    (row,) = (
        e
        for e in status((replica(64), None), BLOCK | keys, (UP, DEAD)).postgres.rows
        if e.scope.name == "main"
    )
    assert short(row.findings[0].steps) == [(2, "boot")]


def test_a_key_proves_nothing_until_etcd_and_its_patroni_have_run_for_a_ttl(status):
    for doubt in ({"uptime": 30}, {"hosts": (BOOTED, UP)}):
        assert actions(status((DEMOTED, DOWN), PAUSE, **doubt)) == [Action.WAIT]
    assert actions(status((replica(), replica()), BLOCK, (UP, BOOTED))) == [Action.WAIT]


def test_an_empty_server_does_not_count_against_a_failover(status):
    assert fix(status((replica(64), replica(), EMPTY), BLOCK, THREE)) == [failover(2)]


def test_the_only_server_needs_no_comparison(status):
    assert fix(status((None,), {}, (STOPPED,))) == [(1, START)]


def test_no_election_is_predicted(status):
    report = status((replica(), replica()))
    assert actions(report) == [Action.WAIT]
    assert "ask again after 30 s; if nothing has changed, read `journalctl" in words(report)


@pytest.mark.parametrize("keys", [{}, BLOCK])
def test_empty_members_may_start_over_only_under_a_condition(status, keys):
    way_out = "only if no server has its data, not even one that is down, run"
    report = status((EMPTY, EMPTY), keys)
    assert way_out in words(report)
    assert "etcdctl del /pg/main/initialize" in words(report)
    assert "etcdctl" not in str(report.postgres.fix)
    on_disk = {2: disk(1, is_standby=False)}
    assert way_out not in words(status((EMPTY, None), keys, (UP, STOPPED), on_disk=on_disk))


def test_a_primary_without_patroni_beside_the_leader_fails_the_status(status):
    members, keys = (None, PRIMARY | {"timeline": 2}), {"leader": "db-2"} | history("db-2")
    on_disk = {1: disk(1, is_standby=False, has_postmaster=True)}
    report = status(members, keys, (STOPPED, UP), on_disk=on_disk)
    assert (problems(report), report.exit_status()) == (["scope-two-primaries"], 1)
    assert fix(report) == [(1, f"{AS_OWNER} pkill -INT -F /pg/data/postmaster.pid")]
    on_disk = {1: disk(2, is_standby=True, has_postmaster=True)}
    assert status(members, keys, (STOPPED, UP), on_disk=on_disk).exit_status() == 0


STRICT = configured(synchronous_mode=True, synchronous_mode_strict=True)


@pytest.mark.parametrize(
    ("keys", "others", "returns"),
    [
        (STRICT, (), False),
        (STRICT, (replica(),), False),
        (STRICT, (replica(tags={"nostream": True}),), False),
        (STRICT, (streaming(),), True),
        (configured(synchronous_mode=True), (), True),
        (configured(synchronous_mode_strict=True), (), True),
        (naming_standbys("*"), (DOWN,), False),
        (naming_standbys("*", synchronous_commit="local"), (DOWN,), True),
        (naming_standbys('"db-2"'), (DOWN, streaming()), False),
        (naming_standbys('ANY 2 ("db-2", "db-3")'), (DOWN, streaming()), False),
        (naming_standbys('FIRST 1 ("db-2", "db-3")'), (DOWN, streaming()), True),
        (naming_standbys("barman"), (), True),
    ],
)
def test_commits_that_wait_for_a_missing_standby_fail_the_status(status, keys, others, returns):
    report = status((PRIMARY, *others), LEADS | keys, ())
    assert ("scope-no-standby" not in problems(report)) is returns
    assert report.exit_status() == (not returns)


def test_a_leader_without_a_position_fails_the_status(status):
    report = status(({"role": "primary", "state": "running"}, streaming()), LEADS)
    assert (problems(report), report.exit_status()) == (["scope-leader-no-position"], 1)


@pytest.mark.parametrize(
    ("member", "state", "key", "steps"),
    [
        (None, DEAD, "scope-server-absent", [(2, "boot")]),
        (None, STOPPED, "scope-server-absent", [(2, START)]),
        (streaming(), STOPPED, "scope-server-absent", [(2, START)]),
        (replica(), UP, "scope-not-streaming", []),
        (DOWN, UP, "scope-not-streaming", []),
    ],
)
def test_a_missing_replica_counts_with_the_flag(status, member, state, key, steps):
    report = status((PRIMARY, member), LEADS, (UP, state))
    assert (problems(report), fix(report)) == ([key], steps)
    assert (report.exit_status(), report.exit_status(fail_on_postgres=True)) == (0, 1)


@pytest.mark.parametrize(
    ("member", "state"),
    [(streaming(-64), UP), (streaming(), DEAD), (replica(tags={"nostream": True}), UP)],
)
def test_a_good_day_raises_no_alarm(status, member, state):
    report = status((PRIMARY, member), LEADS, (UP, state))
    assert problems(report) == []
    assert "The servers of" not in words(report)


def test_no_patroni_is_started_where_a_stale_leader_would_rewind_it(status):
    report = status((PRIMARY, None), LEADS, (UP, STOPPED), on_disk={2: disk(2, is_standby=False)})
    assert START not in words(report)
    assert "db-1 may be a stale primary" in words(report)
    assert "run `patronictl pause`" in words(report)
    assert report.exit_status() == 1


def test_a_silent_server_comes_back_before_a_resume(status):
    report = status((PRIMARY, None), PAUSE | LEADS, (UP, DEAD))
    assert (fix(report), short(report.postgres.alternative)) == ([(2, "boot")], [(1, RESUME)])


def running(timeline, *, is_standby):
    return disk(timeline, is_standby=is_standby, has_postmaster=True)


def test_a_disk_that_was_mounted_late_overrules_the_role_uninitialized(status):
    on_disk = {1: disk(2, is_standby=False), 2: running(2, is_standby=True)}
    report = status((EMPTY, replica(64, timeline=2)), PAUSE | history("db-1"), on_disk=on_disk)
    assert fix(report) == [restart(1)]


def test_no_replica_is_cured_while_a_former_primary_is_stopped(status):
    on_disk = {1: disk(1, is_standby=False), 2: disk(1, is_standby=True)}
    report = status((None, DOWN | FAILED), {}, (STOPPED, UP), on_disk=on_disk)
    assert fix(report) == [(1, SET_PAUSE), (1, START)]


def test_a_running_primary_gets_its_patroni_only_after_the_silent_machines(status):
    on_disk = {1: running(1, is_standby=False)}
    report = status((None, None, replica()), BLOCK, (STOPPED, DEAD, UP), on_disk=on_disk)
    assert fix(report) == [(2, "boot")]


def test_a_wide_prefix_with_one_scope_excuses_no_server(status):
    def with_wide_prefix(seen):
        seen = answering("10.0.1.1", server(name="x", scope="other", prefix="/pg/other/"))(seen)
        return replace(seen, cluster=replace(seen.cluster, patroni_clients={"pg": "/pg/"}))

    assert fix(status((None, replica(64)), BLOCK, etcd=with_wide_prefix)) == []


def test_a_machine_that_two_clients_name_differently_is_one_primary(status):
    def with_second_client(seen):
        clients = seen.cluster.patroni_clients | {"pg2": "/pg/main/"}
        servers = seen.servers | {"pg2": {"db-1.example": seen.servers["pg"]["10.0.1.1"]}}
        return replace(
            seen, cluster=replace(seen.cluster, patroni_clients=clients), servers=servers
        )

    assert problems(status((PRIMARY, streaming()), LEADS, etcd=with_second_client)) == []


def test_a_switchover_between_the_keys_and_the_visit_stops_nobody(status):
    on_disk = {1: running(1, is_standby=True), 2: running(2, is_standby=False)}
    assert "stop PostgreSQL" not in words(status((PRIMARY, streaming()), LEADS, on_disk=on_disk))


def test_a_leaders_key_does_not_outweigh_its_machine(status):
    members = PRIMARY, streaming()
    assert status(members, LEADS, on_disk={1: disk(1, is_standby=False)}).exit_status() == 1
    assert problems(status(members, LEADS, (DEAD, UP), uptime=5)) == ["scope-server-absent"]


def test_a_silent_server_may_be_the_named_standby(status):
    report = status((PRIMARY, None), LEADS | naming_standbys('"db-2"'), (UP, DEAD))
    assert (report.exit_status(), fix(report)) == (1, [(2, "boot")])


def test_commits_may_return_while_only_the_standbys_patroni_is_stopped(status):
    on_disk = {2: running(1, is_standby=True)}
    report = status((PRIMARY, None), LEADS | STRICT, (UP, STOPPED), on_disk=on_disk)
    assert problems(report) == ["scope-server-absent"]


def test_a_standby_that_commits_wait_for_starts_despite_the_pause(status):
    keys = {"config": STRICT["config"] | {"pause": True}}
    assert fix(status((PRIMARY, DOWN), LEADS | keys)) == [restart(2)]


def test_a_standby_that_cannot_start_in_a_pause_leaves_a_way_on(status):
    report = status((replica(), DOWN), PAUSE)
    assert (fix(report), short(report.postgres.alternative)) == ([restart(2)], [failover(1)])
    assert "the start on 10.0.1.2 fails, read" in words(report)
    assert actions(report) == [None, Action.LOOK]


def test_a_patroni_that_has_just_booted_is_waited_for(status):
    assert actions(status((DEMOTED, None), PAUSE, (UP, BOOTED))) == [Action.WAIT]


def test_a_start_without_a_postmaster_is_a_failed_one(status):
    members, hosts = (DOWN | {"state": "starting"}, None), (UP, STOPPED)
    failing = status(members, {}, hosts, on_disk={1: disk(1, is_standby=True)})
    assert actions(failing) == [Action.LOOK]
    starting = status(members, {}, hosts, on_disk={1: running(1, is_standby=True)})
    assert fix(starting) == [(2, SET_PAUSE), (2, START)]
