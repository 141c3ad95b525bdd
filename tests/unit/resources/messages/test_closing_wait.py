"""An update waits for Patroni's leaders unless it has touched nothing, and fails for a lost one."""

import asyncio
from concurrent.futures import Future
from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pulumi
import pytest

from etcd_component.advice.message import FAILS_WHEN_APPLIED, RECOVERY_OUTCOME
from etcd_component.model import Delivery
from etcd_component.model.login import Transport
from etcd_component.resources.delivery import after_steps
from etcd_component.resources.engine import run
from etcd_component.resources.engine.update_end import UpdateEnd
from etcd_component.resources.messages import primaries
from etcd_component.resources.review.result import PatroniBaseline, ReviewedClusters, ReviewResult
from etcd_component.resources.steps import leader_zone
from etcd_component.resources.steps.servers import Servers
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.delivery import DeliveryReport
from etcd_component.ssh.errors import InspectionError
from etcd_component.state.last_update import parse
from etcd_component.state.records.credential_rotation import CredentialRotations
from etcd_component.status.collect import leaders
from tests.unit.helpers.clients.simulated_servers import MAIN, PASSWORD, PRIMARY, REPLICA, World
from tests.unit.helpers.program.real_run import as_in_a_real_run
from tests.unit.helpers.program.recording import cluster, record, recorded
from tests.unit.helpers.state.exported import export

MODEL = cluster(1, clients=(replace(MAIN, password="old"),))
ZONED = replace(
    MODEL,
    settings=replace(MODEL.settings, leader_zone="a"),
    instances=(replace(MODEL.instances[0], zone="a"),),
)


@pytest.fixture
def world():
    world = World()
    for machine in world.machines.values():
        machine.certificate = recorded(MODEL).outputs["etcd"]["clients"]["main"]["cert"]
    world.read = Mock(wraps=world.read)
    return world


@pytest.fixture
def waits(world, monkeypatch):
    def update(model=MODEL, former=MODEL, *, ran="", prepare=lambda _: None):
        before = parse(export(recorded(former), revealed=True))
        state = {name: {"stdout": each.stdout} for name, each in before.commands.items()}
        if ran:
            state[ran]["stdout"] = f"again\n{state[ran]['stdout']}"
        end, reading = UpdateEnd(), Future()
        reading.set_result(World().read())
        monkeypatch.setattr(primaries.interceptor, "update_end", lambda: end)
        as_in_a_real_run(monkeypatch, after_steps, leader_zone)
        monkeypatch.setattr(after_steps, "Site", lambda *_: world.site)
        monkeypatch.setattr(leaders.scopes, "ScopeReader", lambda *_: nullcontext(reader))
        reader = SimpleNamespace(read=lambda _: world.read())
        awaited = Mock(return_value=(reading.result(), set()))
        monkeypatch.setattr(leaders, "wait_for_leaders", awaited)

        def program():
            patroni = PatroniBaseline(reading, (), lambda _: None)
            run.current().state(ReviewedClusters)["etcd"] = ReviewResult(patroni=patroni)
            prepare(run.current())

        record(model, before=before, state=state, program=program)
        end.run(lambda: None)
        return awaited.called

    return update


def test_an_untouched_update_visits_each_server_and_reads_the_keys_once(world, waits):
    assert not waits()
    assert sorted(world.visits) == [PRIMARY, REPLICA]
    assert world.read.call_count == 1


@pytest.mark.parametrize(("repair", "hosts"), [(0, [PRIMARY]), (1, [])])
def test_pinned_logins_begin_early_unless_an_operation_runs(waits, monkeypatch, repair, hosts):
    pinned, builtin = MAIN.delivery.servers
    login = replace(pinned.login, transport=Transport.OPENSSH, host_key="ssh-ed25519 AAAA")
    servers = {"main": Delivery((replace(pinned, login=login), builtin))}
    monkeypatch.setattr(Servers, "await_deliveries", AsyncMock(return_value=servers))
    monkeypatch.setattr(run, "keeps_connections", lambda: True)
    monkeypatch.setattr(run.OpenConnections, "hold", hold := Mock())
    waits(replace(MODEL, instances=(replace(MODEL.instances[0], repair=repair),)))
    assert [each.args[0].host for each in hold.call_args_list] == hosts


@pytest.mark.parametrize("step", ["etcd-1-node", "etcd-1-rollout", "etcd-access"])
def test_it_waits_after_a_step_that_no_edit_explains(waits, step):
    assert waits(ran=step)


@pytest.mark.parametrize("fault", [{"certificate": "former"}, {"loaded": ("main", "former")}])
def test_it_waits_after_a_visit_that_may_have_changed_a_server(world, waits, fault):
    vars(world.machines[REPLICA]).update(fault)
    assert waits()


def test_it_waits_after_a_visit_that_was_cut_short(world, waits):
    world.visit = lambda *_: [DeliveryReport("main", "lost", has_answered=False, is_cut_short=True)]
    assert waits()


@pytest.mark.parametrize("fault", [{"is_down": True}, {"certificate": "former", "is_full": True}])
def test_a_fault_that_is_only_reported_is_no_reason_to_wait(world, waits, fault):
    vars(world.machines[REPLICA]).update(fault)
    assert not waits()


@pytest.mark.parametrize("is_blocked", [False, True])
def test_an_open_rotation_waits_only_if_it_advances(world, waits, is_blocked):
    def leave_open(current):
        clusters = current.previous.clusters
        access = replace(clusters["etcd"].access, rotations=CredentialRotations((PASSWORD,), 1))
        clusters["etcd"] = replace(clusters["etcd"], access=access)

    world.machines[REPLICA].is_down = is_blocked
    assert waits(prepare=leave_open) != is_blocked
    assert world.changes == ([] if is_blocked else ["release"])


def test_an_election_during_the_only_reading_is_no_outage(world, waits, monkeypatch):
    monkeypatch.setattr(leaders, "_PAUSE", 0)
    world.read.side_effect = [replace(World().read(), is_stale=True), World().read()]
    assert not waits()
    assert world.read.call_count == 2


def test_it_waits_after_a_crash_of_the_delivery(world, waits):
    world.visit = lambda *_: 1 / 0
    assert waits()


def test_it_waits_after_a_repair(waits):
    assert waits(replace(MODEL, instances=(replace(MODEL.instances[0], repair=1),)))


def test_it_waits_after_a_deletion(waits):
    def add(current):
        deletion = replace(current.previous.deletions[0], name="etcd-1-former")
        current.previous = replace(current.previous, deletions=(deletion,))

    assert waits(prepare=add)


def test_it_waits_while_an_operation_is_half_done(waits):
    def interrupt(current):
        clusters = current.previous.clusters
        clusters["etcd"] = replace(clusters["etcd"], under_way=frozenset({Operation.RESTART}))

    assert waits(prepare=interrupt)


def test_it_waits_after_a_failed_step(waits):
    assert waits(prepare=lambda current: current.failed.append("etcd-1-rollout"))


def test_it_waits_after_a_replacement(waits, monkeypatch):
    monkeypatch.setenv("PULUMI_OPTION_REPLACE", "urn")
    assert waits()


@pytest.mark.parametrize("outcome", ["", "etcd-1", InspectionError("no answer")])
def test_it_waits_if_the_leader_of_etcd_may_have_moved(waits, monkeypatch, outcome):
    monkeypatch.setattr(leader_zone, "_transfer_leader", Mock(side_effect=[outcome]))
    assert waits(ZONED, ZONED) == bool(outcome)


def test_a_package_for_another_language_waits_after_a_slow_leader_transfer(waits, monkeypatch):
    async def transfer(*_):
        await asyncio.sleep(1)
        run.current().has_acted = True

    runtime = SimpleNamespace(get_root_resource=lambda: None, is_dry_run=lambda: False)
    package = SimpleNamespace(runtime=runtime, Output=primaries.pulumi.Output)
    monkeypatch.setattr(primaries, "pulumi", package)
    monkeypatch.setattr(leader_zone, "_transfer_and_report", transfer)
    assert waits(ZONED, ZONED)


def led_by(name):
    servers = (Server(name, is_primary=True),)
    return ScopesReading((Scope("/pg/main/", servers=servers, leader=name, name="main"),))


@pytest.fixture
def shown(monkeypatch):
    """The messages about a changed primary."""
    found = []

    def show(message):
        if "has changed its primary from a to b" in str(message):
            found.append(message)

    monkeypatch.setattr(primaries.display, "show", show)
    return found


@pytest.fixture
def switch_over(monkeypatch):
    """Give a function that runs a program, and then its end around `delete`."""

    def update(model=None, before=None, delete=lambda: None, after=None, **baseline):
        end, reading = UpdateEnd(), Future()
        reading.set_result(before or led_by("a"))
        monkeypatch.setattr(primaries.interceptor, "update_end", lambda: end)
        monkeypatch.setattr(leaders, "read_again", lambda *_, **__: after or (led_by("b"), set()))

        def program():
            patroni = PatroniBaseline(reading, (), lambda _: None, **baseline)
            run.current().state(ReviewedClusters)["etcd"] = ReviewResult(patroni=patroni)

        record(model or cluster(1), program=program)
        end.run(delete)

    return update


def test_a_changed_primary_fails_the_update_after_its_deletions(switch_over, shown):
    deleted = []
    with pytest.raises(pulumi.RunError, match="in the scope main"):
        switch_over(delete=lambda: deleted.append("a user"))
    assert deleted
    assert [each.code for each in shown] == [FAILS_WHEN_APPLIED]


@pytest.mark.parametrize(
    ("after", "words"),
    [
        ((led_by("a"), {"/pg/main/"}), "may have lost its primary"),
        ((ScopesReading(is_stale=True), set()), "may have lost its primary"),
        ((led_by("b"), {"/pg/main/"}), "has lost or changed its primary"),
        ((ScopesReading(), {"/pg/main/"}), "has lost or changed its primary"),
    ],
    ids=["slow", "no quorum", "changed and slow", "no leader"],
)
def test_the_error_claims_a_loss_only_if_the_keys_show_it(switch_over, shown, after, words):
    with pytest.raises(pulumi.RunError, match=f"PostgreSQL {words} during this update"):
        switch_over(after=after)


@pytest.mark.parametrize(
    ("excuse", "code"),
    [
        ({"is_recovery": True}, RECOVERY_OUTCOME),
        ({"model": cluster(1, accept_demotion=("main",))}, ""),
    ],
)
def test_a_recovery_and_an_acceptance_only_warn(switch_over, shown, excuse, code):
    switch_over(**excuse)
    assert [each.code for each in shown] == [code]


@pytest.mark.parametrize(
    ("before", "is_recovery", "said"),
    [
        (ScopesReading(error="no quorum"), True, ["main has the primary b."]),
        (led_by("b"), True, ["main has the primary b, as before."]),
        (ScopesReading(error="no quorum"), False, []),
        (ScopesReading(), True, []),
    ],
)
def test_a_recovery_names_the_primary_also_without_earlier_keys(
    switch_over, monkeypatch, before, is_recovery, said
):
    monkeypatch.setattr(primaries.display, "show", show := Mock())
    switch_over(before=before, is_recovery=is_recovery)
    first_lines = (str(each.args[0]).splitlines()[0] for each in show.call_args_list)
    texts = (each.partition("PostgreSQL cluster ")[2] for each in first_lines)
    assert [*filter(None, texts)] == said


def test_an_update_with_another_error_is_not_called_applied(switch_over, shown):
    with pytest.raises(pulumi.RunError, match="a failed step"):
        switch_over(delete=Mock(side_effect=pulumi.RunError("a failed step")))
    assert [each.code for each in shown] == [""]


def test_a_package_for_another_language_only_warns(switch_over, shown, monkeypatch):
    runtime = SimpleNamespace(get_root_resource=lambda: None, is_dry_run=lambda: False)
    monkeypatch.setattr(primaries, "pulumi", SimpleNamespace(runtime=runtime, Output=pulumi.Output))
    switch_over()
    assert [each.code for each in shown] == [""]


@pytest.mark.parametrize(
    ("voter", "lost"),
    [
        (ObservedMember(error="", reached=True), ["main"]),
        (ObservedMember(error="its port is closed"), ["main"]),
        (ObservedMember(error="", reached=True, healthy=True), []),
        (ObservedMember(), []),
    ],
)
def test_an_update_that_leaves_no_quorum_for_a_login_has_lost_the_primary(monkeypatch, voter, lost):
    reader = SimpleNamespace(
        read=lambda _: ScopesReading(error="no member accepts root's login"),
        query_voters=lambda: ({"etcd-1": voter}, set()),
    )
    monkeypatch.setattr(leaders.scopes, "ScopeReader", lambda *_: nullcontext(reader))
    monkeypatch.setattr(leaders, "_ELECTION_SECONDS", 0)
    after = leaders.read_again(led_by("a"), None, {}, waits=True)
    assert primaries.find_lost_primaries(led_by("a"), *after, ()) == lost


@pytest.mark.parametrize("is_recovery", [False, True])
def test_only_a_recovery_waits_for_a_new_scope(monkeypatch, shown, is_recovery):
    """The wait for its slow leader would time out, and so hide the change in the other scope."""
    slept, end, reading = [], UpdateEnd(), Future()
    new = replace(led_by("c").scopes[0], prefix="/pg/new/", name="new", loop_wait=200)

    def read(_):
        (main,) = led_by("b").scopes
        main = replace(main, servers=(replace(main.servers[0], revision=len(slept)),))
        return ScopesReading((main, new), began=sum(slept), ended=sum(slept))

    def program():
        patroni = PatroniBaseline(reading, (), lambda _: None, is_recovery=is_recovery)
        run.current().state(ReviewedClusters)["etcd"] = ReviewResult(patroni=patroni)

    reader = SimpleNamespace(read=read, query_voters=lambda: ({}, set()))
    monkeypatch.setattr(leaders.scopes, "ScopeReader", lambda *_: nullcontext(reader))
    monkeypatch.setattr(leaders, "time", SimpleNamespace(sleep=slept.append, monotonic=lambda: 0))
    monkeypatch.setattr(primaries.interceptor, "update_end", lambda: end)
    monkeypatch.setattr(run.EngineRun, "may_affect_clients", lambda *_: True)
    reading.set_result(led_by("a"))
    record(cluster(1), program=program)
    fails = pytest.raises(pulumi.RunError, match="in the scope main")
    with nullcontext() if is_recovery else fails:
        end.run(lambda: None)
    assert (sum(slept) > 1) == is_recovery
