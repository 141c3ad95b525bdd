"""A server is verified only by its report, and the keys of Patroni name those that are missing."""

from dataclasses import replace

import pytest

from etcd_component.model import Client, Delivery, Permission
from etcd_component.plan.delivery.verification import (
    Reason,
    Successor,
    all_obstacles,
    obstacles,
    scopes_of,
    uncovered_scopes,
    with_recorded_servers,
)
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.patroni.scope import ScopesReading, Server
from etcd_component.shared.protocol.delivery import ENDPOINTS, PASSWORD, USER, DeliveryReport
from etcd_component.state.records.credential_rotation import CredentialRotation
from tests.unit.plan.delivery.client_reports import (
    APP,
    DOWN,
    FIRST,
    GOOD,
    HOSTED,
    SECOND,
    SERVERS,
    VIP,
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


def test_patroni_is_restarted_only_after_its_files_were_seen_to_work():
    def advice(**program):
        reports = {FIRST: running("db1"), SECOND: running(needs_restart=True, **program)}
        return str(*all_obstacles(HOSTED, reports, ScopesReading((served(),)), Successor.LOGIN))

    steps = advice(config="/etc/p.yml")
    assert steps.index("-u postgres -- patronictl -c /etc/p.yml list`") < steps.index("pause --w")
    assert advice(problem="add `name`").endswith("needs a restart, but first: add `name`")


def test_patronis_files_are_tried_as_the_owner_that_the_client_names():
    client = replace(HOSTED, delivery=replace(HOSTED.delivery, owner="patroni"))
    (obstacle,) = found_on(running(needs_restart=True), served(), client=client)
    assert "runuser -u patroni" in str(obstacle)


@pytest.mark.parametrize(
    ("reading", "is_offered"),
    [
        pytest.param(ScopesReading((ALONE,)), True, id="no key"),
        pytest.param(ScopesReading((served(),)), False, id="a key"),
        pytest.param(
            ScopesReading((served(servers=(*ALONE.servers, *ELSEWHERE)),)),
            False,
            id="a key with another address",
        ),
        pytest.param(ScopesReading(error="no answer"), False, id="unread keys"),
    ],
)
def test_only_a_silent_server_without_a_key_may_be_deleted_from_hosts(reading, is_offered):
    reports = {FIRST: running("db1"), SECOND: DOWN}
    silent, *_ = all_obstacles(HOSTED, reports, reading, Successor.LOGIN)
    assert ("delete it from `hosts`" in str(silent)) == is_offered


def test_a_key_keeps_only_the_server_that_it_names_and_only_for_patroni():
    def offered(client, reading):
        found = all_obstacles(client, {FIRST: DOWN, SECOND: DOWN}, reading, Successor.LOGIN)
        return [each.server for each in found if "delete it from `hosts`" in str(each)]

    assert offered(HOSTED, ScopesReading((ALONE,))) == [SECOND]
    assert offered(APP, ScopesReading(error="no answer")) == [FIRST, SECOND]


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
    (found,) = uncovered_scopes(rotation, [HOSTED], reading, ())
    assert found.prefixes == ("/pg/b/",)
    assert not uncovered_scopes(rotation, [HOSTED], reading, ["b"])
    for paused in (False, True):
        stopped = ScopesReading((served("b", servers=(), paused=paused),))
        assert bool(uncovered_scopes(rotation, [HOSTED], stopped, ())) == paused
    assert uncovered_scopes(rotation, [], ScopesReading(error="timed out"), ())


def found_on(second, *scopes, client=HOSTED, **doubt):
    reports, reading = {FIRST: running("db1"), SECOND: second}, ScopesReading(scopes, **doubt)
    return all_obstacles(client, reports, reading, Successor.LOGIN)


def test_only_a_client_of_patroni_needs_a_successor_for_all_its_keys():
    rotation = CredentialRotation("old", "patroni", "/pg/main/", Hold())
    unread = ScopesReading(error="timed out")
    assert not uncovered_scopes(rotation, [HOSTED], unread, ())
    assert not uncovered_scopes(replace(rotation, kind="generic"), [], unread, ())
    (found,) = uncovered_scopes(rotation, [], ScopesReading((ALONE,)), ())
    assert found.text.endswith(f"on db1 ({FIRST})")


def test_a_client_without_hosts_has_no_verified_member():
    client = with_recorded_servers(replace(HOSTED, delivery=None))
    (found,) = all_obstacles(client, {}, ScopesReading((ALONE,)), Successor.LOGIN)
    assert (found.server, found.reason) == ("db1", Reason.UNLISTED)
    assert found.text.endswith("that the `hosts` of pg lack")


def test_vip_manager_follows_one_scope_and_a_generic_client_none():
    reading = ScopesReading((served(), served("other")))
    assert scopes_of(VIP.kind, VIP.permission.key, reading) == [served()]
    assert not scopes_of(APP.kind, "/pg/", reading)


def test_an_obstacle_names_the_scopes_that_may_depend_on_it():
    def prefixes(*seen, client=WIDE, **doubt):
        return found_on(*seen, client=client, **doubt)[0].prefixes

    assert prefixes(running(settings=OLD), served(), served("other")) == ("/pg/main/",)
    assert prefixes(running(settings=OLD, prefix="")) == ("/pg/main/",)
    assert prefixes(running(), error="timed out") == ("/pg/", "/pg/main/")
    assert prefixes(DOWN, served(), client=APP) == ()
    of_group = replace(VIP, permission=Permission("read", "key", "/pg/main/0/leader"))
    assert prefixes(DOWN, served(), client=of_group) == ("/pg/main/0/",)


def test_a_crowd_of_keys_within_a_scope_hides_no_other_scope():
    assert not reasons(running(), skipped=("/pg/main/crowd/",))


def test_files_without_a_program_must_be_current():
    assert reasons(DeliveryReport("pg", settings=OLD), ALONE) == [Reason.OUTDATED]
    rejected = DeliveryReport("pg", settings=replace(GOOD, login_error="denied"))
    assert reasons(rejected, client=APP) == [Reason.LOGIN_FAILS]
    assert not reasons(rejected, ALONE)


def test_a_stopped_patroni_needs_no_restart_and_no_proof_of_its_login():
    untried = replace(GOOD, login_works=False)
    assert not reasons(running(settings=untried, is_running=False, needs_restart=True), ALONE)
    assert not reasons(running(is_running=False, needs_restart=True, problem="anchors"), ALONE)


UNTRIED, STALE = replace(GOOD, login_works=False), running(needs_restart=True, unit="a.service")


@pytest.mark.parametrize(
    ("client", "report", "words"),
    [
        (HOSTED, running(settings=UNTRIED), "no login was tried"),
        (HOSTED, running(settings=UNTRIED, problem="no key"), "fails (no key)"),
        (HOSTED, replace(running(settings=UNTRIED), error="full"), "fails (full)"),
        (HOSTED, running(settings=replace(GOOD, login_error="no"), is_running=False), "fails (no)"),
        (APP, STALE, f"a.service on {SECOND} has not restarted"),
        (APP, STALE, "turn `restart` on for app, or run `systemctl restart a.service`"),
        (APP, running(needs_restart=True, unit=""), f"app on {SECOND}"),
        (replace(APP, delivery=None), STALE, "turn `restart` on"),
    ],
)
def test_an_obstacle_names_its_program_and_its_cause(client, report, words):
    assert words in str(*found_on(report, client=client))


def test_only_an_api_server_takes_a_certificate_without_a_restart():
    api_server = replace(APP, kind="kubernetes")
    assert not reasons(STALE, client=api_server, of=Successor.CERTIFICATE)
    assert reasons(STALE, client=api_server, of=Successor.TRUST) == [Reason.NEEDS_RESTART]
    assert reasons(STALE, client=APP, of=Successor.CERTIFICATE) == [Reason.NEEDS_RESTART]


@pytest.mark.parametrize(
    ("client", "settings"),
    [("pg", GOOD), ("pg2", replace(GOOD, user="")), ("pg2", replace(GOOD, differs=(USER,)))],
)
def test_another_report_accounts_for_a_member_only_with_its_own_login(client, settings):
    theirs = replace(running("db9", settings), client=client)
    assert reasons(running(), served(servers=ELSEWHERE), others=[theirs]) == [Reason.UNLISTED]


@pytest.mark.parametrize("key", [{"state": "stopped"}, {"lease_age": 29}])
def test_a_stopped_patroni_accounts_for_the_key_that_it_has_left(key):
    assert not reasons(running(is_running=False), served(servers=(Server("db2", **key),)))


def test_a_member_that_was_not_found_on_its_server_is_reported_there():
    (found,) = found_on(running("other"), served())
    assert found.server == SECOND
    assert found.text.endswith("its Patroni was not found there")
