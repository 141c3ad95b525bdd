"""Each command that can take etcd away from Patroni, in each situation of the cluster.

The commands run from their entry points. Only etcd's answers and the database servers are fakes.
"""

import re
import ssl
from copy import deepcopy
from dataclasses import dataclass, replace
from functools import cache
from unittest.mock import patch

import pytest

from etcd_component.advice.remedy import UP, Edit
from etcd_component.cli.commands import destroy
from etcd_component.model import Restore, User
from etcd_component.observe import edit
from etcd_component.observe.clients import stored_logins
from etcd_component.observe.connections import logins, sudo_settings
from etcd_component.observe.nodes import dependent_units
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.render.client_files import ClientBundle
from etcd_component.render.delivery import request
from etcd_component.render.desired_state import cluster_document
from etcd_component.resources.review import observation
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import INTERRUPTIBLE, Operation
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.delivery import LOOK
from etcd_component.shared.values.sizes import MIB
from etcd_component.state.decoding import under_way
from etcd_component.state.last_update import parse
from etcd_component.state.records.pki import CertificateRecord
from etcd_component.status.analysis import analyze
from etcd_component.status.clients import with_clients
from etcd_component.status.collect import access, desired, leaders, nodes, servers, stored_scopes
from etcd_component.status.collect.scopes import ScopeReader
from etcd_component.status.postgres import with_postgres
from etcd_component.status.triage.patroni_refusals import with_cure_first
from tests.unit.cli.fake_nodes import Nodes
from tests.unit.cli.stacks import FOREIGN, run, state_of
from tests.unit.helpers.agent_calls import answer_calls
from tests.unit.helpers.clients.firewalls import FirewalledWorld
from tests.unit.helpers.clients.simulated_servers import HOSTS, PREFIX, PRIMARY, REPLICA
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import node, recorded
from tests.unit.helpers.source_code import PACKAGE
from tests.unit.helpers.state import half_done
from tests.unit.helpers.state.exported import with_client_certificates
from tests.unit.resources.delivery.logins import CLIENT, RESTART, model, state
from tests.unit.status import observations

# `restart` and `defrag` are those of the only voter. `removal` takes one of three voters away,
# `move` gives two of three a new address, and `logins` adds a user. `status` is refused if its Fix
# of a higher quota for the only voter gets other steps first. It advises a recovery before that in
# a cluster without a quorum, and cannot see an undeclared scope whose keys are unread.
# In a row `half_*`, that operation is half done, a quorum serves, and the keys cannot be read.
# `early` is a refusal by the table of operations, which comes before the judge. The deletion of a
# half-adopted cluster returns it, and so stops no member for good.
TABLE = """
situation              restart removal move    logins  restore deletion destroy defrag  status
running                refused -       refused -       refused refused  refused refused refused
paused                 -       -       -       -       -       -        -       -       -
failsafe               -       -       -       -       refused refused  refused -       -
failsafe_of_5          -       -       -       -       refused refused  refused -       -
late                   refused -       refused -       refused refused  refused refused refused
only_replicas          -       -       -       -       -       refused  refused -       -
unreadable_keys        refused refused refused refused refused refused  refused refused refused
undeclared_unread      refused refused refused refused refused refused  refused refused -
no_quorum              refused refused -       refused -       -        -       refused -
two_dead_machines      refused refused refused refused refused -        -       refused -
one_cut_off_voter      refused refused refused refused refused refused  refused refused -
alarm                  refused -       refused -       -       refused  refused -       -
silent_server          refused refused refused refused refused refused  refused refused refused
unlisted_primary       refused refused refused refused refused refused  refused refused refused
unlisted_replica       refused -       refused -       refused refused  refused refused refused
accepted               -       -       -       -       -       -        -       -       -
half_create            -       refused -       -       -       refused  refused refused -
half_grow              refused refused refused refused refused refused  refused refused refused
half_shrink            refused refused refused refused refused refused  refused refused refused
half_restart           refused refused refused refused refused refused  refused refused refused
half_upgrade           refused refused refused refused refused refused  refused refused refused
half_downgrade         refused refused refused refused refused refused  refused refused refused
half_ca-rotation       refused refused refused refused refused refused  refused refused refused
half_password-rotation refused early   refused refused refused refused  refused refused refused
half_move              refused refused refused refused refused refused  refused refused refused
half_rejoin            refused refused refused refused refused refused  refused refused refused
half_restore           refused early   early   refused refused refused  refused refused -
half_adoption          refused early   early   refused early   -        refused refused refused
half_repair            refused refused refused refused refused refused  refused refused refused
half_destroy           -       refused -       -       -       refused  refused refused -
"""


def patroni(*names, leader=PRIMARY, is_paused=False, lease_age=1, version="", **fields):
    members = tuple(
        Server(
            each,
            each == leader,
            is_paused=is_paused,
            hosts=(each,),
            lease_age=lease_age,
            version=version,
        )
        for each in names or (PRIMARY, REPLICA)
    )
    return Scope(PREFIX, servers=members, leader=leader, is_paused=is_paused, name="main", **fields)


def listing(*addresses):
    return (replace(CLIENT, delivery=replace(HOSTS, servers=tuple(map(node, addresses)))),)


@dataclass(frozen=True)
class Situation:
    scope: Scope = patroni()  # noqa: RUF009 - it is frozen
    error: str = ""
    has_quorum: bool = True
    voters: tuple = ()
    """The answers of the last voters, if they differ from the first one's."""
    alarms: tuple = ()
    silent: tuple = ()
    clients: tuple = (CLIENT,)
    accepted: tuple = ()
    under_way: Operation | None = None


DEAD, REJECTS = ObservedMember(), ObservedMember(error="bad certificate", reached=True)
SITUATIONS = {
    "running": Situation(),
    "paused": Situation(patroni(is_paused=True)),
    "failsafe": Situation(patroni(is_failsafe=True)),
    "failsafe_of_5": Situation(patroni(is_failsafe=True, version="5.0.0")),
    "late": Situation(patroni(PRIMARY, lease_age=14)),
    "only_replicas": Situation(patroni(leader="")),
    "unreadable_keys": Situation(error="wrong password"),
    "undeclared_unread": Situation(error="wrong password", clients=()),
    "no_quorum": Situation(error="no leader", has_quorum=False),
    "two_dead_machines": Situation(error="no leader", has_quorum=False, voters=(DEAD, DEAD)),
    "one_cut_off_voter": Situation(error="no leader", has_quorum=False, voters=(REJECTS, REJECTS)),
    "alarm": Situation(alarms=("NOSPACE",)),
    "silent_server": Situation(silent=(PRIMARY,)),
    "unlisted_primary": Situation(clients=listing(REPLICA)),
    "unlisted_replica": Situation(clients=listing(PRIMARY)),
    "accepted": Situation(silent=(PRIMARY,), accepted=("main",)),
}
ON_NODES_ONLY = {Operation.DEFRAG, Operation.HAND_BACK}
HALF_DONE = {*INTERRUPTIBLE, Operation.REPAIR} - ON_NODES_ONLY
SITUATIONS |= {
    f"half_{each.value}": Situation(error="wrong password", under_way=each) for each in HALF_DONE
}


@cache
def exported(size, **settings):
    return state_of(recorded(model(size, **settings)))


class RefusedEarlyError(Exception):
    """An update is refused, but not for Patroni's sake."""


class Commands:
    """Each public method runs a command, and returns whether it was refused."""

    def __init__(self, situation, monkeypatch):
        self._situation, self._patch = situation, monkeypatch.setattr
        self._settings = {
            "clients": situation.clients,
            "accept_demotion": situation.accepted,
            "safeguard": False,
        }
        self._nodes = Nodes(1)
        answer_calls(monkeypatch, self._nodes.run_agent)
        if situation.under_way:
            half = frozenset({situation.under_way})
            self._patch(under_way, "operations", lambda *_, **__: half)
        self._fake_etcd()
        self._fake_machines()

    def restart(self):
        return self._update(1, model(1, **self._settings, **RESTART))

    def removal(self):
        return self._update(3, model(2, **self._settings))

    def move(self):
        moved = model(3, **self._settings)
        for seq in (1, 2):
            moved = with_instance(moved, seq, node=node(f"10.10.10.2{seq}"))
        return self._update(3, moved)

    def logins(self):
        return self._update(3, model(3, **self._settings, users=(User("app", ()),)))

    def restore(self):
        return self._update(3, model(3, **self._settings, restore=Restore(1, "latest")))

    def deletion(self):
        return self._update(3)

    def destroy(self):
        self._patch(destroy, "pulumi", lambda *_, **__: 0)
        return bool(run("destroy", "test", "--yes", state=exported(3, **self._settings))[0])

    def defrag(self):
        stored = exported(1, **self._settings)
        self._nodes.has_alarm = bool(self._situation.alarms)
        with patch.object(desired, "read", return_value=[self._formed(stored)]):
            run("defrag", "test", state=stored)
        return not self._nodes.defragmented

    def status(self):
        seen = self._situation
        self._patch(ssl, "PEM_cert_to_DER_cert", str.encode)
        observed = observations.healthy(self._formed(exported(1, **self._settings)))
        full = {"size": 7000 * MIB, "in_use": 7000 * MIB}
        observed = observations.with_status(
            observed, 1, **full | ({} if seen.has_quorum else observations.NO_LEADER)
        )
        if seen.alarms:
            observed = observations.with_nospace(observed)
        reading = ScopesReading(error=seen.error) if seen.error else ScopesReading((seen.scope,))
        asked = servers.observe(observed.cluster.hosted, tries_login=False)
        observed = replace(observed, servers=asked)
        report = with_postgres(analyze(observed), observed, reading, "")
        report = with_clients(report, observed, reading, "")
        steps = [Edit("etcd_quota", "12GiB"), UP]
        return with_cure_first(steps, report) != steps

    def _formed(self, stored):
        (formed,) = desired.read(stored["deployment"], "test")
        bundle = ClientBundle("etcd", "main", "patroni", PREFIX, (), "old", "ca", "a1", "key")
        hosted = tuple(
            servers.HostedClient(each, request(bundle, each.delivery, LOOK))
            for each in self._situation.clients
        )
        return replace(formed, hosted=hosted)

    def _update(self, size, *models):
        return self.update_from(state(size=size, **self._settings), *models)

    def update_from(self, previous, *models):
        stack = edit.observe(stack_plan_of(previous, *models))
        stack = observation.try_patroni_logins(stack)
        refusals = run_stages(stack, CheckStage.EDIT, CheckStage.STORED_LOGINS).refusals
        if not all("demotion" in str(each) for each in refusals):
            raise RefusedEarlyError(refusals)
        return bool(refusals)

    def _fake_etcd(self):
        seen = self._situation
        reading = ScopesReading(error=seen.error) if seen.error else ScopesReading((seen.scope,))
        voter = ObservedMember(error="", reached=True, healthy=seen.has_quorum)
        users = access.parse_declared(cluster_document(model(**self._settings)))

        def query_voters(reader):
            names = [each.name for each in reader._cluster.members]
            others = dict(zip(names[1:], seen.voters, strict=False))
            return dict.fromkeys(names, voter) | others, set()

        answers = {
            "read": lambda *_, **__: reading,
            "alarms": lambda _: {*seen.alarms},
            "can_log_in": lambda _: True,
            "accepts": lambda *_: True,
            "fetch_users_and_roles": lambda _: users,
            "query_voters": query_voters,
        }
        for name, answer in answers.items():
            self._patch(ScopeReader, name, answer)
        self._patch(leaders, "read_again", lambda *_, **__: (reading, ()))
        on_disk = ScopesReading((seen.scope,), is_stale=True)
        self._patch(stored_scopes, "read_from", lambda *_: on_disk)
        # The mocks export no private keys.
        self._patch(CertificateRecord, "identity", property(lambda own: (own.pem, own.pem)))

    def _fake_machines(self):
        world = FirewalledWorld()
        for address in self._situation.silent:
            world.machines[address].is_down = True

        def visit(login, asked, *_):
            # No listed server has another machine's address, but each has the local ones.
            own = [{*each.unmatched_hosts} - {PRIMARY, REPLICA} for each in asked]
            reports = zip(world.visit(login, asked), own, strict=True)
            return [replace(report, own_hosts=tuple(hosts)) for report, hosts in reports]

        for module in (stored_logins, servers):
            self._patch(module, "visit", visit)
        self._patch(sudo_settings, "observe_servers", lambda stack: stack)
        self._patch(edit.installed_instances, "observe", lambda _: {})
        self._patch(nodes, "inspect", lambda *_, **__: "no answer")
        self._patch(dependent_units, "facts_of", lambda *_: None)
        self._patch(logins, "problem", lambda _: "")


def outcome(command):
    try:
        return "refused" if command() else "-"
    except RefusedEarlyError:
        return "early"


(_, *COMMANDS), *ROWS = (line.split() for line in TABLE.strip().splitlines())


@pytest.mark.parametrize(("name", "expected"), [pytest.param(a, b, id=a) for a, *b in ROWS])
def test_each_command_in_each_situation(name, expected, monkeypatch):
    commands = Commands(SITUATIONS[name], monkeypatch)
    found = {each: outcome(getattr(commands, each)) for each in COMMANDS}
    assert found == dict(zip(COMMANDS, expected, strict=True))


def test_the_table_has_a_row_for_each_situation():
    assert {name for name, *_ in ROWS} == {*SITUATIONS}


@pytest.mark.parametrize(
    ("operation", "is_refused"),
    [(Operation.CREATE, False), (Operation.DESTROY, False), (Operation.SHRINK, True)],
)
def test_a_create_or_a_destroy_that_has_left_no_credentials_keeps_a_way_out(
    operation, is_refused, monkeypatch
):
    commands = Commands(Situation(under_way=operation), monkeypatch)
    monkeypatch.setattr(desired, "build_if_formed", lambda _: None)
    assert (commands.destroy(), commands.deletion()) == (is_refused, is_refused)


def test_a_failed_create_is_destroyed_beside_a_quorum_that_has_no_scope(monkeypatch):
    commands = Commands(Situation(error="no such user", under_way=Operation.CREATE), monkeypatch)
    monkeypatch.setattr(stored_scopes, "read_from", lambda *_: ScopesReading(is_stale=True))
    assert (commands.destroy(), commands.deletion()) == (False, False)


def test_a_half_done_removal_excuses_no_deletion(monkeypatch):
    commands, three = (
        Commands(Situation(), monkeypatch),
        half_done.exported(model(3, safeguard=False)),
    )
    two = half_done.exported(model(2, safeguard=False), three)
    for point, stored in half_done.interrupted_exports(three, two):
        assert commands.update_from(parse(with_client_certificates(deepcopy(stored)))), point


@pytest.mark.parametrize(
    ("others", "dead", "is_refused"),
    [
        pytest.param((), "10.10.10.1[012]", False, id="nothing can be stopped"),
        pytest.param((), "10.10.10.1[01]", True, id="one member can be stopped"),
        pytest.param((FOREIGN,), "10.10.10.1[012]", True, id="its machines may be deleted"),
    ],
)
def test_unread_keys_hold_up_only_a_destroy_that_can_stop_a_member(
    monkeypatch, others, dead, is_refused
):
    Commands(Situation(error="no answer", voters=(DEAD, DEAD)), monkeypatch)
    monkeypatch.setattr(logins, "problem", lambda e: "it is off" * bool(re.match(dead, e.host)))
    monkeypatch.setattr(destroy, "_destroy", lambda *_: 0)
    stored = state_of(recorded(model(3, safeguard=False)), *others)
    assert (
        run("destroy", "test", "--yes", "--all", "--skip-unreachable", state=stored)[0]
        == is_refused
    )


def test_a_running_scope_holds_up_a_destroy_even_without_any_login(monkeypatch):
    Commands(Situation(), monkeypatch)
    monkeypatch.setattr(logins, "problem", lambda _: "it is off")
    monkeypatch.setattr(destroy, "_destroy", lambda *_: 0)
    stored = exported(3, safeguard=False)
    assert run("destroy", "test", "--yes", "--skip-unreachable", state=stored)[0] == 1


@pytest.mark.parametrize(
    "primary",
    [
        pytest.param({"hosts": ("127.0.0.1", "0.0.0.0", "localhost", PRIMARY)}, id="on loopback"),
        pytest.param({"leader": ""}, id="without the leader key"),
    ],
)
def test_an_unlisted_primary_counts_also(primary, monkeypatch):
    first, second = patroni().servers
    first = replace(first, hosts=primary.get("hosts", first.hosts))
    scope = replace(patroni(), servers=(first, second), leader=primary.get("leader", PRIMARY))
    commands = Commands(Situation(scope, clients=listing(REPLICA)), monkeypatch)
    assert (commands.logins(), commands.removal()) == (True, True)


def test_only_the_judge_reads_a_pause_or_the_failsafe_mode_for_a_decision():
    deciding = "plan", "observe", "resources", "preview", "cli/commands", "status/trust_change"
    readers = {
        file.relative_to(PACKAGE).as_posix()
        for folder in deciding
        for file in (PACKAGE / folder).rglob("*.py")
        if re.search(r"\.(stays_paused|is_failsafe|is_live)\b", file.read_text())
    }
    assert readers == {"plan/patroni/judge.py"}
