"""An update removes a voter only if the server of each Patroni reaches one that stays."""

from concurrent.futures import Future
from contextlib import nullcontext
from dataclasses import replace
from functools import cache
from types import SimpleNamespace
from unittest.mock import Mock

import pulumi
import pytest

from etcd_component.model import Delivery
from etcd_component.observe.clients import known_members as observer
from etcd_component.resources.delivery import after_steps
from etcd_component.resources.engine import interceptor, run
from etcd_component.resources.engine.update_end import UpdateEnd
from etcd_component.resources.guards import known_members, last_reached_voter
from etcd_component.resources.messages import display, primaries
from etcd_component.resources.review.observation import prepare_removal_check
from etcd_component.resources.review.result import PatroniBaseline, ReviewedClusters, ReviewResult
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.delivery import LOOK, WRITE
from etcd_component.shared.protocol.endpoint import Endpoint
from etcd_component.shared.protocol.result import Result
from etcd_component.state.last_update import parse
from etcd_component.status.collect import scopes, servers
from tests.unit.helpers.clients.firewalls import ENDPOINTS, TIMEOUT, FirewalledWorld
from tests.unit.helpers.clients.simulated_servers import MAIN, PRIMARY, REPLICA
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.real_run import as_in_a_real_run
from tests.unit.helpers.program.recording import Recording, cluster, record, recorded
from tests.unit.helpers.state.exported import export

CLIENT = replace(MAIN, password="old")
JOINED = "Done in cluster etcd: etcd-4 joined."


def members(*numbers, **settings):
    model = cluster(5, **{"clients": (CLIENT,), **settings})
    return replace(model, instances=tuple(model.instances[seq - 1] for seq in numbers))


@cache
def state(*numbers):
    return parse(export(recorded(members(*numbers)), revealed=True))


class Update(FirewalledWorld):
    """Runs the program under mocks, and then does what the SDK does before the deletions."""

    def __init__(self, monkeypatch):
        super().__init__()
        self.messages, self.waits, self.end, self.down = [], [], UpdateEnd(), set()
        self.hooked = Mock(return_value=self.end)
        self.recording, self.during_wait = Recording(), lambda: None
        self.read_again = Mock(side_effect=lambda _: self.read())
        self.asked_nodes = Mock(side_effect=self._answer_for_nodes)
        reader = nullcontext(SimpleNamespace(read=self.read_again))
        monkeypatch.setattr(scopes, "ScopeReader", lambda *_: reader)
        monkeypatch.setattr(servers, "visit", self.visit)
        monkeypatch.setattr(observer, "ask_members", self.asked_nodes)
        monkeypatch.setattr(known_members, "wait_with_progress", self._sit_out)
        monkeypatch.setattr(interceptor, "update_end", self.hooked)
        monkeypatch.setattr(display, "show", self.messages.append)
        monkeypatch.setattr(primaries, "report", Mock())
        self._patch = monkeypatch

    def _answer_for_nodes(self, _, nodes):
        serving = tuple(f"etcd-{seq}" for seq in ENDPOINTS if seq not in self.down)
        return {name: Endpoint(10, serving=serving) for name in nodes}

    async def _sit_out(self, _, wait):
        self.waits.append(wait)
        self.during_wait()

    def with_delivery(self):
        as_in_a_real_run(self._patch, after_steps)
        self._patch.setattr(after_steps, "Site", lambda *_: self.site)
        return self

    def to(self, model, before=(1, 2, 3), *, failed=(), after_steps=lambda: None, **context):
        """Return the error that prevents the deletions; empty if there is none."""
        stack, reading = in_run(stack_plan_of(state(*before), model), **context), Future()
        reading.set_result(self.read())
        removal, runs = prepare_removal_check(stack, *stack.clusters), []

        def program():
            patroni = PatroniBaseline(reading, (), lambda _: None, guarded_removal=removal)
            runs.append(run.current())
            runs[0].state(ReviewedClusters)["etcd"] = ReviewResult(patroni=patroni)
            runs[0].failed.extend(failed)

        outputs = {name: {"stdout": e.stdout} for name, e in state(*before).commands.items()}
        joined = Result(member="joined").encode() + "it ran [etcd-node test done]"
        outputs.setdefault("etcd-4-member", {"stdout": joined})
        try:
            record(
                model,
                before=state(*before),
                state=outputs,
                program=program,
                recording=self.recording,
            )
            after_steps()
            self._patch.setattr(run, "current", lambda: runs[0])
            self.end.run(lambda: None)
        except pulumi.RunError as error:
            return str(error)
        return ""

    @property
    def summary(self):
        return " ".join(str(each) for each in self.messages if "Done in" in str(each))

    def warning(self, code):
        return " ".join(str(each) for each in self.messages if each.code == code)


@pytest.fixture
def update(monkeypatch):
    # Build the states before any patch, or the messages of their creation would be recorded too.
    state(1, 2, 3), state(1, 2, 3, 4)
    return Update(monkeypatch)


def test_a_replacement_fails_if_the_primary_reaches_only_the_old_member(update):
    update.closed[PRIMARY] = {2, 3, 4}
    assert update.to(members(2, 3, 4)) == (
        f"cluster etcd: etcd-1 was not removed, and nothing was deleted, because the primary of"
        f" main on {PRIMARY} reaches only etcd-1, and not etcd-2, etcd-3 and etcd-4 ({TIMEOUT});"
        f" open {ENDPOINTS[2]}, {ENDPOINTS[3]} and {ENDPOINTS[4]} for {PRIMARY} in each firewall"
        " between them, and run `pulumi up` again; to accept that Patroni loses etcd instead,"
        ' set etcd_accept_demotion: ["main"]'
    )
    assert update.summary == JOINED


@pytest.mark.parametrize(
    ("closed", "staying", "is_refused"),
    [
        ({2, 3}, (2, 3), True),
        ({3}, (2, 3), False),
        ({1, 2, 3}, (2, 3), True),  # It may still use an earlier connection to etcd-1.
        ({3}, (3,), True),
        ({2, 3}, (3,), True),
        ({2, 3}, (1, 3), False),
        ({4, 5}, (4, 5), True),
    ],
)
def test_a_removal_fails_only_if_it_takes_the_last_reached_voter(
    update, closed, staying, is_refused
):
    update.closed[PRIMARY] = closed
    assert bool(update.to(members(*staying))) == is_refused
    assert ("at the end" in update.summary) != is_refused


@pytest.mark.parametrize("is_open", [False, True])
def test_the_update_after_a_refused_replacement_checks_again(update, is_open):
    update.closed[PRIMARY] = set() if is_open else {2, 3, 4}
    assert bool(update.to(members(2, 3, 4), before=(1, 2, 3, 4))) != is_open


def test_an_accepted_demotion_waives_the_check_of_its_scope(update):
    update.closed[PRIMARY] = {2, 3}
    assert not update.to(members(2, 3, accept_demotion=("main",)))


def test_neither_a_pause_nor_the_acceptance_of_another_scope_waives_it(update):
    update.closed[PRIMARY], update.is_paused = {2, 3}, True
    assert update.to(members(2, 3, accept_demotion=("other",)))


@pytest.mark.parametrize(("behind", "role"), [(REPLICA, "primary"), (PRIMARY, "replica")])
def test_each_patroni_keeps_its_last_voter_in_its_role_after_the_steps(update, behind, role):
    update.closed[behind] = {2, 3}
    error = update.to(members(2, 3), after_steps=lambda: setattr(update, "leader", REPLICA))
    assert f"the {role} of main on {behind} reaches only etcd-1" in error


@pytest.mark.parametrize("accepted", ["other", "main"])
@pytest.mark.parametrize("fault", [{"error": "no answer"}, {"is_stale": True}])
def test_keys_that_cannot_be_read_again_keep_the_voter_unless_accepted(update, accepted, fault):
    update.read_again.side_effect = lambda _: replace(update.read(), **fault)
    error = update.to(members(2, 3, accept_demotion=(accepted,)))
    assert ("because Patroni's keys could not be read" in error) == (accepted != "main")
    assert bool(error) == (accepted != "main")


@pytest.mark.parametrize("address", [PRIMARY, REPLICA])
def test_a_silent_server_keeps_the_voter_even_in_a_pause(update, address):
    update.machines[address].is_down = update.is_paused = True
    assert f"nothing was deleted, because {address} could not be asked" in update.to(members(2, 3))


def test_a_silent_server_without_a_member_key_keeps_no_voter(update):
    update.machines[REPLICA].is_down, update.expired = True, {REPLICA}
    assert not update.to(members(2, 3))
    assert "etcd-1 leaves at the end" in update.summary


def test_a_primary_outside_hosts_keeps_the_voter(update):
    client = replace(CLIENT, delivery=Delivery(MAIN.delivery.servers[1:]))
    assert f"add {PRIMARY} to the client's `hosts`" in update.to(members(2, 3, clients=(client,)))


def test_a_replica_outside_hosts_causes_a_warning(update):
    update.leader = REPLICA
    client = replace(CLIENT, delivery=Delivery(MAIN.delivery.servers[1:]))
    assert not update.to(members(2, 3, clients=(client,)))
    assert "is not in the client's `hosts`" in update.warning("reachability-unchecked")


@pytest.mark.parametrize("trouble", ["firewall", "silence", "unread keys"])
def test_a_voter_that_does_not_serve_is_always_removed(update, trouble):
    update.closed[PRIMARY], update.down = {2, 3}, {1}
    update.machines[PRIMARY].is_down = trouble == "silence"
    if trouble == "unread keys":
        update.read_again.side_effect = lambda _: ScopesReading(error="no answer")
    assert not update.to(members(2, 3))


def test_a_voter_that_stays_but_does_not_serve_is_of_no_use(update):
    update.closed[PRIMARY], update.down = {3, 4}, {2}
    assert "reaches only etcd-1, and not etcd-3 and" in update.to(members(2, 3, 4), (1, 2, 3, 4))


def test_a_real_proxy_causes_a_warning(update):
    update.closed[PRIMARY] = {2, 3}
    update.start_behind_proxy()
    assert not update.to(members(2, 3))
    assert "connects through a proxy" in update.warning("reachability-unchecked")


def test_the_files_of_a_server_speak_for_a_patroni_without_its_own_probe(update):
    update.closed[PRIMARY], update.edit_probe = {2, 3}, lambda probe: replace(probe, member="")
    assert update.to(members(2, 3))


@pytest.mark.parametrize(("closed", "seconds"), [({2, 3}, [320]), ({2}, []), (set(), [])])
def test_it_waits_until_patroni_knows_a_member_that_it_can_reach(update, closed, seconds):
    update.closed[PRIMARY] = closed
    assert not update.to(members(2, 3, 4))
    assert [each.seconds for each in update.waits] == seconds


def test_it_checks_again_after_that_wait(update):
    update.closed[PRIMARY] = {2, 3}
    update.during_wait = lambda: update.closed[PRIMARY].add(4)
    assert f"the primary of main on {PRIMARY} reaches only" in update.to(members(2, 3, 4))


def test_after_a_failed_step_no_server_is_asked_and_no_removal_is_announced(update):
    update.to(members(2, 3, 4), failed=["etcd-access"])
    assert not update.visits
    assert update.summary == JOINED


@pytest.mark.parametrize(("target", "is_refused"), [("etcd-2-tls", False), ("etcd-1**", True)])
def test_a_limited_update_is_checked_only_if_it_may_remove_the_voter(update, target, is_refused):
    update.closed[PRIMARY] = {2, 3}
    assert bool(update.to(members(2, 3), targets=(f"**::{target}",))) == is_refused


@pytest.mark.parametrize("closed", [set(), {2, 3}])
def test_a_package_checks_before_its_last_resource(update, monkeypatch, closed):
    runtime = SimpleNamespace(get_root_resource=lambda: None)
    package = SimpleNamespace(**vars(pulumi) | {"runtime": runtime})
    monkeypatch.setattr(last_reached_voter, "pulumi", package)
    update.closed[PRIMARY] = closed
    assert bool(update.to(members(2, 3))) == bool(closed)
    assert not update.hooked.called
    assert (("pulumi:index:Stash", "etcd-ready") in update.recording.resources) != bool(closed)
    assert ("at the end" in update.summary) != bool(closed)


def test_an_update_without_a_change_makes_no_further_call(update):
    update.closed[PRIMARY] = {2, 3}
    assert not update.with_delivery().to(members(1, 2, 3))
    assert sorted(update.visits) == [PRIMARY, REPLICA]  # Those of the delivery.
    assert (update.probed, update.waits, update.hooked.called) == ([], [], False)
    assert (update.read_again.call_count, update.asked_nodes.call_count) == (0, 0)


def test_a_removal_without_a_firewall_costs_one_visit_of_each_server(update):
    assert not update.to(members(2, 3))
    assert sorted(update.probed) == [(PRIMARY, LOOK), (REPLICA, LOOK)]
    assert update.asked_nodes.call_count == 0


def test_the_delivery_warns_of_each_server_that_cannot_reach_a_new_voter(update):
    update.closed = {PRIMARY: {3}, REPLICA: {4}}
    assert not update.with_delivery().to(members(1, 2, 3, 4))
    assert update.warning("new-voter-unreachable") == (
        f"cluster etcd: {REPLICA} cannot reach etcd-4 ({TIMEOUT}), which has just joined; unless"
        f" that is on purpose, open {ENDPOINTS[4]} for {REPLICA} in each firewall between them"
    )
    assert sorted(update.probed) == [(PRIMARY, WRITE), (REPLICA, WRITE)]


def edit_scope(reading, **changes):
    return replace(reading, scopes=(replace(*reading.scopes, **changes),))


@pytest.mark.parametrize("leader", ["", PRIMARY])
@pytest.mark.parametrize("kept", [slice(None), slice(1, None)])
def test_a_primary_whose_keys_are_absent_for_a_moment_stays_protected(update, leader, kept):
    update.closed[PRIMARY], reading = {2, 3}, update.read()
    now = edit_scope(reading, leader=leader, servers=reading.scopes[0].servers[kept])
    update.read_again.side_effect = lambda _: now
    assert f"the primary of main on {PRIMARY} reaches only" in update.to(members(2, 3))


@pytest.mark.parametrize(("behind", "role"), [(REPLICA, "primary"), (PRIMARY, "replica")])
def test_without_a_leader_key_the_role_of_a_member_counts(update, behind, role):
    update.closed[behind], reading = {2, 3}, update.read()
    former, promoted = reading.scopes[0].servers
    now = edit_scope(reading, leader="", servers=(former, replace(promoted, is_primary=True)))
    update.read_again.side_effect = lambda _: now
    assert f"the {role} of main on {behind} reaches only" in update.to(members(2, 3))


@pytest.mark.parametrize(("listed", "is_refused"), [((1,), True), ((1, 2), False)])
def test_with_use_proxies_a_voter_outside_patronis_hosts_is_of_no_use(update, listed, is_refused):
    update.start_with_use_proxies(*listed)
    error = update.to(members(2, 3))
    assert bool(error) == is_refused
    assert ("`use_proxies` hides etcd-2 and etcd-3" in error) == is_refused
    assert "firewall" not in error
