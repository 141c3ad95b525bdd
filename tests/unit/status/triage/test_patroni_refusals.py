"""Whatever was found, the closing Fix begins with no command that is refused for Patroni's sake."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import DEFRAG, UP, Action, Command, Edit, Remedy
from etcd_component.etcd_api.members import Member
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.delivery import DeliveryReport, Probe, ProbeFailure
from etcd_component.status.analysis import analyze
from etcd_component.status.catalogue import all_types
from etcd_component.status.clients import with_clients
from etcd_component.status.output import formats
from etcd_component.status.postgres import with_postgres
from etcd_component.status.results import StatusFinding
from etcd_component.status.triage.fix import steps_of
from tests.unit.status.client_servers import ADDRESS, PREFIX, server, with_hosted_client
from tests.unit.status.observations import (
    during,
    members,
    plain_certificates,
    silent,
    with_facts,
    with_nospace,
    with_status,
)

__all__ = ["plain_certificates"]

PRIMARY = Server("db-1", is_primary=True, hosts=(ADDRESS,), lease_age=4)
MAIN = Scope(PREFIX, name="main", servers=(PRIMARY,), leader="db-1", system_id="7")
SILENT = DeliveryReport("pg", "timed out", has_answered=False)
QUOTA = Edit("etcd_quota", "12GiB")
GIB = 1024**3


def report(seen, answer=SILENT, scope=MAIN, accepted=()):
    seen = with_hosted_client(seen)
    cluster = replace(seen.cluster, accept_demotion=accepted)
    seen = replace(seen, cluster=cluster, servers={"pg": {ADDRESS: answer}})
    reading = ScopesReading((scope,))
    return with_clients(with_postgres(analyze(seen), seen, reading, ""), seen, reading, "")


def nearly_full(seen):
    return with_status(seen, 1, size=7 * GIB, in_use=7 * GIB)


def begins_with_the_server(steps):
    """The wait keeps the update from taking the key of a rebooted primary for a live one."""
    actions = [getattr(each, "action", None) for each in steps[:2]]
    return (actions, steps[0].server) == ([Action.START_MACHINE, Action.WAIT], ADDRESS)


@pytest.mark.parametrize(
    "steps",
    [
        (QUOTA, UP),
        (Edit("etcd_version", "3.6.15"), UP),
        (Edit("etcd_repair", 1, "etcd-2"), UP),
        (DEFRAG,),
    ],
)
def test_no_finding_stops_a_voter_beside_a_silent_primary(well, steps):
    remedy = Remedy("", **{f"step{index}": step for index, step in enumerate(steps)})
    for answer, comes_first in ((SILENT, True), (server(), False)):
        found = report(well, answer)
        for type_ in all_types():
            fix = steps_of(replace(found, findings=(StatusFinding(type_, "", remedy),)))
            assert fix[-len(steps) :] == steps, type_.key
            assert begins_with_the_server(fix) if comes_first else fix == steps, type_.key


@pytest.mark.parametrize(
    "fault",
    [
        nearly_full,
        lambda seen: during(seen, Operation.RESTART, 3),
        lambda seen: during(seen, Operation.PASSWORD_ROTATION),
    ],
)
def test_the_fix_begins_with_the_server_and_names_the_other_ways(well, fault):
    found = report(fault(well))
    steps = steps_of(found)
    assert (begins_with_the_server(steps), steps[-1]) == (True, UP)
    text = " ".join(formats.as_text([found], width=100, colour=False).split("\nFix:")[1].split())
    assert "wait up to 30 s for its key to expire" in text
    assert 'etcd_accept_demotion: ["main"]' in text


def test_the_judge_decides_what_a_pause_or_an_accepted_demotion_allows(well):
    assert steps_of(report(nearly_full(well), accepted=("main",))) == (QUOTA, UP)
    paused = replace(MAIN, is_paused=True, servers=(replace(PRIMARY, is_paused=True),))
    assert begins_with_the_server(steps_of(report(nearly_full(well), scope=paused)))
    fragmented = with_status(well, 1, size=7 * GIB)
    assert steps_of(report(fragmented, scope=paused)) == (DEFRAG,)


def test_a_server_whose_key_has_expired_holds_nothing_up(well):
    gone = replace(MAIN, servers=(), leader="")
    assert steps_of(report(nearly_full(well), scope=gone)) == (QUOTA, UP)


def test_no_recovery_waits_for_the_server(well):
    full = with_nospace(with_status(well, 1, size=8 * GIB, in_use=8 * GIB))
    assert steps_of(report(full)) == (QUOTA, UP, DEFRAG)
    lost = with_facts(silent(well, 3), 3, stage="lost", data="none", unit="failed")
    rejoin = (Edit("etcd_rejoin", 1, "etcd-3"), UP)
    assert steps_of(report(lost)) == rejoin
    assert steps_of(report(with_facts(lost, 1, is_enabled=False))) == rejoin
    assert steps_of(report(during(well, Operation.DESTROY, 1, 2, 3))) == (UP,)


def test_a_rejoin_keeps_the_version_that_it_needs(well):
    seen = during(well, Operation.UPGRADE, 1, 2, 3)
    seen = with_status(with_status(seen, 1, version="3.5.35"), 3, version="3.5.35")
    seen = with_facts(silent(seen, 2), 2, stage="lost", data="none", unit="failed")
    back, rejoin = Edit("etcd_version", "3.5.35"), Edit("etcd_rejoin", 1, "etcd-2")
    assert steps_of(report(seen)) == (back, rejoin, UP)


def test_a_member_that_the_update_would_start_does_not_wait_for_the_server(well):
    seen = with_facts(silent(during(well, Operation.RESTART, 2, 3), 2), 2, unit="inactive")
    assert steps_of(report(seen)) == (Command("systemctl start --no-block etcd", "etcd-2"),)


def test_an_update_that_stops_no_voter_does_not_wait_either(well):
    assert steps_of(report(with_status(well, 1, expires=well.time + 60))) == (UP,)


def test_the_only_voter_restarts_in_a_pause():
    pause, _, *update, resume = steps_of(report(nearly_full(members(1)), server()))
    assert ("patronictl pause" in pause.words, update) == (True, [QUOTA, UP])
    assert "patronictl resume" in resume.words
    failsafe = replace(MAIN, is_failsafe=True)
    assert steps_of(report(nearly_full(members(1)), server(), failsafe)) == (QUOTA, UP)


def test_a_primary_that_reaches_one_voter_gets_its_ports_first(well):
    first, *others = (each.client_url.partition("://")[2] for each in well.cluster.members)
    failures = tuple(ProbeFailure(each, "timed out") for each in others)
    answer = replace(server(), probes=(Probe(reached=(first,), failures=failures),))
    assert steps_of(report(nearly_full(well), answer))[0].action is Action.OPEN_PORT


def test_a_learner_that_patroni_can_pick_is_removed_before_a_restart(well):
    found = report(nearly_full(well), server())
    entry = Member(9, "stray", ("https://a:2380",), ("https://a:2379",), is_learner=True)
    learner = replace(ObservedMember.from_entry(entry), error="", version="3.6.5")
    row = replace(found.rows[-1], observed=learner, declared=None)
    first, *_, edit, update = steps_of(replace(found, rows=(*found.rows, row)))
    assert ("etcdctl member remove 9" in first.words, edit, update) == (True, QUOTA, UP)
