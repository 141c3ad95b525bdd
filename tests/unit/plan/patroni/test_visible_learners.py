"""An update is refused if it stops a voter while Patroni can pick a learner."""

import functools
from dataclasses import replace

import pytest

from etcd_component.etcd_api.hidden_urls import UrlForm
from etcd_component.etcd_api.members import Member
from etcd_component.observe.clients import patroni, scopes, stored_logins
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.types import MemberAction, MovePlan, Removal
from etcd_component.resources.review import observation
from etcd_component.shared.adoption.found import Access, Found
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.state.last_update import parse
from etcd_component.state.records.stack import ResourceRecord
from tests.unit.helpers.clients.moving import machine, store
from tests.unit.helpers.clients.simulated_servers import MAIN
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, record
from tests.unit.helpers.state.half_done import exported
from tests.unit.helpers.state.learners import learners_advertising
from tests.unit.helpers.state.states import state

KEYS = ScopesReading((Scope("/pg/main/", name="main", servers=(Server("db1"),)),))
RESTART, PATRONI = {"election_timeout": 2000}, {"clients": (MAIN,)}
ALL_VOTERS = "etcd-1, etcd-2 and etcd-3"


def with_learner(fields=None, **settings):
    return with_instance(cluster(4, **settings), 4, **{"learner": True} | (fields or {}))


def running(entry, **fields):
    return replace(ObservedMember.from_entry(entry), **{"error": "", "version": "3.6.16"} | fields)


FOURTH = cluster(4).instances[3]
DECLARED = running(Member(4, "etcd-4", (FOURTH.peer_url,), (FOURTH.client_url,), is_learner=True))
BY_HAND = running(Member(255, "by-hand", ("https://a:2380",), ("https://a:2379",), is_learner=True))


@functools.cache
def visible():
    """The state of an earlier release, which left the declared learner visible."""
    with learners_advertising(UrlForm.REAL):
        return state(record(with_learner()))


def update(before, after):
    """Plan an update from a model, or from the state that a function returns."""
    return stack_plan_of(before() if callable(before) else parse(exported(before)), after)


def with_plan(stack, **fields):
    return replace(stack, clusters=(replace(*stack.clusters, **fields),))


def with_member(stack, name, **fields):
    members = stack.clusters[0].members
    return with_plan(stack, members={**members, name: replace(members[name], **fields)})


def refusals(stack, *learners, keys=KEYS):
    if not stack.observed.patroni:
        stack = having_seen(stack, patroni={"etcd": PatroniView(keys, learners=learners)})
    found = run_stages(stack, CheckStage.STORED_LOGINS).refusals
    return [each for each in found if each == Code("patroni-can-pick-learner")]


def refusal_of(voters, learner="etcd-4"):
    return [Code("patroni-can-pick-learner", voters=voters, learner=learner)]


@pytest.mark.parametrize(
    ("after", "voters"), [(cluster(3, **RESTART), ALL_VOTERS), (cluster(2), "etcd-3")]
)
def test_a_restart_or_removal_beside_an_unmanaged_learner_is_refused(after, voters):
    found = refusals(update(cluster(3), after), BY_HAND)
    assert found == refusal_of(voters, "by-hand")
    assert "`etcdctl member remove ff`" in str(*found)


@pytest.mark.parametrize(
    "learner",
    [
        replace(BY_HAND, version="3.5.35"),
        replace(BY_HAND, error="no answer"),
        running(replace(BY_HAND.listed, is_hidden=True)),
    ],
    ids=["3.5", "stopped", "hidden"],
)
def test_a_harmless_learner_passes(learner):
    assert refusals(update(cluster(3), cluster(3, **RESTART)), learner) == []


def test_an_update_that_stops_no_voter_passes():
    assert refusals(update(cluster(3), cluster(4)), BY_HAND) == []
    limited = in_run(update(with_learner(), with_learner(**RESTART)), targets=("**::etcd-4-*",))
    assert refusals(limited, DECLARED) == []


def test_only_a_running_patroni_without_a_pause_or_an_acceptance_is_at_risk():
    stack = update(cluster(3, **PATRONI), cluster(3, **PATRONI, **RESTART))
    assert refusals(stack, BY_HAND, keys=ScopesReading()) == []
    paused = replace(*KEYS.scopes, servers=(Server("db1", is_paused=True),), is_paused=True)
    assert refusals(stack, BY_HAND, keys=ScopesReading((paused,))) == []
    assert (
        refusals(update(cluster(3), cluster(3, accept_demotion=("main",), **RESTART)), BY_HAND)
        == []
    )


@pytest.mark.parametrize("version", ["3.5.33", "3.6.14"])
def test_a_learner_that_joins_passes(version):
    stack = update(cluster(3, version=version), with_learner(version=version, **RESTART))
    assert refusals(stack) == []


def test_an_upgrade_beside_a_visible_learner_of_3_5_passes():
    stack = update(with_learner(version="3.5.33"), with_learner(version="3.6.14"))
    assert refusals(stack, replace(DECLARED, version="3.5.33")) == []


def test_a_visible_learner_must_be_hidden_before_a_downgrade():
    found = refusals(update(visible, with_learner(version="3.5.33")), DECLARED)
    assert found == refusal_of(ALL_VOTERS)
    assert "without the edit that stops a voter" in str(*found)


ENDING_THE_DANGER = {
    "hidden": (visible, with_learner(**RESTART)),
    "promoted": (visible, cluster(4, **RESTART)),
    "lost": (visible, with_learner({"lost": True}, **RESTART)),
    "resumed-join": (cluster(3), cluster(4, **RESTART)),
}


@pytest.fixture(params=ENDING_THE_DANGER)
def ending(request):
    return update(*ENDING_THE_DANGER[request.param])


def test_a_learner_that_is_dealt_with_before_the_restarts_passes(ending):
    assert refusals(ending, DECLARED) == []


def test_a_move_comes_too_early_for_that(ending):
    move = MovePlan(begins=False, is_pending=True, expects_data_from="")
    found = refusals(with_member(ending, "etcd-2", move=move), DECLARED)
    assert found == refusal_of("etcd-2")


def test_a_replacement_comes_too_early_for_that(ending):
    step = ResourceRecord("urn::etcd-2-member", "Command", membership_of="etcd-2")
    stack = replace(ending, previous=replace(ending.previous, resources=(step,)))
    stack = in_run(stack, replaced=("**::etcd-2-member",))
    assert refusals(stack, DECLARED) == refusal_of("etcd-2")


def test_an_update_that_leaves_the_learner_out_does_not_deal_with_it(ending):
    assert refusals(in_run(ending, targets=("**::etcd-1-*",)), DECLARED) == refusal_of("etcd-1")
    skipping = with_member(ending, "etcd-4", action=MemberAction.SKIP)
    assert refusals(skipping, DECLARED) == refusal_of(ALL_VOTERS)


def test_a_higher_quota_hides_the_learner_too_late_and_so_passes_only_as_a_cure():
    stack = update(visible, with_learner(**PATRONI, quota_bytes=2**34))
    found = refusals(stack, DECLARED)
    assert found == refusal_of(ALL_VOTERS)
    assert "without the edit that stops a voter" in str(*found)
    full = PatroniView(KEYS, learners=(DECLARED,), alarms={"NOSPACE"}, raises_quota=True)
    assert refusals(having_seen(stack, patroni={"etcd": full})) == []


def test_a_half_done_restart_beside_a_visible_learner_needs_a_pause():
    stack = update(visible, with_learner(**RESTART))
    previous = replace(stack.clusters[0].previous, under_way=frozenset({Operation.RESTART}))
    stack = with_plan(stack, previous=previous, hides_learners_first=False)
    assert "patronictl pause --wait" in str(*refusals(stack, DECLARED))


def test_a_voter_leaves_after_the_hiding_unless_a_recovery_postpones_that():
    after = replace(with_learner(**PATRONI), instances=with_learner().instances[1:])
    stack = update(visible, after)
    assert refusals(stack, DECLARED) == []
    assert refusals(with_plan(stack, hides_learners_first=False), DECLARED) == []
    repairing = update(visible, with_instance(after, 2, repair=1))
    assert refusals(repairing, DECLARED) == refusal_of("etcd-1 and etcd-2")


def test_a_learner_leaves_only_after_the_restarts():
    found = refusals(update(with_learner(**PATRONI), cluster(3, **PATRONI, **RESTART)), DECLARED)
    assert found == refusal_of(ALL_VOTERS)
    assert "first remove etcd-4 in an update of its own" in str(*found)
    assert refusals(update(with_learner(**PATRONI), cluster(3, **PATRONI)), DECLARED) == []


def test_the_learner_of_an_abandoned_join_is_removed_first():
    removal = Removal("etcd-4", FOURTH.peer_url, through="etcd-1")
    stack = with_plan(update(cluster(3), cluster(3, **RESTART)), unjoined_removals=(removal,))
    assert refusals(stack, DECLARED) == []


@pytest.fixture
def _etcd_lists_a_learner(monkeypatch):
    def view(*_, with_learners=False, **__):
        return PatroniView(KEYS, learners=(BY_HAND,) if with_learners else ())

    monkeypatch.setattr(scopes, "read_view", view)


@pytest.mark.usefixtures("_etcd_lists_a_learner")
@pytest.mark.parametrize(
    ("before", "after", "is_preview"),
    [
        (cluster(3), cluster(2), False),
        (cluster(3), cluster(3, **RESTART), False),
        (cluster(3), cluster(3, **RESTART), True),
        (cluster(3, **PATRONI), cluster(3, **PATRONI, **RESTART), True),
        (with_learner(), cluster(4, **RESTART), True),
    ],
)
def test_the_learners_are_queried_if_a_voter_stops(before, after, is_preview):
    stack = in_run(update(before, after), is_preview=is_preview)
    assert patroni.observe(stack)["etcd"].learners == (BY_HAND,)


@pytest.mark.usefixtures("_etcd_lists_a_learner")
def test_an_update_without_a_change_asks_only_if_a_node_shows_a_restart(monkeypatch):
    stack = update(cluster(3, **PATRONI), cluster(3, **PATRONI))
    assert patroni.observe(stack) == {}
    monkeypatch.setattr(stored_logins, "find_pending_restarts", lambda _: ["etcd-1"])
    monkeypatch.setattr(stored_logins, "observe", lambda _: {})
    assert refusals(observation.try_patroni_logins(stack)) == refusal_of("etcd-1", "by-hand")


@pytest.mark.parametrize(("is_declared", "count"), [(False, 1), (True, 0)])
def test_an_adoption_finds_the_learner_on_its_node(monkeypatch, is_declared, count):
    version, listed = "3.6.16", DECLARED.listed if is_declared else BY_HAND.listed
    found = Found(
        700, version=version, member_id=listed.id, members=(listed,), access=Access(is_listed=True)
    )
    answer = machine(replace(store({}), scopes=KEYS.scopes))
    monkeypatch.setattr(patroni.patroni_scopes, "read", lambda *_: [answer])
    stack = update(visible, with_learner())
    for name in stack.clusters[0].members:
        stack = with_member(stack, name, action=MemberAction.ADOPT)
    seen = patroni.read_before_adoption(with_learner(), {"etcd-4": found})
    assert len(refusals(having_seen(stack, patroni={"etcd": seen}))) == count
