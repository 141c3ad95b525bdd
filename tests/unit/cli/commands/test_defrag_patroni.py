"""`etcd-cluster defrag` stops no voter unless each running Patroni can still use etcd."""

from dataclasses import replace
from itertools import chain, repeat
from types import SimpleNamespace

import pytest

from etcd_component.cli.commands import defrag as command
from etcd_component.etcd_api.members import Member
from etcd_component.model import Client, Delivery
from etcd_component.model.rbac import Permission
from etcd_component.render.client_files import ClientBundle
from etcd_component.render.delivery import request
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.delivery import (
    LOOK,
    DeliveryReport,
    Probe,
    ProbeFailure,
    StoredLogin,
)
from etcd_component.status.collect import desired, leaders, scopes, servers
from tests.unit.cli.fake_nodes import fake
from tests.unit.cli.stacks import run, state_of
from tests.unit.helpers.program.recording import cluster, node, recorded
from tests.unit.helpers.state.states import state as stored_state

__all__ = ["fake"]

ADDRESS, PREFIX, KEY = "10.10.20.10", "/pg/main/", "/pg/main/members/db-1"
LATE = Server("db-1", hosts=(ADDRESS,), lease_age=25)
READING = ScopesReading((Scope(PREFIX, name="main", leader="db-1", servers=(LATE,)),))
REJECTED = StoredLogin(KEY, is_loaded=False, error="wrong password", is_rejected=True)
WORKING = (StoredLogin(KEY, is_loaded=True),)
UNREAD = ScopesReading(error="timed out")
NAMED = "etcd rejects the login of the primary db-1 of main (wrong password)"


@pytest.fixture
def defrag(fake, monkeypatch, capsys):
    state, delivery = state_of(recorded(cluster(3))), Delivery((node(ADDRESS),))
    (formed,) = desired.read(state["deployment"], "test")
    client = Client("pg", "patroni", Permission("readwrite", "prefix", PREFIX), delivery=delivery)
    bundle = ClientBundle("etcd", "pg", "patroni", PREFIX, ("a:1",), "", "", "", "")
    hosted = servers.HostedClient(client, request(bundle, delivery, LOOK))
    formed = replace(formed, hosted=(hosted,), patroni_clients={"pg": PREFIX})
    fake.has_alarm = False

    def sweep(
        *flags,
        logins=(REJECTED,),
        version="3.6.4",
        reading=READING,
        earlier=(),
        alarms=set,
        rolled_out=True,
        closed=(),
        error="",
        accepted=(),
        proxy="",
        stopped=(),
        founders=3,
        **fields,
    ):
        visits, waits = [], {}

        def sleep(seconds):
            done = (*fake.defragmented,)
            waits[done] = waits.get(done, 0) + seconds
            fake.ages = {name: age + seconds for name, age in fake.ages.items()}

        def visit(login, requests):
            (sent,) = requests
            assert (sent.mode, sent.local_members) == (LOOK, sent.members)
            visits.append(login.user)
            if error:
                return [DeliveryReport("pg", error, has_answered=False)]
            failures = tuple(ProbeFailure(sent.probed_endpoints[e - 1], "refused") for e in closed)
            reached = {*sent.probed_endpoints} - {each.endpoint for each in failures}
            probes = (Probe((proxy,) if proxy else tuple(reached), failures, KEY, bool(proxy)),)
            return [DeliveryReport("pg", stored_logins=logins * len(sent.members), probes=probes)]

        members = [
            replace(each, version=version, files=replace(each.files, rolled_out=rolled_out))
            for each in formed.members
        ]
        monkeypatch.setattr(
            desired, "read", lambda *_: [replace(formed, members=members, **fields)]
        )
        monkeypatch.setattr(servers, "visit", visit)
        readings = chain(earlier, repeat(reading))
        monkeypatch.setattr(scopes.ScopeReader, "read", lambda *_, **__: next(readings))
        monkeypatch.setattr(leaders, "read_again", lambda *_, **__: (reading, stopped))
        monkeypatch.setattr(scopes.ScopeReader, "alarms", lambda _: alarms())
        monkeypatch.setattr(command, "time", SimpleNamespace(sleep=sleep))
        before = stored_state(recorded(cluster(founders))) if founders < 3 else None
        applied = state_of(recorded(cluster(3, accept_demotion=accepted), before=before))
        status = run("defrag", "test", *flags, state=applied)[0]
        text = " ".join("".join(capsys.readouterr()).split())
        return SimpleNamespace(
            ends=(status, len(fake.defragmented)),
            text=text,
            visits=visits,
            waits=[(seconds, [*done]) for done, seconds in waits.items()],
        )

    return sweep


@pytest.mark.parametrize(
    "cause",
    [
        {"version": "3.6.4"},
        {"clients": {"k8s": "kubernetes"}},
        {"reading": replace(READING, skipped=("/registry/",))},
        {"rolled_out": False},
    ],
)
def test_a_rejected_login_refuses_a_restart(defrag, cause):
    result = defrag(**{"version": "3.6.5"} | cause)
    assert result.ends == (1, 0)
    assert NAMED in result.text
    assert "Fix: run `etcd-cluster up test`" in result.text
    assert "patronictl pause" not in result.text


def test_no_login_is_tried_unless_a_voter_restarts(defrag):
    assert defrag(version="3.6.5").ends == (0, 3)


def test_a_loaded_login_is_tried_once_with_the_given_user(defrag):
    result = defrag("--ssh-user", "other", logins=WORKING)
    assert (result.ends, result.visits) == ((0, 3), ["other"])
    assert "Patroni" not in result.text


def with_scope(**changes):
    (scope,) = READING.scopes
    servers = (replace(LATE, is_paused=changes.get("is_paused", False)),)
    return replace(READING, scopes=(replace(scope, **{"servers": servers, **changes}),))


def test_the_only_known_voter_waits_until_patroni_knows_another(defrag, fake):
    fake.ages |= {"etcd-2": 30, "etcd-3": 10}
    result = defrag(version="3.6.5", founders=1)
    assert (result.ends, result.waits) == ((0, 3), [(300, ["etcd-2", "etcd-3"])])
    assert "the defragmentation of etcd-1 waits 300 s, because Patroni in scope main" in result.text
    assert "Waiting 270 s before the defragmentation of etcd-1" in result.text


def test_a_voter_waits_after_the_other_founders_got_new_ports(defrag, fake):
    fake.ages |= {"etcd-2": 30, "etcd-3": 10}
    fake.new_ports = {"etcd-2", "etcd-3"}
    assert defrag(version="3.6.5").waits == [(300, ["etcd-2", "etcd-3"])]


def test_no_voter_waits_in_a_pause(defrag, fake):
    fake.ages = dict.fromkeys(fake.ages, 0)
    result = defrag(version="3.6.5", founders=1, reading=with_scope(is_paused=True))
    assert (result.ends, result.waits) == ((0, 3), [])


def test_a_voter_waits_for_the_one_that_a_primary_reaches_behind_a_firewall(defrag, fake):
    fake.ages["etcd-3"] = 30
    assert not defrag(version="3.6.5", founders=2).waits
    ((seconds, done),) = defrag(version="3.6.5", founders=2, closed=(1,)).waits
    assert (seconds, done[3:]) == (300, [])


@pytest.mark.parametrize("situation", [{"accepted": ("main",)}, {"reading": ScopesReading()}])
def test_no_voter_waits_without_a_protected_scope(defrag, fake, situation):
    fake.ages = dict.fromkeys(fake.ages, 0)
    result = defrag(version="3.6.5", founders=1, **situation)
    assert (result.ends, result.waits) == ((0, 3), [])


def test_the_cure_for_nospace_does_not_wait_for_patroni(defrag, fake):
    fake.ages, fake.has_alarm = {}, True  # A question for an age would fail.
    result = defrag(version="3.6.5", founders=1)
    assert (result.ends, result.waits) == ((0, 3), [])


def test_a_declared_scope_that_may_be_among_skipped_keys_is_waited_for(defrag, fake):
    fake.ages = dict.fromkeys(fake.ages, 0)
    result = defrag(founders=1, reading=ScopesReading(skipped=("/pg/",)))
    assert (result.ends, len(result.waits)) == ((0, 3), 1)


def test_a_danger_that_arises_during_the_wait_is_refused(defrag, fake):
    fake.ages = dict.fromkeys(fake.ages, 0)
    result = defrag(version="3.6.5", founders=1, earlier=[READING] * 3, reading=UNREAD)
    assert (result.ends, len(result.waits)) == ((1, 2), 1)


DANGERS = [
    ({}, NAMED),
    ({"reading": replace(READING, is_stale=True)}, "cannot be read (etcd has no quorum)"),
    ({"reading": UNREAD, "version": "3.6.5"}, "cannot be read (timed out)"),
    ({"error": "timed out"}, f"could not be tried ({ADDRESS}: timed out)"),
    ({"error": "timed out", "version": "3.6.5"}, f"{ADDRESS} could not be asked which voters"),
    ({"logins": (replace(REJECTED, is_rejected=False),)}, "could not be tried"),
    ({"logins": (StoredLogin(KEY, is_loaded=False),)}, "not seen to load"),
    ({"closed": (1, 3), "version": "3.6.5"}, "reaches only etcd-2, and not etcd-1 and etcd-3"),
]


@pytest.mark.parametrize(("situation", "words"), DANGERS)
def test_each_danger_is_refused_unless_the_scope_is_accepted(defrag, situation, words):
    result = defrag(**situation)
    assert (result.ends, result.text.count(words)) == ((1, 0), 1)
    assert "set etcd_accept_demotion" in result.text
    assert defrag(accepted=("main",), **situation).ends == (0, 3)


@pytest.mark.parametrize(("situation", "words"), DANGERS)
def test_the_cure_for_nospace_only_warns_once(defrag, fake, situation, words):
    fake.has_alarm = True
    result = defrag(**situation)
    assert (result.ends, result.text.count(words)) == ((0, 3), 1)
    assert len(result.visits) <= 1


@pytest.mark.parametrize(("cure", "restarts"), [("disarm", 0), ("defrag", 1)])
def test_the_restarts_end_as_soon_as_writes_are_back(defrag, fake, cure, restarts):
    space = fake.space

    def space_with_alarm():
        fake.has_alarm = cure not in dict(fake.calls)
        return space()

    fake.space = space_with_alarm
    assert defrag().ends == (1, restarts)


@pytest.mark.parametrize(
    ("has_alarm", "stopped", "end"),
    [
        (True, (), "has the primary db-1. Run `etcd-cluster status test` to check the rest."),
        (True, (PREFIX,), "Run `etcd-cluster status test`, and follow its fix."),
        (False, (), "the alarm NOSPACE is not raised"),
    ],
)
def test_the_cure_for_nospace_ends_with_the_primary(defrag, fake, has_alarm, stopped, end):
    fake.has_alarm = has_alarm
    leading = replace(READING.scopes[0], servers=(replace(LATE, is_primary=True, lease_age=1),))
    result = defrag(logins=WORKING, reading=ScopesReading((leading,)), stopped=stopped)
    assert result.ends == (0, 3)
    assert result.text.endswith(end)


def test_another_alarm_is_not_cured_and_allows_no_pause(defrag):
    result = defrag(logins=WORKING, closed=(1, 3), alarms=lambda: {"CORRUPT"})
    assert result.ends == (1, 0)
    assert "patronictl pause" not in result.text


@pytest.mark.parametrize("situation", [{"logins": ()}, {"hosted": ()}])
def test_a_login_that_no_server_in_hosts_has_gives_one_warning(defrag, situation):
    result = defrag(**situation)
    assert (result.ends, result.text.count("confirmed the login of the primary")) == ((0, 3), 1)


def test_a_login_behind_a_real_proxy_gives_a_warning(defrag):
    result = defrag(logins=(replace(REJECTED, is_rejected=False),), proxy="proxy:2379")
    assert (result.ends, result.text.count("confirmed the login of the primary")) == ((0, 3), 1)


def test_a_silent_server_without_a_member_key_is_not_asked(defrag):
    result = defrag(error="timed out", reading=with_scope(servers=(), leader=""))
    assert (result.ends, result.visits) == ((0, 3), [])


def test_unread_keys_do_not_matter_without_patroni(defrag):
    assert defrag(reading=UNREAD, patroni_clients={}).ends == (0, 3)


def test_one_failed_reading_does_not_end_the_search_for_an_undeclared_patroni(defrag):
    assert "login of the primary db-1" in defrag(earlier=[UNREAD], patroni_clients={}).text


@pytest.mark.parametrize("excuse", [{"is_paused": True}, {"is_failsafe": True}, {"leader": ""}])
def test_a_pause_the_failsafe_mode_or_a_replica_may_miss_a_voter_but_no_login(defrag, excuse):
    assert defrag(reading=with_scope(**excuse)).ends == (1, 0)
    assert defrag(logins=WORKING, closed=(1, 3), reading=with_scope(**excuse)).ends == (0, 3)


@pytest.mark.parametrize("excuse", [{"is_paused": True}, {"is_failsafe": True}])
@pytest.mark.parametrize("clients", [{}, {"patroni_clients": {}, "hosted": ()}])
def test_the_only_voter_needs_a_pause_or_the_failsafe_mode(defrag, fake, excuse, clients):
    for seq in (2, 3):
        del fake.members[f"etcd-{seq}"]
    result = defrag(version="3.6.5", **clients)
    assert result.ends == (1, 0)
    assert "etcd has no voter to spare" in result.text
    assert "Or run `patronictl pause --wait`" in result.text
    assert defrag(version="3.6.5", reading=with_scope(**excuse), **clients).ends == (0, 1)


def test_a_visible_learner_needs_a_pause(defrag, fake, monkeypatch):
    entry = Member(9, "stray", ("https://a:2380",), ("https://a:2379",), is_learner=True)
    learner = replace(ObservedMember.from_entry(entry), error="", version="3.6.5")
    fake.members["stray"] = replace(fake.members["etcd-3"], id=9, is_voter=False, error="away")
    monkeypatch.setattr(scopes.ScopeReader, "query_visible_learners", lambda _: (learner,))
    result = defrag(version="3.6.5", reading=with_scope(is_failsafe=True))
    assert (result.ends, "may then pick the learner stray" in result.text) == ((1, 0), True)
    assert defrag(version="3.6.5", reading=with_scope(is_paused=True)).ends == (0, 3)
