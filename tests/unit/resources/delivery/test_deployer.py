"""The order of reloads and restarts: replicas, primaries, the leader key, and then vip-manager."""

from dataclasses import replace
from unittest import mock

import pytest

from etcd_component.model import Permission
from etcd_component.plan.delivery.verification import Successor
from etcd_component.render.client_files import ClientBundle
from etcd_component.resources.delivery import deployer
from etcd_component.shared.patroni.scope import Scope, ScopesReading
from etcd_component.shared.protocol.delivery import RELOAD, ClientProgram, DeliveryReport
from tests.support.running.waiting import NEVER
from tests.unit.helpers.clients.simulated_servers import MAIN, PRIMARY, REPLICA

LEADERS = {"/pg/a/": PRIMARY, "/pg/b/": REPLICA}
LED = ScopesReading(tuple(Scope(prefix, leader=name) for prefix, name in LEADERS.items()))
LEADERLESS = ScopesReading((Scope("/pg/a/"), LED.scopes[1]))
WIDE = replace(MAIN, permission=Permission("readwrite", "prefix", "/pg/"))
VIP = replace(
    MAIN, name="vip", kind="vip-manager", permission=Permission("read", "key", "/pg/a/leader")
)


@pytest.fixture(autouse=True)
def no_pauses(monkeypatch):
    monkeypatch.setattr(deployer, "POLL_SECONDS", 0)


class Servers:
    """Each has the primary of one scope, the replica of the other, and a vip-manager."""

    def __init__(self, *readings, failing=""):
        self.readings, self.failing, self.events = [*readings], failing, []

    def deliver(self, *clients, proves=Successor.LOGIN):
        bundles = (
            ClientBundle("etcd", c.name, c.kind, c.permission.key, (), "new", "ca", "cert", "key")
            for c in clients
        )
        payloads = [
            deployer.Payload(*each, (), proves) for each in zip(clients, bundles, strict=True)
        ]
        done = deployer.Deployer(self.visit, self.read, (), payloads)
        done.deliver(payloads)
        return done

    def read(self):
        self.events.append("read")
        assert self.events.count("read") < 9, "it waits without an end"
        return self.readings.pop(0) if self.readings[1:] else self.readings[0]

    def visit(self, login, requests):
        return [
            DeliveryReport(each.client, programs=tuple(self.serve(login.host, each)))
            for each in requests
        ]

    def serve(self, address, request):
        for prefix in LEADERS if request.kind == "patroni" else [""]:
            program = ClientProgram(is_running=True, name=address, prefix=prefix)
            role = "primary" if LEADERS.get(prefix) == address else "replica"
            event = f"{role} {prefix}" if prefix else "restart"
            if request.mode == RELOAD and program.member_key not in request.spared:
                self.events.append(event)
            has_loaded = event in self.events and event != self.failing
            yield replace(program, has_loaded_login=has_loaded, reload_is_due=not has_loaded)


def test_all_replicas_come_first_although_each_server_has_a_primary():
    servers = Servers(LED)
    servers.deliver(VIP, WIDE)
    order = " ".join(each.split()[0] for each in servers.events)
    assert order == "read replica replica primary primary read restart restart"


def test_a_failed_replica_spares_only_the_primary_of_its_scope():
    servers = Servers(LED, failing="replica /pg/a/")
    assert servers.deliver(WIDE).spared == {("main", PRIMARY)}
    assert servers.events[3:] == ["primary /pg/b/"]


def test_vip_manager_waits_for_the_leader_key(monkeypatch):
    monkeypatch.setattr(deployer, "LEADER_SECONDS", NEVER)
    servers = Servers(ScopesReading(), LEADERLESS, LED)
    servers.deliver(VIP)
    assert servers.events == ["read", "read", "read", "restart", "restart"]


@pytest.mark.parametrize(
    "reading", [LEADERLESS, ScopesReading(error="timed out"), replace(LED, is_stale=True)]
)
def test_vip_manager_keeps_running_without_the_leader_key(monkeypatch, reading):
    monkeypatch.setattr(deployer, "LEADER_SECONDS", 0)
    servers = Servers(reading)
    assert "/pg/a/leader was not seen" in servers.deliver(VIP).reports_of("vip")[PRIMARY].error
    assert "restart" not in servers.events


@pytest.mark.parametrize(
    "edit", [{"kind": "generic"}, {"permission": Permission("read", "key", "/active")}]
)
def test_a_program_that_follows_no_patroni_waits_for_nothing(edit):
    servers = Servers(LEADERLESS)
    servers.deliver(replace(VIP, **edit))
    assert servers.events == ["restart", "restart"]


class Unchanging(Servers):
    """Each gives the same report to every request. `events` has the modes of the visits."""

    def __init__(self, *programs, reading=LED, **report):
        super().__init__(reading)
        self.report = DeliveryReport("", programs=programs, **report)

    def visit(self, login, requests):
        self.events.append(requests[0].mode)
        return [replace(self.report, client=each.client) for each in requests]


UNPROVEN = ClientProgram(is_running=True, name="db", prefix="/pg/a/")


@pytest.mark.parametrize(
    ("client", "program", "proves", "reloads"),
    [
        (WIDE, UNPROVEN, Successor.LOGIN, True),
        (WIDE, UNPROVEN, Successor.CERTIFICATE, False),
        (WIDE, replace(UNPROVEN, is_running=False), Successor.LOGIN, False),
        (VIP, UNPROVEN, Successor.LOGIN, False),
    ],
)
def test_only_a_running_patroni_is_reloaded_to_prove_a_login(client, program, proves, reloads):
    servers = Unchanging(program)
    done = servers.deliver(client, proves=proves)
    assert (RELOAD in servers.events, done.has_acted) == (reloads, reloads)


@pytest.mark.parametrize("report", [{"written": ("/a",)}, {"is_cut_short": True}])
def test_a_write_counts_as_a_change_even_if_it_was_cut_short(report):
    assert Unchanging(**report).deliver(WIDE).has_acted


@pytest.mark.parametrize("replica", [{}, {"is_running": False, "has_loaded_login": True}])
def test_a_primary_is_spared_unless_the_replica_itself_runs_with_the_login(replica):
    due = replace(UNPROVEN, reload_is_due=True)
    neighbour = replace(UNPROVEN, prefix="/pg/b/", has_loaded_login=True)
    servers = Unchanging(replace(due, **replica), replace(due, name="x", role="leader"), neighbour)
    assert servers.deliver(WIDE).spared


def test_a_patroni_without_a_name_or_a_scope_is_not_taken_for_the_leader():
    nameless = replace(UNPROVEN, name="")
    for reading in (LEADERLESS, ScopesReading()):
        assert not Unchanging(UNPROVEN, nameless, reading=reading).deliver(WIDE).spared


def test_a_missing_leader_key_does_not_hide_the_error_of_a_server(monkeypatch):
    monkeypatch.setattr(deployer, "LEADER_SECONDS", 0)
    servers = Unchanging(replace(UNPROVEN, reload_is_due=True), reading=LEADERLESS, error="full")
    assert servers.deliver(VIP).reports_of("vip")[PRIMARY].error == "full"


def test_each_client_has_its_own_reports_and_one_without_hosts_has_none():
    done = Unchanging().deliver(WIDE, replace(VIP, delivery=None))
    assert ({*done.reports_of("main")}, done.reports_of("vip")) == ({PRIMARY, REPLICA}, {})


def test_logins_through_a_proxy_are_limited(monkeypatch):
    monkeypatch.setattr(deployer.route, "is_proxied", lambda _: True)
    monkeypatch.setattr(deployer, "for_each", limited := mock.Mock(wraps=deployer.for_each))
    Unchanging().deliver(WIDE)
    limited.assert_called_once()
