"""Which voters are probed, whose probe counts, and what follows from it."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_component.plan.delivery import reachability, reachability_problems
from etcd_component.plan.delivery.reachability_types import (
    Obstacle,
    Reach,
    Reachability,
    RemovalCheck,
    Unchecked,
)
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.patroni.known_members import compute_wait_after_check
from etcd_component.plan.patroni.types import Departure, DepartureKind
from etcd_component.plan.types import MemberAction
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.delivery import (
    ClientProgram,
    DeliveryReport,
    Probe,
    ProbeFailure,
)
from etcd_component.shared.protocol.endpoint import Endpoint
from etcd_component.state.last_update import parse
from tests.unit.helpers.clients.firewalls import ENDPOINTS, TIMEOUT
from tests.unit.helpers.clients.simulated_servers import PREFIX, PRIMARY, REPLICA
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.state.half_done import EMPTY
from tests.unit.resources.delivery.logins import edit, learner_state, model, state

VOTERS = {f"etcd-{seq}": ENDPOINTS[seq] for seq in (1, 2, 3)}
LEADER = Server("db-1", is_primary=True, hosts=(PRIMARY,))
SCOPE = Scope(PREFIX, servers=(LEADER,), leader=LEADER.name)
KEY = f"{PREFIX}members/{LEADER.name}"
REMOVAL = Departure(
    DepartureKind.REMOVAL,
    going=("etcd-3",),
    others={"etcd-1": None, "etcd-2": None},
)


def failure(seq, **fields):
    return ProbeFailure(ENDPOINTS[seq], TIMEOUT, **fields)


def probe(reached, failed=(), member=KEY, **fields):
    endpoints = tuple(ENDPOINTS[seq] for seq in reached)
    return Probe(endpoints, tuple(map(failure, failed)), member, **fields)


def report(*probes, **fields):
    return DeliveryReport("main", probes=probes, **fields)


def reach(reached, failed=(), unlisted=()):
    names, unlisted = (tuple(f"etcd-{seq}" for seq in each) for each in (reached, unlisted))
    failures = {f"etcd-{seq}": failure(seq) for seq in failed}
    return Reach(SCOPE, True, PRIMARY, names, failures, unlisted, bool(unlisted))


def unchecked(obstacle):
    return Unchecked(SCOPE, LEADER.name, obstacle, PRIMARY)


def judge(reports, scope=SCOPE, **others):
    clients = {"main": PREFIX} | {name: f"/pg/{name}/" for name in others}
    view = LoginsView(
        ScopesReading((scope,)),
        reports={"main": reports, **others},
        prefixes=clients,
        listed=[*reports],
    )
    return reachability.from_probes(view, VOTERS)


def test_only_voters_with_a_recorded_url_are_probed():
    (plan,) = stack_plan_of(learner_state(), model(last={"learner": True})).clusters
    assert [*reachability.endpoints_before(plan)] == ["etcd-1", "etcd-2"]
    records = plan.previous.instances
    without_url = {**records, "etcd-1": replace(records["etcd-1"], config=None)}
    plan = replace(plan, previous=replace(plan.previous, instances=without_url))
    assert [*reachability.endpoints_before(plan)] == ["etcd-2"]


def test_before_a_removal_a_voter_that_stays_is_probed_at_its_new_endpoint():
    grown = model(4)
    first, second, _, fourth = grown.instances
    moved = replace(second, node=fourth.node)
    (plan,) = stack_plan_of(state(), replace(grown, instances=(first, moved))).clusters
    expected = VOTERS | {"etcd-2": ENDPOINTS[4]}
    assert reachability.endpoints_before_removal(plan, REMOVAL) == expected


def test_a_learner_is_no_new_voter_and_an_adoption_has_none():
    (grown,), (with_learner,) = (edit(size=4, last={"learner": e}).clusters for e in (False, True))
    assert reachability.endpoints_of_new_voters(grown) == {"etcd-4": ENDPOINTS[4]}
    assert not reachability.endpoints_of_new_voters(with_learner)
    adoption = replace(grown, adoption=SimpleNamespace(is_pending=True, found=object()))
    assert not reachability.endpoints_of_new_voters(adoption)


def test_a_scope_that_never_had_a_primary_gets_none():
    reading = ScopesReading((Scope(PREFIX, servers=(Server("db-2"),)),))
    assert reachability.assume_primaries(reading, ScopesReading()) == reading


def test_a_primary_whose_keys_have_expired_is_taken_from_the_earlier_reading():
    replica = Server("db-2", hosts=(REPLICA,))
    now, earlier = Scope(PREFIX, servers=(replica,)), replace(SCOPE, servers=(replica, LEADER))
    found = reachability.assume_primaries(ScopesReading((now,)), ScopesReading((earlier,)))
    assert found.scopes == (earlier,)


@pytest.mark.parametrize(
    ("tried", "expected"),
    [
        (probe([1], [2], uses_proxies=True), reach([1], [2], unlisted=[3])),
        (probe([], [2], uses_proxies=True), reach([], [2], unlisted=[1, 3])),
        (probe([1], [2]), reach([1], [2])),
    ],
)
def test_only_use_proxies_hides_the_voters_that_were_not_tried(tried, expected):
    assert judge({PRIMARY: report(tried)}).reaches == [expected]


@pytest.mark.parametrize(
    ("failing", "blamed"),
    [
        pytest.param([PRIMARY, "other"], [PRIMARY], id="the server that it advertises"),
        pytest.param(["other"], ["other"], id="a server that no member advertises"),
        pytest.param([REPLICA], [], id="the server of another member"),
    ],
)
def test_a_missing_probe_is_blamed_on_each_failing_server_that_may_run_patroni(failing, blamed):
    scope = replace(SCOPE, servers=(LEADER, Server("db-2", hosts=(REPLICA,))))
    refusing = report(probe([1]), error="nothing was written", programs=(ClientProgram(),))
    reports = {"unused": report(), "refusing": refusing}
    reports |= {address: report(error="no answer") for address in failing}
    seen = judge(reports, scope, second={"elsewhere": report(error="no answer")})
    found = [(each.obstacle, each.address) for each in seen.unchecked if each.is_primary]
    expected = [(Obstacle.SERVER_FAILS, address) for address in blamed]
    assert found == (expected or [(Obstacle.UNLISTED_PRIMARY, PRIMARY)])


@pytest.mark.parametrize(
    ("tried", "is_real"),
    [
        pytest.param(probe([4], uses_proxies=True), True, id="a proxy"),
        pytest.param(probe([], [4], uses_proxies=True), True, id="a proxy that is down"),
        pytest.param(probe([1, 4], uses_proxies=True), True, id="a proxy beside a member"),
        pytest.param(probe([1], [4], uses_proxies=True), False, id="a former member"),
        pytest.param(probe([4]), False, id="no `use_proxies`"),
    ],
)
def test_a_real_proxy_is_told_from_members(tried, is_real):
    assert reachability.has_real_proxy(tried, VOTERS.values()) is is_real


@pytest.mark.parametrize(("is_running", "address"), [(True, REPLICA), (False, PRIMARY)])
def test_the_server_where_patroni_runs_counts_before_the_advertised_one(is_running, address):
    program = ClientProgram(is_running=is_running, name=LEADER.name, prefix=PREFIX)
    reports = {REPLICA: report(probe([2]), programs=(program,)), PRIMARY: report(probe([1]))}
    for ordered in (reports, dict(reversed(reports.items()))):
        assert [each.address for each in judge(ordered).reaches] == [address]


def test_patronis_own_probe_counts_before_that_of_another_program():
    other, own = probe([1, 2, 3], member=""), probe([1], [2, 3])
    assert judge({PRIMARY: report(other, own)}).reaches == [reach([1], [2, 3])]


def test_the_proxies_of_another_patroni_say_nothing_about_this_one():
    seen = judge({PRIMARY: report(probe([1], member="another", uses_proxies=True))})
    assert (seen.reaches, seen.unchecked) == (
        [],
        [Unchecked(SCOPE, LEADER.name, Obstacle.NOT_IN_HOSTS)],
    )


def test_a_voter_that_is_down_is_neither_reached_nor_missed():
    seen = Reachability([reach([1, 2], failed=[3, 4], unlisted=[5, 6])])
    assert seen.without({"etcd-2", "etcd-4", "etcd-6"}).reaches == [reach([1], [3], [5])]


@pytest.mark.parametrize(
    ("seen", "serving", "waits"),
    [
        pytest.param(reach([2, 3], [1]), VOTERS, True, id="only the young voter stays"),
        pytest.param(reach([2, 3], [1], [4]), VOTERS, False, id="it would never learn"),
        pytest.param(reach([3], [1, 2]), VOTERS, False, id="it reaches none that stays"),
        pytest.param(reach([2, 3]), VOTERS, False, id="no firewall"),
        pytest.param(reach([2], [1, 3]), VOTERS, False, id="it does not use the one that goes"),
        pytest.param(reach([2, 3], [1]), ["etcd-1", "etcd-2"], False, id="that one is down"),
    ],
)
def test_a_removal_waits_until_patroni_knows_a_voter_that_it_reaches(seen, serving, waits):
    endpoints = {"etcd-1": Endpoint(1000, serving=tuple(serving)), "etcd-2": Endpoint(10)}
    check = RemovalCheck(REMOVAL, Reachability([seen]), endpoints)
    assert (compute_wait_after_check(REMOVAL, check) is not None) is waits


def test_only_the_server_that_misses_the_new_voter_gets_a_warning():
    (plan,) = edit(size=4).clusters
    failures = {PRIMARY: [failure(1)], REPLICA: [failure(4)]}
    (warning,) = reachability_problems.warn_of_new_voters(plan, failures)
    assert f"{REPLICA} cannot reach etcd-4 ({TIMEOUT}), which has just joined" in str(warning)


@pytest.mark.parametrize(
    ("failures", "are_proxies", "begins"),
    [
        ([failure(1, is_connected=True), failure(2)], False, f"open {ENDPOINTS[2]} for {PRIMARY}"),
        ([failure(1)], True, "make sure that the proxy runs, and open"),
        ([failure(1, is_connected=True)], False, "the port is open, so check"),
        ([ProbeFailure("db:2379", "", is_unresolved=True)], False, "make db resolvable"),
    ],
)
def test_the_advice_depends_on_how_far_the_connection_got(failures, are_proxies, begins):
    advice = reachability_problems.advise_on_failures(PRIMARY, failures, are_proxies=are_proxies)
    assert str(advice).startswith(begins)


def test_a_learner_that_is_adopted_is_not_probed():
    (plan,) = stack_plan_of(parse(EMPTY), model(last={"learner": True})).clusters
    adopted = {name: replace(e, action=MemberAction.ADOPT) for name, e in plan.members.items()}
    assert [*reachability.endpoints_before(replace(plan, members=adopted))] == ["etcd-1", "etcd-2"]


def test_no_new_voter_is_awaited_for_a_patroni_that_was_not_checked():
    step = Departure(DepartureKind.REMOVAL, ("etcd-3",), unprobed=("etcd-4",))
    assert reachability.is_decided_later(step, reach([3], [1, 2]))
    assert not reachability.is_decided_later(step, unchecked(Obstacle.SERVER_FAILS))


def test_an_accepted_demotion_excludes_the_unchecked_patronis_too():
    seen = Reachability([reach([1])], [unchecked(Obstacle.REAL_PROXY)])
    assert (seen.excluding([]), seen.excluding([PREFIX])) == (seen, Reachability([], []))


@pytest.mark.parametrize(
    ("obstacle", "voters", "warnings"),
    [
        (Obstacle.REAL_PROXY, ("etcd-3",), 1),
        (Obstacle.REAL_PROXY, (), 0),
        (Obstacle.SERVER_FAILS, ("etcd-3",), 0),
    ],
)
def test_only_what_no_check_can_see_is_warned_of_if_a_serving_voter_goes(
    obstacle, voters, warnings
):
    step, seen = (
        Departure(DepartureKind.REMOVAL, voters),
        Reachability([], [unchecked(obstacle)]),
    )
    assert len([*reachability_problems.warn_of_unseen(*edit().clusters, step, seen)]) == warnings


@pytest.mark.parametrize(
    ("patroni", "begins"),
    [
        (reach([1], [2]), "open "),
        (reach([1], unlisted=[2]), "delete any `use_proxies`"),
        (unchecked(Obstacle.SERVER_FAILS), "follow what "),
    ],
)
def test_the_advice_depends_on_why_patroni_is_endangered(patroni, begins):
    assert str(reachability_problems.advise_all([patroni])).startswith(begins)


def test_a_voter_that_goes_is_no_fallback():
    closed = {"etcd-3": ProbeFailure("10.10.10.12:2379", "connection refused")}
    reach = Reach(Scope("/pg/main/"), True, "10.0.9.1", ("etcd-1", "etcd-2"), closed)
    assert reach.fallbacks(["etcd-1"]) == ("etcd-2",)
