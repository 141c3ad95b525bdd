"""An update waits before it takes away the last member that Patroni is sure to know."""

from dataclasses import replace
from unittest.mock import Mock, patch

import pytest

from etcd_component.advice.message import Rank
from etcd_component.etcd_api.members import CORRUPT, NOSPACE
from etcd_component.observe.clients import known_members as observer
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import departures, known_members
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.endpoint import Endpoint
from etcd_component.state.records.stack import ResourceRecord
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.demotions import grown, of_members, scope
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import node

ALL = ("etcd-1", "etcd-2", "etcd-3")
YOUNG = Endpoint(30, serving=ALL)
MAIN = ScopesReading((scope(),))


def announced(after, *, founders=1, reading=MAIN, second=YOUNG, third=YOUNG, tainted=(), **view):
    seen = {name: each for name, each in (("etcd-2", second), ("etcd-3", third)) if each}
    stack = stack_plan_of(grown(founders), after)
    members = [ResourceRecord(e, "Command", tainted=True, membership_of=e) for e in tainted]
    stack = having_seen(
        replace(stack, previous=replace(stack.previous, resources=tuple(members))),
        patroni={"etcd": PatroniView(reading, **view)},
    )
    with patch.object(observer, "ask_members", lambda _, e: {n: seen[n] for n in seen if n in e}):
        stack = observer.observe_for_preview(in_run(stack, is_preview=True))
    return [*known_members.warn_of_waits(stack)]


def awaited(before, after, **changes):
    stack = stack_plan_of(before, after)
    plan = replace(*stack.clusters, **changes)
    return [each for each in departures.find_all(stack, plan) if each.may_need_wait]


def waits(**values):
    return Code("departure-waits", **values)


def with_first(model, **fields):
    first, *others = model.instances
    return replace(model, instances=(replace(first, **fields), *others))


THREE, WITHOUT_FIRST = of_members(1, 2, 3), of_members(2, 3)
MORE_QUOTA = {"quota_bytes": 2 * THREE.settings.quota_bytes}
EDITS = {
    "removal": WITHOUT_FIRST,
    "restart": of_members(1, 2, 3, log_level="debug"),
    "rejoin": with_first(THREE, rejoin=1),
    "change of the endpoint": with_first(THREE, node=node("10.10.10.99")),
}


@pytest.mark.parametrize("change", EDITS)
def test_the_only_known_member_stays_until_another_is_old_enough(change):
    after = EDITS[change]
    assert announced(after) == [waits(subject=f"the {change} of etcd-1", seconds=300)]
    assert announced(after) == [Code("patroni-in-scopes", names="main")]
    assert waits(seconds=1) in announced(after, third=replace(YOUNG, age=329))
    assert not announced(after, third=replace(YOUNG, age=330))
    assert not announced(after, founders=3)
    assert not announced(after, reading=ScopesReading())


def test_pulumi_replaces_the_only_known_member_once_another_is_old_enough():
    wait = waits(subject="the replacement of etcd-1", seconds=300)
    assert announced(THREE, tainted=["etcd-1"]) == [wait]
    assert not announced(THREE, tainted=["etcd-1"], third=replace(YOUNG, age=330))
    assert not announced(THREE, tainted=["etcd-1"], founders=3)
    assert not announced(THREE, tainted=["etcd-2"])


def test_a_rejoin_that_is_a_recovery_does_not_wait():
    assert not announced(EDITS["rejoin"], down=frozenset({"etcd-1"}))
    assert announced(EDITS["rejoin"], alarms=(CORRUPT,)) == [Code("departure-without-wait")]


def test_a_restart_waits_after_the_other_founders_got_new_ports():
    new, wait = (
        replace(YOUNG, has_changed=True),
        waits(subject="the restart of etcd-1", seconds=300),
    )
    assert announced(EDITS["restart"], founders=3, second=new, third=new) == [wait]
    assert not announced(EDITS["restart"], founders=3, second=new)
    assert not announced(EDITS["restart"], founders=3, second=new, third=replace(new, age=330))


def test_a_restart_waits_for_the_new_ports_of_the_same_update():
    after = with_instance(with_instance(EDITS["restart"], 2, client_port=2389), 3, client_port=2389)
    assert announced(after, founders=3) == [waits(subject="the restart of etcd-1", seconds=330)]


def test_only_a_pause_lifts_a_wait_and_only_that_for_a_brief_gap():
    paused, failsafe = (ScopesReading((e,)) for e in (scope(paused=True), scope(is_failsafe=True)))
    assert not announced(EDITS["restart"], reading=paused)
    assert announced(EDITS["restart"], reading=failsafe) == [waits(seconds=300)]
    assert announced(EDITS["rejoin"], reading=paused) == [waits(seconds=300)]


def test_a_replacement_does_not_delay_the_cure_of_nospace():
    after, full = of_members(1, 2, 3, **MORE_QUOTA), replace(YOUNG, is_full=True)
    found = announced(after, tainted=["etcd-1"], second=full, alarms=(NOSPACE,), raises_quota=True)
    assert {each.code for each in found} == {"departure-without-wait"}


def test_the_words_of_a_wait_and_of_a_recovery_without_one():
    reason = (
        "Patroni in scope main may not know etcd-2 and etcd-3 yet. It takes up to 330 s to learn of"
        " a member (10 x ttl, at least 300 s, plus three cycles), and without one it loses its"
        " primary"
    )
    (wait,), (cure,) = announced(WITHOUT_FIRST), announced(with_first(THREE, lost=True))
    assert wait.text == f"the removal of etcd-1 waits 300 s, because {reason}."
    assert cure.text == f"{reason}. A recovery comes first, so the update does not wait for that."
    assert (wait.rank, cure.rank) == (Rank.WARNING, Rank.URGENT)


@pytest.mark.parametrize("after", [THREE, of_members(1, 2), of_members(1, 2, 3, 4)])
def test_nothing_waits_while_the_known_member_serves(after):
    assert not announced(after)


def test_members_that_join_in_the_same_update_need_the_whole_time():
    assert waits(seconds=330) in announced(of_members(4, 5, 6), founders=3)


def test_a_founder_counts_only_if_it_serves_at_its_first_endpoint():
    assert not announced(WITHOUT_FIRST, founders=2)
    assert waits() in announced(WITHOUT_FIRST, founders=2, second=replace(YOUNG, has_changed=True))
    alone = replace(YOUNG, serving=("etcd-1", "etcd-3"))
    assert waits() in announced(WITHOUT_FIRST, founders=2, second=None, third=alone)


def test_after_an_adoption_only_an_adopted_member_waits_to_leave():
    def wait(after):
        planned = awaited(grown(2), after, adoption=Mock())
        seen = dict.fromkeys(ALL, YOUNG)
        return known_members.longest_wait(planned, MAIN.scopes, seen)

    assert wait(WITHOUT_FIRST).seconds == 300
    assert not wait(of_members(1, 2))
    assert not wait(EDITS["restart"])


def test_the_survivor_of_a_restore_waits_for_new_members_with_the_names_of_founders():
    planned = awaited(grown(3), WITHOUT_FIRST, restore_number=1)
    young, old = dict.fromkeys(ALL, YOUNG), dict.fromkeys(ALL, replace(YOUNG, age=330))
    assert known_members.longest_wait(planned, MAIN.scopes, young).seconds == 300
    assert not known_members.longest_wait(planned, MAIN.scopes, old)


def test_a_learner_counts_only_once_it_is_promoted():
    old = replace(YOUNG, age=999)
    assert waits() in announced(with_first(WITHOUT_FIRST, learner=True), second=old)
    assert not announced(WITHOUT_FIRST, second=old)


@pytest.mark.parametrize(
    ("reading", "seconds", "who"),
    [
        (
            ScopesReading((scope(), scope("slow", ttl=60))),
            600,
            Code("patroni-in-scopes", noun="scopes", names="main and slow"),
        ),
        (ScopesReading((scope(ttl=20, loop_wait=2),)), 276, Code("patroni-in-scopes")),
        (ScopesReading((scope(paused=True),)), 300, Code("patroni-in-scopes")),
        (ScopesReading(error="no answer"), 300, Code("patroni-in-unread-scopes")),
    ],
)
def test_the_slowest_scope_decides(reading, seconds, who):
    (found,) = announced(WITHOUT_FIRST, reading=reading)
    assert found == waits(seconds=seconds)
    assert found == who


def test_nodes_that_do_not_answer_count_as_new():
    assert waits(seconds=330) in announced(WITHOUT_FIRST, second=None, third=None)


def test_it_does_not_wait_for_a_scope_that_is_given_up_stopped_or_not_expected():
    assert not announced(of_members(2, 3, accept_demotion=("main",)))
    assert not announced(WITHOUT_FIRST, reading=ScopesReading((scope(servers=()),)))
    assert not announced(of_members(2, 3, clients=()), reading=ScopesReading(error="no answer"))


@pytest.mark.parametrize(
    ("after", "serving"),
    [
        (with_first(THREE, lost=True), ALL),
        (EDITS["change of the endpoint"], ALL[1:]),
        (WITHOUT_FIRST, ALL[1:]),
        (WITHOUT_FIRST, ()),
    ],
)
def test_a_recovery_goes_ahead_with_a_warning(after, serving):
    found = announced(after, second=replace(YOUNG, serving=serving), third=None)
    assert Code("departure-without-wait") in found
    assert waits() not in found


def test_a_higher_quota_without_an_alarm_waits_like_any_restart():
    assert waits() in announced(of_members(1, 2, 3, **MORE_QUOTA), third=None)


def test_a_full_database_hurries_a_restart_but_no_removal():
    full = replace(YOUNG, is_full=True)
    assert Code("departure-without-wait") in announced(EDITS["restart"], second=full)
    assert waits(seconds=300) in announced(WITHOUT_FIRST, second=full)


def test_a_higher_quota_hurries_no_new_address():
    both = with_first(of_members(1, 2, 3, **MORE_QUOTA), node=node("10.10.10.99"))
    wait = waits(subject="the change of the endpoint of etcd-1")
    assert wait in announced(both)
    assert wait in announced(both, second=replace(YOUNG, is_full=True))


def test_a_removal_still_waits_after_a_recovery_in_the_same_update():
    assert waits(subject="the removal of etcd-1") in announced(of_members(2, 3, **MORE_QUOTA))
