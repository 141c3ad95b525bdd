"""A review refuses a step that would take the last voter away from a Patroni."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from etcd_component.model import Delivery, User
from etcd_component.observe.clients import reconnects
from etcd_component.plan import recovery
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.delivery import reachability_problems
from etcd_component.plan.delivery.tokens import stopping_voters
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import dangers, update_work
from etcd_component.plan.patroni.departures import find_guarded_removal
from etcd_component.plan.patroni.types import Departure, DepartureKind
from etcd_component.plan.types import UnfinishedDestroy
from etcd_component.resources.review.login_correction import correct_logins
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.delivery import Probe, ProbeFailure, StoredLogin
from etcd_component.shared.protocol.endpoint import Endpoint
from etcd_component.state.records.stack import ResourceRecord
from tests.unit.helpers.clients.firewalls import ENDPOINTS, TIMEOUT
from tests.unit.helpers.clients.simulated_servers import MAIN, PRIMARY, REPLICA
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import node
from tests.unit.plan.delivery.firewalled import observe, world
from tests.unit.resources.delivery.logins import (
    CLIENT,
    QUOTA,
    RESTART,
    adopting,
    edit,
    half_done,
    learner_state,
    model,
    state,
    with_plan,
    with_previous,
)

__all__ = ["world"]

REFUSED, LATE = "step-cuts-off-patroni", "removal-may-cut-off-patroni"
UNCHECKED, DEFERS = "reachability-unchecked", "update-deferred"
REPLACE_THIRD = {"replaced": ("**::etcd-3-member",)}


def review(stack, **run):
    """Return the refusals and warnings that concern reachability."""
    stack = run_stages(observe(stack, **run), CheckStage.STORED_LOGINS, CheckStage.ADVICE)
    codes = {REFUSED, LATE, UNCHECKED, DEFERS}
    return [each for each in (*stack.refusals, *stack.warnings) if each.code in codes]


def of_members(*numbers, **settings):
    made = model(4, **settings)
    instances = tuple(made.instances[seq - 1] for seq in numbers)
    return stack_plan_of(state(), replace(made, instances=instances))


def with_third_member(**settings):
    """Return an update without an edit, whose state has a resource that `--replace` can name."""
    stack = edit(**settings)
    member = ResourceRecord("urn::etcd-3-member", "Command", membership_of="etcd-3")
    return replace(stack, previous=replace(stack.previous, resources=(member,)))


@pytest.mark.parametrize("is_preview", [False, True])
def test_the_removal_of_the_last_reached_voter_is_refused_before_any_step(world, is_preview):
    (refusal,) = review(of_members(1, 2), is_preview=is_preview)
    assert refusal.is_refusal
    assert str(refusal) == (
        "cluster etcd: the removal of etcd-3 could cut Patroni off from etcd, because the primary"
        f" of main on {PRIMARY} reaches only etcd-3, and not etcd-1 and etcd-2 ({TIMEOUT}); first"
        f" open {ENDPOINTS[1]} and {ENDPOINTS[2]} for {PRIMARY} in each firewall between"
        ' them.\n  To accept the demotion, set etcd_accept_demotion: ["main"]'
    )
    assert sorted(world.visits) == [PRIMARY, REPLICA]  # Those that try the logins.


def test_a_replacement_is_not_refused_before_its_join(world):
    (warning,) = review(of_members(1, 2, 4))
    assert (warning.code, warning.is_refusal) == (LATE, False)
    assert "unless Patroni can reach etcd-4 by then" in str(warning)
    assert not review(of_members(1, 2, 4), is_preview=False)


def test_a_replacement_of_all_members_shows_no_firewall_yet(world):
    world.closed[PRIMARY] = set()
    assert not review(of_members(4))


EDITS = {
    "removal": (lambda **more: of_members(1, 2, **more), {}),
    "restart": (lambda **more: edit(**RESTART, **more), {}),
    "change of the endpoint": (lambda **more: edit(last={"node": node("10.10.10.99")}, **more), {}),
    "replacement": (with_third_member, REPLACE_THIRD),
}
each_edit = pytest.mark.parametrize("name", EDITS)


def judged(name, **settings):
    make, run = EDITS[name]
    return review(make(**settings), **run)


def refusal_of(name):
    return [Code(REFUSED, step=f"the {name} of etcd-3")]


def refusal_unless_restart(name):
    return [] if name == "restart" else refusal_of(name)


@each_edit
def test_a_primary_needs_another_voter_throughout(world, name):
    assert judged(name) == refusal_of(name)
    assert judged(name)[0].is_refusal
    assert not judged(name, accept_demotion=("main",))[0].is_refusal
    world.closed[PRIMARY] = {1}
    assert not judged(name)


def behind_firewalls(name, **settings):
    """Return the step, the voters that go and those that remain, of each further departure."""
    make, run = EDITS[name]
    stack = observe(make(**settings), **run)
    found = [each for each in update_work.find_awaited(stack, *stack.clusters) if each.firewalled]
    return {(each.change.value, *each.going, *each.others) for each in found}


def test_a_primary_behind_a_firewall_must_know_another_voter_that_it_reaches(world):
    move = "change of the endpoint"
    world.closed[PRIMARY] = {1}
    restarts = {("restart", "etcd-2", "etcd-3"), ("restart", "etcd-3", "etcd-2")}
    assert behind_firewalls("restart") == restarts
    assert behind_firewalls(move) == {(move, "etcd-3", "etcd-2")}
    assert behind_firewalls("replacement") == {("replacement", "etcd-3", "etcd-2")}
    assert not behind_firewalls("removal")  # It is checked after the joins.
    assert not behind_firewalls("restart", accept_demotion=("main",))

    world.leader = REPLICA
    assert (behind_firewalls("restart"), len(behind_firewalls(move))) == (set(), 1)


def test_a_preview_announces_the_wait_behind_a_firewall(world):
    world.closed[PRIMARY] = {1}
    world.endpoints["etcd-3"] = Endpoint(30, has_changed=True, serving=("etcd-2", "etcd-3"))
    stack = run_stages(observe(EDITS["restart"][0]()), CheckStage.ADVICE)
    assert Code("departure-waits", subject="the restart of etcd-2", seconds=300) in stack.warnings


def test_without_a_firewall_no_departure_is_added(world):
    world.closed[PRIMARY] = set()
    assert not behind_firewalls("restart")


@each_edit
def test_a_replica_needs_a_voter_afterwards(world, name):
    world.leader = REPLICA
    assert judged(name) == refusal_unless_restart(name)


@each_edit
@pytest.mark.parametrize("excuse", ["is_paused", "is_failsafe"])
def test_a_pause_or_the_failsafe_mode_excuses_only_a_restart(world, name, excuse):
    advice = str(*judged(name))
    assert ("patronictl pause" in advice) == ("failsafe_mode" in advice) == (name == "restart")
    setattr(world, excuse, True)
    assert judged(name) == refusal_unless_restart(name)


def test_no_pause_is_advised_under_an_alarm(world):
    world.alarms = {"CORRUPT"}
    advice = str(*judged("restart"))
    assert "patronictl" not in advice
    assert "cannot be paused while etcd takes no writes" in advice


@pytest.mark.parametrize(("alarms", "expected"), [({"NOSPACE"}, []), ((), refusal_of("restart"))])
def test_a_higher_quota_is_exempt_only_under_the_alarm(world, alarms, expected):
    world.alarms = alarms
    assert review(edit(**QUOTA)) == expected


def test_a_removal_beside_the_cure_for_an_alarm_is_not_exempt(world):
    world.alarms = {"NOSPACE"}
    assert review(of_members(1, 2, **QUOTA)) == refusal_of("removal")


def test_a_patroni_that_reaches_no_voter_may_live_on_any_of_them(world):
    world.closed[PRIMARY] = {1, 2, 3}
    assert "reaches no voter, not etcd-1, etcd-2 and etcd-3" in str(*judged("restart"))


def test_a_change_of_another_voter_is_harmless(world):
    world.closed[PRIMARY] = {2, 3}
    assert not any(map(judged, EDITS.keys() - {"restart"}))


def test_a_new_address_that_this_run_leaves_out_is_harmless(world):
    stack = EDITS["change of the endpoint"][0](**RESTART)
    assert not review(stack, targets=("**::etcd-1-*",))


def with_third_plan(stack, **fields):
    members = stack.clusters[0].members
    return with_plan(stack, members={**members, "etcd-3": replace(members["etcd-3"], **fields)})


def test_the_restart_of_one_voter_is_not_called_a_new_address(world):
    assert review(with_third_plan(edit(), restarts=True)) == refusal_of("restart")


def test_a_voter_stops_also_without_new_files():
    def stopping(stack):
        return stopping_voters(stack, *stack.clusters, ())

    assert stopping(edit()) == []
    assert stopping(with_third_plan(edit(), repeats_rollout=True)) == ["etcd-3"]
    assert stopping(in_run(with_third_member(), **REPLACE_THIRD)) == ["etcd-3"]
    assert "etcd-3" in stopping(
        with_third_plan(EDITS["change of the endpoint"][0](), restarts=False)
    )


def test_a_voter_that_is_down_is_not_taken_for_a_firewall(world):
    world.down = {"etcd-1"}
    assert "and not etcd-2 (" in str(*review(edit(**RESTART)))


def test_the_removal_of_a_voter_that_is_down_is_a_recovery(world):
    world.down = {"etcd-3"}
    assert not judged("removal")


def test_a_restart_beside_a_repair_is_refused_and_the_repair_alone_passes(world):
    world.down, world.closed[PRIMARY] = {"etcd-3"}, {2}
    (refusal,) = review(edit(last={"repair": 1}, **RESTART))
    assert refusal == Code(REFUSED, step="the restart of etcd-1")
    assert "To deal with etcd-3 first" in str(refusal)
    assert not review(edit(last={"repair": 1}))


def test_the_repair_of_a_voter_that_serves_is_no_recovery(world):
    assert review(edit(last={"repair": 1})) == refusal_of("restart")


def test_a_silent_server_is_named_once_by_the_check_of_its_login(world):
    world.closed[PRIMARY], world.machines[PRIMARY].is_down = set(), True
    stack = run_stages(observe(of_members(1, 2)), CheckStage.STORED_LOGINS)
    assert [*stack.refusals] == [Code("stored-login-silent")]


def dangers_of(stack, kind):
    (plan,) = stack.clusters
    found = dangers.find(update_work.describe(stack, plan), update_work.gather_facts(stack, plan))
    return [each for each in found if isinstance(each, kind)]


def restore(survivor=""):
    return SimpleNamespace(wanted=SimpleNamespace(survivor=survivor, done_on=()))


def test_beside_the_restore_of_a_writable_cluster_only_a_removal_counts(world):
    def objections(stack):
        stack = with_plan(observe(stack), restore=restore())
        found = dangers_of(stack, dangers.LastVoter)
        return [reachability_problems.object_to(each, "").text for each in found]

    assert not objections(edit(**RESTART))
    assert objections(of_members(1, 2, 4)) == refusal_of("removal")


@pytest.mark.parametrize(
    ("closed", "is_refused"),
    [({3}, True), ({1, 3}, True), ({2, 3}, False), ({1}, False), (set(), False)],
)
def test_a_voter_that_a_cure_moves_cannot_stand_in_for_one_that_moves_with_it(
    world, closed, is_refused
):
    """A Patroni that reaches only the cure's voter loses it with the edit or without."""
    world.closed[PRIMARY] = closed
    stack = observe(edit(**RESTART))
    both = Departure(DepartureKind.NEW_ENDPOINT, ("etcd-1", "etcd-2"), exempt=frozenset({"etcd-1"}))
    facts = update_work.gather_facts(stack, *stack.clusters)
    found = dangers.find(dangers.Work([both], voter_count=5), facts)
    assert [each.step.going for each in found] == ([("etcd-2",)] if is_refused else [])


def test_the_last_reached_voter_stays_although_a_cure_moves_all_others(world):
    stack = observe(edit(**RESTART))
    cured = frozenset({"etcd-1", "etcd-2"})
    step = Departure(DepartureKind.NEW_ENDPOINT, ("etcd-1", "etcd-2", "etcd-3"), exempt=cured)
    facts = update_work.gather_facts(stack, *stack.clusters)
    found = dangers.find(dangers.Work([step], voter_count=3), facts)
    assert [each.step.going for each in found] == [("etcd-3",)]


def test_an_adoption_restarts_voters_too(world):
    stack = adopting()
    stack = having_seen(
        with_previous(stack, instances={}), patroni={"etcd": PatroniView(world.read())}
    )
    assert review(stack) == refusal_of("restart")


def test_a_half_done_restart_holds_up_no_repair(world):
    world.down, world.closed[PRIMARY] = {"etcd-3"}, {2}
    stack = half_done(edit(last={"repair": 1}, **RESTART))
    (warning,) = review(stack)
    assert (warning.code, warning.is_refusal) == (DEFERS, False)
    deferral = correct_logins(observe(stack, is_preview=False)).clusters[0].deferral
    assert (deferral.serving, deferral.problem) == ({"etcd-1", "etcd-2"}, Code(DEFERS))
    assert review(stack, saved_plan=True) == [Code(REFUSED)]


def without_probe(world, address):
    """Let a server answer with an error, and so without a probe."""
    serve = world._serve

    def fail(asked, request):
        report = serve(asked, request)
        return (
            replace(report, probes=(), programs=(), error="no room") if asked == address else report
        )

    world.closed[PRIMARY], world._serve = set(), fail


@each_edit
@pytest.mark.parametrize("address", [PRIMARY, REPLICA])
def test_a_server_that_cannot_probe_blocks_while_its_member_has_a_key(world, name, address):
    without_probe(world, address)
    is_harmless = (name, address) == ("restart", REPLICA)
    assert judged(name) == ([] if is_harmless else [Code(REFUSED)])
    assert is_harmless or f"{address} could not be asked" in str(*judged(name))
    assert all(not each.is_refusal for each in judged(name, accept_demotion=("main",)))
    world.expired, world.leader = {address}, ""
    assert not judged(name)


@each_edit
def test_a_real_proxy_causes_only_a_warning(world, name):
    world.start_behind_proxy()
    found = judged(name)
    assert found == ([] if name == "restart" else [Code(UNCHECKED)])
    assert all(not each.is_refusal and "connects through a proxy" in str(each) for each in found)


def test_a_replica_outside_hosts_causes_only_a_warning(world):
    world.leader = REPLICA
    client = replace(CLIENT, delivery=Delivery(MAIN.delivery.servers[1:]))
    (warning,) = judged("removal", clients=(client,))
    assert (warning.code, warning.is_refusal) == (UNCHECKED, False)


@pytest.mark.parametrize(("staying", "is_refused"), [((4,), True), ((3, 4), False)])
def test_no_new_voter_saves_a_patroni_with_use_proxies(world, staying, is_refused):
    world.start_with_use_proxies(1, 2, 3)
    found = review(of_members(*staying))
    assert found == [Code(REFUSED)] * is_refused
    assert all("`use_proxies` hides etcd-4 from it" in str(each) for each in found)


def test_a_voter_with_a_new_address_does_not_cover_a_restart_under_use_proxies(world):
    world.start_with_use_proxies(2, 3)
    assert not judged("restart")
    assert not judged("change of the endpoint")
    assert judged("change of the endpoint", **RESTART) == [
        Code(REFUSED, step="the restart of etcd-2")
    ]


@each_edit
def test_use_proxies_with_unknown_endpoints_is_refused(world, name):
    world.start_with_use_proxies(1, 2, 3, is_assumed=True)
    (refusal, *_) = judged(name)
    assert (refusal.code, refusal.is_refusal) == (REFUSED, True)
    assert "its files have changed since; first delete any `use_proxies`" in str(refusal)


def test_a_server_with_wrong_files_is_judged_after_their_correction(world):
    failures = tuple(ProbeFailure(ENDPOINTS[seq], "not trusted", True) for seq in (1, 2, 3))
    machine, serve = world.machines[PRIMARY], world._serve
    machine.stored = machine.loaded = ("main", "outdated")

    def serve_wrong_files(address, request):
        report = serve(address, request)
        if address != PRIMARY or machine.loaded == ("main", "old") or not report.probes:
            return report
        login = StoredLogin(report.probes[0].member, False, "not trusted", is_rejected=True)
        return replace(report, probes=(Probe((), failures, login.member),), stored_logins=(login,))

    world._serve = serve_wrong_files
    stack = observe(edit(**RESTART), is_preview=False)
    assert not run_stages(stack, CheckStage.STORED_LOGINS).refusals
    refusals = run_stages(correct_logins(stack), CheckStage.CORRECTED_LOGINS).refusals
    assert [*refusals] == refusal_of("restart")


@pytest.mark.parametrize("is_preview", [False, True])
def test_the_review_of_an_update_without_a_change_visits_no_server(world, is_preview):
    assert (review(edit(), is_preview=is_preview), world.visits) == ([], [])


def test_only_an_ordinary_removal_beside_a_patroni_with_hosts_is_guarded():
    def is_guarded(stack):
        return bool(find_guarded_removal(stack, *stack.clusters))

    removal = of_members(1, 2)
    assert is_guarded(removal)
    assert not is_guarded(edit(last={"lost": True}))
    assert not is_guarded(EDITS["change of the endpoint"][0]())
    assert not is_guarded(of_members(1, 2, clients=(replace(CLIENT, delivery=None),)))
    assert not is_guarded(with_plan(removal, restore=restore()))
    recovering = with_plan(removal, pki=replace(removal.clusters[0].pki, expired_ca=Mock()))
    assert is_guarded(recovering)
    down = PatroniView(ScopesReading(), down=frozenset({"etcd-3"}))
    assert not is_guarded(having_seen(recovering, patroni={"etcd": down}))
    assert not is_guarded(with_plan(removal, unfinished_destroy=UnfinishedDestroy((), ())))
    assert not is_guarded(in_run(removal, is_update=False))


def with_wrong_login(world):
    """Let etcd reject the primary's login, in files that no update may correct."""
    serve = world._serve

    def reject(address, request):
        report = serve(address, request)
        if address != PRIMARY:
            return report
        logins = (StoredLogin(each.member, False, "wrong", True) for each in report.stored_logins)
        programs = (replace(each, is_foreign=True) for each in report.programs)
        return replace(report, stored_logins=(*logins,), programs=(*programs,))

    world._serve = reject


@pytest.mark.parametrize("changes", [{"revoked": ("1f",)}, {"users": (User("app", ()),)}])
def test_a_patroni_that_could_open_no_new_connection_keeps_its_old_ones(world, changes):
    def objection(**settings):
        stack = observe(edit(**changes, **settings), is_preview=False)
        return reconnects.find_objection(stack, stack.clusters[0], restarts=False)

    assert not objection()
    world.closed[PRIMARY] = {1, 2, 3}
    assert f"{ENDPOINTS[3]} for {PRIMARY} in each firewall" in objection()
    assert not objection(accept_demotion=("main",))
    with_wrong_login(world)
    assert "could cut Patroni off" not in objection()  # The check of the login names the fault.


def interruptions(stack, **run):
    stack = observe(stack, **run)
    return update_work.describe(stack, *stack.clusters).ordinary


@pytest.mark.usefixtures("world")
@each_edit
def test_each_voter_is_interrupted_in_one_way(name):
    make, run = EDITS[name]
    assert [
        each.change.value for each in interruptions(make(), **run) if "etcd-3" in each.going
    ] == [name]


def test_the_removal_of_a_voter_that_is_down_interrupts_nothing(world):
    world.down = {"etcd-3"}
    assert interruptions(of_members(1, 2)) == []


@pytest.mark.usefixtures("world")
def test_a_moved_or_promoted_voter_arrives_before_a_removal():
    moved = model(last={"node": node("10.10.10.99")})
    for before, after in ((state(), moved), (learner_state(), model())):
        stack = stack_plan_of(before, replace(after, instances=after.instances[1:]))
        stack = with_third_plan(stack, was_hidden=False)
        last = interruptions(stack)[-1]
        assert (str(last), last.unprobed) == ("the removal of etcd-1", ("etcd-3",))


def test_an_update_warns_at_once_of_all_but_a_removal(world):
    world.start_behind_proxy()
    assert review(EDITS["change of the endpoint"][0](), is_preview=False) == [Code(UNCHECKED)]
    assert not review(of_members(1, 2), is_preview=False)


def test_a_wrong_login_does_not_hide_a_firewall(world):
    with_wrong_login(world)
    assert judged("removal") == refusal_of("removal")


@pytest.mark.usefixtures("world")
def test_an_objection_names_only_the_servers_of_its_scope():
    stack = observe(of_members(1, 2))
    (plan,) = stack.clusters
    facts = update_work.gather_facts(stack, plan)
    own = next(each for each in facts.reach.reaches if each.address == PRIMARY)
    other = replace(own, scope=replace(own.scope, prefix="/pg/other/"), address="elsewhere")
    facts = replace(facts, reach=replace(facts.reach, reaches=[own, other]))
    found = dangers.find(update_work.describe(stack, plan), facts)
    texts = [reachability_problems.object_to(each, "").text for each in found]
    assert ["elsewhere" in each for each in texts] == [False, True]


def test_a_wrong_login_is_objected_to_unless_the_update_only_restores_the_stacks_own(
    world, monkeypatch
):
    with_wrong_login(world)
    stack = observe(edit(**RESTART))

    def objections(**steps):
        monkeypatch.setattr(recovery, "classify", lambda *_: recovery.ClassifiedSteps(**steps))
        return dangers_of(stack, dangers.FailingLogins)

    assert objections(is_cure=True)
    assert not objections(restores_login=True)
