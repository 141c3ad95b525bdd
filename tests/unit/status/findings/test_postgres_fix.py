"""The Fix for PostgreSQL in disasters, from Patroni's keys and the answers of its servers."""

from dataclasses import replace

import pytest

from etcd_component.advice.database_servers import FIND_CONFIGURATION
from etcd_component.advice.remedy import Action, Command
from etcd_component.status.output import formats
from etcd_component.status.postgres import _choose_first
from tests.support.clusters.status_json import violations
from tests.unit.status.client_servers import FILE, server
from tests.unit.status.findings.patroni_scopes import (
    BLOCK,
    BOOTED,
    DEAD,
    DEMOTED,
    DOWN,
    END,
    LEADS,
    LIMIT,
    PAUSE,
    PRIMARY,
    RESUME,
    SET_PAUSE,
    STANDBY,
    START,
    STOPPED,
    UP,
    actions,
    disk,
    failover,
    fix,
    history,
    replica,
    restart,
    short,
    status,
    streaming,
    words,
)
from tests.unit.status.observations import off, plain_certificates, with_nospace

__all__ = ["plain_certificates", "status"]


@pytest.mark.parametrize(
    ("members", "keys", "hosts", "number"),
    [
        ((DEMOTED, DOWN), {}, (UP, UP), 1),
        ((DOWN, DEMOTED), {}, (UP, UP), 2),
        ((DEMOTED, None), {}, (UP, DEAD), 1),
        ((DOWN | {"role": "primary"}, replica()), {}, (UP, UP), 1),
        ((DEMOTED, DEMOTED), history("db-2"), (UP, UP), 2),
        ((DEMOTED, DEMOTED), history("db-2", "db-1"), (UP, UP), 1),
    ],
)
def test_after_a_power_outage_in_a_pause_the_last_primary_is_restarted(
    status, members, keys, hosts, number
):
    report = status(members, PAUSE | keys, hosts)
    assert fix(report) == [restart(number)]
    assert "PostgreSQL: NO PRIMARY" in words(report)


@pytest.mark.parametrize(
    ("members", "keys", "hosts"),
    [
        ((DEMOTED, DEMOTED), {}, (UP, UP)),
        ((DEMOTED, DOWN), {"history": [[1, 1, "no target", "today"]]}, (UP, UP)),
        ((DEMOTED, DOWN), {"history": "junk"}, (UP, UP)),
        ((DEMOTED, DOWN), history("db-2"), (UP, UP)),
        ((DEMOTED, None), history("db-2"), ()),
        ((DEMOTED, replica(timeline=2)), {}, (UP, UP)),
        ((DEMOTED, replica(timeline=3)), history("db-1"), (UP, UP)),
        ((DEMOTED, DOWN), BLOCK | history("db-1"), (UP, UP)),
        ((DEMOTED | {"pause": True}, DOWN | {"pause": True}), {"config": None}, (UP, UP)),
        ((DEMOTED, DEMOTED), {}, ()),
    ],
)
def test_without_proof_of_the_last_primary_no_server_is_named(status, members, keys, hosts):
    report = status(members, PAUSE | keys, hosts)
    replicas = [
        restart(n)
        for n, each in enumerate(members, 1)
        if each and each["role"] == "replica" and each["state"] == "stopped"
    ]
    assert fix(report) == replicas
    assert short(report.postgres.alternative) == [failover(2)] * ("timeline" in (members[1] or ()))
    assert replicas or "`ls DATA_DIR/pg_wal/*.history`" in words(report)


@pytest.mark.parametrize(("state", "step"), [(DEAD, "boot"), (STOPPED, START)])
def test_a_stale_former_primary_waits_for_its_missing_successor(status, state, step):
    report = status((DEMOTED, None), PAUSE | history("db-2"), (UP, state))
    assert (fix(report), report.postgres.alternative) == ([(2, step)], ())
    assert "PRIMARY UNCERTAIN" in words(report)


def test_on_timeline_1_a_server_that_is_up_is_listed_before_any_is_named(status):
    assert fix(status((DEMOTED, None), PAUSE, (UP, STOPPED))) == [(2, START)]
    assert fix(status((DEMOTED, None), PAUSE)) == []


def test_a_leader_on_an_outdated_timeline_is_not_resumed(status):
    assert fix(status((PRIMARY, DEMOTED), PAUSE | LEADS | history("db-2"))) == []
    assert fix(status((PRIMARY, replica(timeline=2)), PAUSE | LEADS)) == []


def test_a_scope_that_only_has_to_wait_delays_no_other(status):
    waiting, curable = (status((each, DOWN), PAUSE).postgres for each in (PRIMARY, DEMOTED))
    other = replace(curable.first, member="other")
    assert _choose_first([*waiting.findings, other]) is other
    assert _choose_first([*waiting.findings, curable.first]) is waiting.first


@pytest.mark.parametrize("first", [PRIMARY, DEMOTED | {"state": "starting"}])
def test_nothing_is_restarted_while_a_primary_runs_or_starts(status, first):
    assert fix(status((first, DEMOTED), PAUSE | history("db-2"))) == []


def test_paused_replicas_are_started_and_the_one_ahead_is_promoted(status):
    assert fix(status((DOWN, replica()), PAUSE)) == [restart(1)]
    assert fix(status((replica(64), replica()), PAUSE)) == [failover(2)]
    assert fix(status((replica(), None), PAUSE, (UP, DEAD))) == [(2, "boot")]


def test_without_hosts_the_command_finds_the_configuration(status):
    step, _ = status((DEMOTED, DOWN), PAUSE, ()).postgres.fix
    line = f"{FIND_CONFIGURATION}; patronictl restart main db-1 --force"
    assert step == Command(line, server="10.0.1.1")


def test_a_pause_that_may_end_is_the_fix_but_no_problem(status):
    assert fix(status((PRIMARY, DOWN), PAUSE | LEADS)) == [(1, RESUME)]
    report = status((PRIMARY, streaming()), PAUSE | LEADS)
    assert fix(report) == [(1, RESUME)]
    assert report.exit_status(fail_on_postgres=True) == 0
    assert "once the pause is no longer needed: run this as root on the database" in words(report)
    assert fix(status((PRIMARY, None), PAUSE | LEADS, (UP, STOPPED))) == [(2, START)]


@pytest.mark.parametrize(
    "doubt",
    [
        {"uptime": 29},
        {"hosts": (DEAD, UP)},
        {"hosts": (STOPPED, UP)},
        {"etcd": with_nospace},
        {"etcd": lambda seen: off(seen, 3)},
    ],
)
def test_no_resume_is_advised_while_the_leaders_key_may_be_a_leftover_or_etcd_ails(status, doubt):
    assert RESUME not in str(status((PRIMARY, replica()), PAUSE | LEADS, **doubt).postgres.fix)


def test_only_the_leaders_own_reboot_delays_the_resume(status):
    """Its keys still call it a running primary, until its new Patroni writes them."""
    rebooted = status((PRIMARY, replica(64)), PAUSE | LEADS, (BOOTED, UP))
    assert fix(rebooted) == []
    assert "still does 30 s later" in words(rebooted)
    assert fix(status((PRIMARY, replica(64)), PAUSE | LEADS, (UP, BOOTED))) == [(1, RESUME)]


def test_a_paused_standby_cluster_resumes_once_all_members_are_listed(status):
    assert fix(status((replica(), replica()), STANDBY)) == [(1, RESUME)]
    assert fix(status((replica(), None), STANDBY, (UP, DEAD))) == [(2, "boot")]
    assert fix(status((replica(), None), STANDBY, ())) == []
    roster = {"status": {"optime": END, "retain_slots": ["db_1", "db_2"]}}
    assert fix(status((replica(), None), STANDBY | roster, ())) == []
    assert RESUME in str(status((replica(), replica()), STANDBY | roster, ()).postgres.fix)


@pytest.mark.parametrize("keys", [BLOCK, BLOCK | PAUSE])
def test_a_blocked_election_goes_to_the_member_that_is_furthest_ahead(status, keys):
    report = status((replica(64), replica()), keys)
    assert fix(report) == [failover(2)]
    for said in (
        "db-1 yes runs replica running 1 0/4FFFFC0",
        "1 0/5000000",
        "`/replica?lag=` answers",
    ):
        assert said in words(report)
    assert fix(status((replica(64, timeline=2), replica()), keys)) == [failover(1)]


@pytest.mark.parametrize(
    ("members", "changes", "steps", "said"),
    [
        ((replica(64), None), {"hosts": (UP, DEAD)}, [(2, "boot")], "10.0.1.2 does not answer"),
        ((replica(), replica()), {"hosts": (UP, DEAD)}, [(2, "boot")], "does not answer"),
        ((replica(64), None), {"hosts": (UP, STOPPED)}, [(2, START)], "stopped on 10.0.1.2"),
        ((replica(64), None), {}, [], "10.0.1.2 has no member key"),
        ((replica(64), DOWN), {}, [], "does not start on db-2"),
        ((replica(64), PRIMARY), {}, [], "db-2 runs or starts as a primary"),
        ((replica(64), replica(timeline=0)), {}, [], "db-2"),
        ((replica(64), replica(tags={"nofailover": True})), {}, [], "nofailover"),
        ((replica(64), replica()), {"uptime": 30}, [], "30 s"),
        ((replica(64), replica()), {"hosts": ()}, [], "whether a server is missing is unknown"),
    ],
)
def test_a_blocked_election_names_no_leader_while_a_server_may_be_ahead(
    status, members, changes, steps, said
):
    report = status(members, BLOCK, **changes)
    assert fix(report) == steps
    assert said in words(report)


def test_a_failover_that_may_lose_commits_is_only_an_alternative(status):
    for keys in (BLOCK, {}):
        report = status((None, replica(LIMIT + 1)), keys, (DEAD, UP))
        assert (fix(report), short(report.postgres.alternative)) == ([(1, "boot")], [failover(2)])
        assert (
            words(report).partition("Only if")[2].startswith(" that is impossible, and at the risk")
        )
        document = formats.as_json("prod", [report])
        assert violations(document) == []
        assert document["clusters"][0]["postgres"]["fix"][0]["server"] == "10.0.1.1"
    assert not status((None, replica(LIMIT + 1)), {}, (STOPPED, UP)).postgres.alternative


@pytest.mark.parametrize("lag", [0, LIMIT + 1])
def test_the_fix_does_not_depend_on_whether_a_replica_might_win(status, lag):
    members, keys = (None, replica(lag, timeline=2)), history("db-1")
    assert fix(status(members, keys, (STOPPED, UP))) == [(1, START)]
    assert fix(status(members, keys, (DEAD, UP))) == [(1, "boot")]


@pytest.mark.parametrize(
    ("others", "is_noted"),
    [
        ((replica(LIMIT, replication_state="streaming"),), False),
        ((replica(LIMIT + 1, replication_state="streaming"),), True),
        ((replica(),), False),
        ((replica(version="3.0.2"),), False),
        ((DOWN,), False),
        ((DOWN, replica(replication_state="streaming")), False),
        ((), False),
    ],
)
def test_a_scope_that_could_not_fail_over_gets_a_note(status, others, is_noted):
    report = status((PRIMARY, *others), LEADS, ())
    assert ("scope-no-failover" in [each.key for each in report.postgres.findings]) is is_noted
    assert (report.exit_status(), report.postgres.fix[:is_noted]) == (0, ())


def test_no_stopped_replica_is_started_before_the_last_primary(status):
    nobody, pause = (None, None), SET_PAUSE
    assert fix(status(nobody, history("db-2"), (STOPPED, STOPPED))) == [(2, START)]
    assert fix(status(nobody, history("db-2"), (STOPPED, DEAD))) == [(2, "boot")]
    assert fix(status(nobody, {}, (STOPPED, DEAD))) == [(1, pause), (1, START), (2, "boot")]
    assert fix(status(nobody, {}, (STOPPED, UP))) == []
    assert fix(status(nobody, history("db-9"), (STOPPED, STOPPED))) == []
    lagging = (None, None, replica(LIMIT + 1))
    assert fix(status(lagging, history("db-2"), (STOPPED, STOPPED, UP))) == [(2, START)]
    assert fix(status(nobody, {}, (STOPPED, STOPPED))) == [(1, pause), (1, START), (2, START)]
    assert fix(status(nobody, PAUSE, (STOPPED, STOPPED))) == [(1, START), (2, START)]


def test_no_command_is_advised_that_etcd_cannot_store(status):
    for keys, members in ((PAUSE, (DEMOTED, DOWN)), (BLOCK, (replica(), replica()))):
        assert status(members, keys, etcd=with_nospace).postgres.fix == ()


def test_the_choice_between_two_primaries_comes_with_their_positions(status):
    report = status((PRIMARY, PRIMARY | {"timeline": 2}), PAUSE | LEADS)
    assert "running 1 0/5000000 yes 10.0.1.2 db-2 yes runs primary running 2 0/5" in words(report)
    assert fix(report) == []


@pytest.mark.parametrize("junk", ["{}", "[1]", "[[]]", '[["x"]]', "null", '[[1,1,"",1,{"a":1}]]'])
def test_a_history_that_is_not_understood_proves_no_last_primary(status, junk):
    assert fix(status((DEMOTED, DOWN), PAUSE | {"history": junk})) == [restart(2)]


@pytest.mark.parametrize(
    ("members", "keys"),
    [
        ((PRIMARY, DEMOTED), history("db-2")),
        ((PRIMARY, replica(timeline=2)), {}),
        ((PRIMARY, DEMOTED), {}),  # The stale leader has emptied `history`.
    ],
)
def test_a_leader_that_may_be_stale_is_not_resumed_in_words_either(status, members, keys):
    said = words(status(members, PAUSE | LEADS | keys))
    assert "patronictl resume" not in said
    assert RESUME not in said
    assert "do not resume yet: db-1 may be a stale primary" in said


def beside_a_former_primary(status, timeline, **servers):
    """Return the status of a paused leader on timeline 2, whose rival has this one on its disk."""
    members, keys = (DEMOTED, PRIMARY | {"timeline": 2}), PAUSE | {"leader": "db-2"}
    return status(
        members,
        keys | history("db-2"),
        on_disk={1: {"timeline": timeline}, 2: {"timeline": 2, "has_postmaster": True}},
        **servers,
    )


def test_a_former_primary_does_not_delay_the_resume_of_its_successor(status):
    assert fix(beside_a_former_primary(status, 1)) == [(2, RESUME)]


@pytest.mark.parametrize(
    ("timeline", "hosts"), [(3, (UP, UP)), (2, (UP, UP)), (0, (UP, UP)), (1, ())]
)
def test_only_its_disk_proves_that_a_former_primary_came_before_the_leader(status, timeline, hosts):
    report = beside_a_former_primary(status, timeline, hosts=hosts)
    assert fix(report) == []
    assert "do not resume yet: db-2 may be a stale primary" in words(report)


@pytest.mark.parametrize("doubt", [{"uptime": 29}, {"hosts": (DEAD, UP)}])
def test_a_leaders_key_that_may_be_a_leftover_must_last_a_ttl_before_a_resume(status, doubt):
    assert "still does 30 s later" in words(status((PRIMARY, replica()), PAUSE | LEADS, **doubt))


def test_no_resume_lets_a_diverged_replica_win_by_its_position(status):
    report = status((replica(), replica(64, timeline=2)), PAUSE | history("db-2"))
    assert fix(report) == [failover(2)]


def test_a_server_of_the_scope_that_uses_another_dcs_is_missing(status):
    def with_foreign(seen):
        other = {"10.0.1.2": server(name="db-2", scope="main", is_foreign=True)}
        return replace(seen, servers={"pg": seen.servers["pg"] | other})

    report = status((replica(64), None), BLOCK, etcd=with_foreign)
    assert fix(report) == short(report.postgres.alternative) == []
    assert "10.0.1.2" in words(report)


def test_too_few_members_for_a_quorum_commit_elect_nobody(status):
    keys = {
        "config": {"ttl": 30, "synchronous_mode": "quorum"},
        "sync": {"leader": "db-1", "sync_standby": "db-2,db-3", "quorum": 1},
    }
    report = status((None, replica(), None), keys, (DEAD, UP, DEAD))
    assert fix(report) == [(1, "boot"), (3, "boot")]
    assert short(report.postgres.alternative) == [failover(2)]


def test_a_replica_that_stays_in_its_start_does_not_delay_the_last_primary(status):
    assert fix(status((DEMOTED, DOWN | {"state": "starting"}), PAUSE)) == [restart(1)]


@pytest.mark.parametrize("groups", ["01", "1"])
def test_a_citus_group_is_named_also_without_the_keys_of_group_0(status, groups):
    keys = {"config": None, "status": None}
    for group in groups:
        member = replica() | {"api_url": f"http://10.0.1.{int(group) + 1}:8008/patroni"}
        keys |= {f"{group}/members/g{group}": member, f"{group}/status": BLOCK["status"]}
        keys[f"{group}/initialize"] = "7589012345678901234"

    def with_groups(seen):
        found = {
            f"10.0.1.{int(g) + 1}": server(name=f"g{g}", scope="main", prefix=f"/pg/main/{g}/")
            for g in groups
        }
        return replace(seen, servers={"pg": found})

    findings = status((), keys, etcd=with_groups).postgres.findings
    lines = [getattr(step, "line", "") for each in findings for step in each.own_steps]
    assert any(each.endswith("failover main --candidate g1 --force --group 1") for each in lines)


FAILED = {"state": "start failed"}


@pytest.mark.parametrize(
    ("members", "keys"),
    [
        ((DEMOTED | FAILED, replica(LIMIT + 1)), {}),
        ((DOWN | FAILED, replica(LIMIT + 1)), {}),
        ((DOWN | FAILED, replica()), BLOCK),
    ],
)
def test_a_postgresql_that_fails_to_start_is_not_waited_for(status, members, keys):
    report = status(members, keys)
    assert [each.action for each in report.postgres.fix] == [Action.LOOK]
    assert short(report.postgres.alternative) == [failover(2)]


def test_a_primary_that_is_lost_in_a_pause_leaves_a_way_on(status):
    roster = {"status": {"optime": END, "retain_slots": ["db_1", "db_2"]}}
    report = status((replica(), None), PAUSE | roster, (UP,))
    assert (actions(report), short(report.postgres.alternative)) == ([Action.DECIDE], [failover(1)])


def test_a_command_has_the_variables_from_which_patroni_takes_its_scope(status):
    def with_namespace(seen):
        other = {
            "10.0.1.1": server(name="db-1", scope="main", variables=("PATRONI_NAMESPACE=/pg",))
        }
        return replace(seen, servers={"pg": seen.servers["pg"] | other})

    step, _ = status((DEMOTED, DOWN), PAUSE, etcd=with_namespace).postgres.fix
    assert step.line.startswith(f"env PATRONI_NAMESPACE=/pg patronictl -c {FILE} restart")


@pytest.mark.parametrize("keys", [LEADS, LEADS | PAUSE])
def test_the_key_of_a_leader_whose_patroni_is_stopped_is_a_leftover(status, keys):
    report = status((PRIMARY, replica()), keys, (STOPPED, UP))
    assert report.postgres.has_problems
    assert not report.postgres.rows[0].has_primary
    assert "Patroni is stopped on its leader db-1" in words(report)
    assert RESUME not in words(report)


@pytest.mark.parametrize("hosts", [(UP, STOPPED), (DEAD, UP), ()])
def test_a_leader_that_was_not_seen_to_be_stopped_counts(status, hosts):
    assert status((PRIMARY, replica()), LEADS, hosts).postgres.rows[0].has_primary


def test_each_server_of_an_unhealthy_scope_has_a_row(status):
    members, hosts = (None, replica(timeline=2), None, DOWN), (STOPPED, UP, DEAD)
    report = status(members, history("db-1"), hosts, on_disk={1: disk(2, is_standby=False)})
    assert (
        "server member answers Patroni role state timeline position led last"
        " 10.0.1.1 db-1 yes stopped primary stopped 2 ? yes"
        " 10.0.1.2 db-2 yes runs replica running 2 0/5000000"
        " 10.0.1.3 ? no ? ? ? ? ?"
        " 10.0.1.4 db-4 unlisted runs replica stopped ? ?"
    ) in words(report)
    document = formats.as_json("prod", [report])
    assert violations(document) == []
    servers = document["clusters"][0]["postgres"]["scopes"][0]["servers"]
    assert [each["led_last"] for each in servers] == [True, False, False, False]
