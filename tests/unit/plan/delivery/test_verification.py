"""A server is verified only by its report, and the keys of Patroni name those that are missing."""

from dataclasses import replace

import pytest

from etcd_component.model import Client, Delivery, Permission
from etcd_component.plan.delivery.verification import (
    Reason,
    Successor,
    obstacles,
    without_successor,
)
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.patroni.scope import ScopesReading, Server
from etcd_component.shared.protocol.delivery import ENDPOINTS, PASSWORD, DeliveryReport
from etcd_component.state.records.credential_rotation import CredentialRotation
from tests.unit.plan.delivery.client_reports import (
    DOWN,
    FIRST,
    GOOD,
    HOSTED,
    SECOND,
    SERVERS,
    running,
    served,
)

OLD = replace(GOOD, differs=(PASSWORD,))
WIDE = replace(HOSTED, permission=Permission("readwrite", "prefix", "/pg/"))
ALONE = served(servers=served().servers[:1])
ELSEWHERE = (Server("db9", hosts=("10.0.9.9",)),)


def reasons(second, *scopes, client=HOSTED, accepted=(), of=Successor.LOGIN, others=(), **doubt):
    reports = {FIRST: running("db1"), SECOND: second}
    reading = ScopesReading(scopes or (served(),), **doubt)
    return [
        each.reason for each in obstacles(client, reports, reading, accepted, of, others=others)
    ]


@pytest.mark.parametrize(
    ("report", "reason"),
    [
        (DOWN, Reason.NO_ANSWER),
        (running(settings=OLD), Reason.OUTDATED),
        (replace(running(settings=OLD), error="the disk is full"), Reason.UNDELIVERABLE),
        (running(settings=OLD, problem="name its file"), Reason.UNDELIVERABLE),
        (running(settings=OLD, overrides=("A_VARIABLE",), problem="unset it"), Reason.OVERRIDDEN),
        (running(needs_restart=True), Reason.NEEDS_RESTART),
        (running(settings=replace(GOOD, login_works=False)), Reason.LOGIN_FAILS),
        (running(has_loaded_login=False), Reason.NOT_RELOADED),
        (running(is_foreign=True), Reason.UNLISTED),
        (running(is_running=False), Reason.UNLISTED),
        (running(name="other"), Reason.UNLISTED),
        (DeliveryReport("pg"), Reason.UNLISTED),
    ],
)
def test_each_reason_holds_unless_the_scope_is_accepted(report, reason):
    assert reasons(report) == reasons(report, accepted=["other"]) == [reason]
    assert not reasons(report, accepted=["main"])
    assert reasons(report, served(paused=True)) == [reason]


def test_only_the_successor_in_question_counts():
    assert not reasons(running(settings=replace(GOOD, differs=(ENDPOINTS,))))
    assert not reasons(running(settings=OLD, has_loaded_login=False), of=Successor.CERTIFICATE)


def test_a_stopped_patroni_needs_the_new_file_but_no_reload():
    assert reasons(running(settings=OLD, is_running=False), ALONE) == [Reason.OUTDATED]
    assert not reasons(running(is_running=False, has_loaded_login=False), ALONE)
    assert reasons(DOWN, ALONE) == [Reason.NO_ANSWER]


def test_a_server_without_patroni_or_with_another_etcd_holds_nothing_up():
    assert not reasons(DeliveryReport("pg"), ALONE)
    assert not reasons(replace(running(settings=OLD, is_foreign=True), settings=GOOD), ALONE)
    assert reasons(DeliveryReport("pg", "it crashed"), ALONE) == [Reason.UNDELIVERABLE]


def test_nothing_seen_is_not_verified():
    assert len(obstacles(HOSTED, {}, ScopesReading(), (), Successor.LOGIN)) == 2
    for delivery, scopes in ((Delivery(), (served(),)), (Delivery(is_complete=False), ())):
        client = replace(HOSTED, delivery=delivery)
        assert obstacles(client, {}, ScopesReading(scopes), (), Successor.LOGIN)


def test_unreadable_keys_do_not_prove_the_members():
    unknown = [Reason.UNKNOWN_SERVERS]
    assert reasons(running(), error="timed out") == unknown
    assert reasons(running(), served(paused=True), is_stale=True) == unknown
    assert not reasons(running(), error="timed out", accepted=["main"])
    assert reasons(running(), client=WIDE, skipped=("/pg/crowd/",)) == unknown
    assert not reasons(running(), client=WIDE, skipped=("/registry/",))


def test_one_scope_waives_nothing_for_those_that_the_keys_may_hide():
    unknown, crowd = [Reason.UNKNOWN_SERVERS], ("/pg/crowd/",)
    assert reasons(running(), client=WIDE, error="timed out", accepted=["main"]) == unknown
    assert reasons(running(), served(paused=True), client=WIDE, skipped=crowd) == unknown
    assert not reasons(running(), client=WIDE, skipped=crowd, accepted=["main", "/pg/"])


def test_each_scope_of_a_prefix_counts_by_itself():
    other = served("other", servers=ELSEWHERE)
    assert not reasons(running(), served(), other)
    assert reasons(DOWN, served(), other, client=WIDE, accepted=["main"]) == [Reason.UNLISTED]
    assert reasons(DOWN, served(), other, client=WIDE, accepted=["other"]) == [Reason.NO_ANSWER]


@pytest.mark.parametrize("has_loaded", [True, False])
def test_a_member_may_run_with_another_client(has_loaded):
    theirs = replace(running("db9", has_loaded_login=has_loaded), client="pg2")
    assert bool(reasons(running(), served(servers=ELSEWHERE), others=[theirs])) != has_loaded


def test_members_of_citus_groups_may_share_a_name():
    groups = [served(f"main/{each}", servers=(Server("db2"),)) for each in (0, 1)]
    coordinator = running(prefix="/pg/main/0/")
    assert reasons(coordinator, *groups) == [Reason.UNLISTED]
    assert not reasons(coordinator, *groups, accepted=["main"])


def test_other_programs_must_restart_and_need_no_keys():
    vip = Client(
        "vip", "vip-manager", Permission("read", "key", "/pg/main/leader"), delivery=SERVERS
    )
    generic, stale = replace(HOSTED, kind="generic"), running(needs_restart=True)
    assert not reasons(running(), client=vip, error="timed out")
    assert reasons(stale, client=vip) == [Reason.NEEDS_RESTART]
    assert reasons(stale, served(paused=True), client=vip) == [Reason.NEEDS_RESTART]
    assert not reasons(stale, client=vip, accepted=["main"])
    assert reasons(stale, served(paused=True), client=generic) == [Reason.NEEDS_RESTART]
    assert reasons(DeliveryReport("pg"), client=generic) == [Reason.OUTDATED]
    assert not reasons(DeliveryReport("pg", settings=GOOD), client=generic)


def test_a_scope_that_no_successor_covers_keeps_the_former_client():
    rotation, reading = (
        CredentialRotation("all", "patroni", "/pg/", Hold()),
        ScopesReading((served(), served("b"))),
    )
    (found,) = without_successor(rotation, [HOSTED], reading, ())
    assert found.prefixes == ("/pg/b/",)
    assert not without_successor(rotation, [HOSTED], reading, ["b"])
    for paused in (False, True):
        stopped = ScopesReading((served("b", servers=(), paused=paused),))
        assert bool(without_successor(rotation, [HOSTED], stopped, ())) == paused
    assert without_successor(rotation, [], ScopesReading(error="timed out"), ())
