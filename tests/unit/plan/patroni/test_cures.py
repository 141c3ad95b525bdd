"""A cure excuses only the steps that it needs, and stays open beside every half-done edit."""

from dataclasses import replace
from functools import cache

import pytest

from etcd_component.model import Restore, User
from etcd_component.observe.clients import patroni
from etcd_component.plan import recovery
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import rule
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.state.last_update import parse
from etcd_component.state.records.stack import ResourceRecord
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import grow, host, setting, shrink, with_all
from tests.unit.helpers.pki.external_cas import EXPIRED, OTHER
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.demotions import PG, refusals, scope, used
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import node
from tests.unit.helpers.state.half_done import exported, interrupted

READ = PatroniView(ScopesReading((scope(),)))
UNREAD = PatroniView(ScopesReading(error="no answer"))
QUOTA, REJOIN = setting(quota_bytes=2**34), host(2, rejoin=1)
RESTORE = setting(restore=Restore(1, "latest"))
ALARM_CURES = {
    "quota": (QUOTA, {"alarms": {"NOSPACE"}, "raises_quota": True}),
    "quota, alarms unknown": (QUOTA, {"alarms": None, "raises_quota": True}),
    "rejoin": (REJOIN, {"alarms": {"CORRUPT"}}),
    "rejoin, alarms unknown": (REJOIN, {"alarms": None}),
    "rejoin of all": (lambda model: with_all(model, rejoin=1), {"alarms": {"CORRUPT"}}),
}
CURES = {
    **ALARM_CURES,
    "restore": (RESTORE, {"alarms": {"NOSPACE"}}),
    "expired CA": (setting(**OTHER), {}),
}


def move_two(model):
    return host(1, node=node("10.10.10.21"))(host(3, node=node("10.10.10.23"))(model))


EDITS = {
    "move": move_two,
    "port": host(1, client_port=2389),
    "setting": setting(log_level="warn"),
    "version": setting(version="3.6.15"),
    "trust": setting(ca_trusted=(1, 2)),
    "removal": shrink,
    "join": grow,
    "certificate": setting(clients=(replace(PG, revoked=(1,), cert_generation=2),)),
    "user": setting(users=(User("app", ()),)),
    "password": setting(clients=(replace(PG, password_generation=2),)),
}
RESTARTS = {"setting", "version", "trust"}
RIDING = {
    "quota": RESTARTS,
    "rejoin": set(),
    "restore": {*RESTARTS, "user", "move", "port"},
    "expired": {*RESTARTS, "move", "port"},
}
"""The edits that add no step to a cure. A join stops no voter, and so is never ordinary."""


@cache
def before(**settings):
    return exported(used(**settings))


def update(model, seen, state=None):
    """Plan an update, which reads the keys only if a review would."""
    stack = stack_plan_of(state or parse(before()), model)
    reads = patroni._needs_keys(stack, *stack.clusters)
    return having_seen(stack, patroni={"etcd": seen}) if reads else stack


def cured(cure, edit=lambda model: model, seen=UNREAD, state=None):
    """Plan a cure beside an edit. Unreadable keys object to each ordinary step."""
    change, fields = CURES[cure]
    state = state or parse(before(**EXPIRED if cure == "expired CA" else {}))
    return update(edit(change(used())), replace(seen, **fields), state)


def is_recovery(stack):
    return recovery.is_recovery(stack, *stack.clusters)


@pytest.mark.parametrize("cure", CURES)
def test_a_cure_alone_is_a_recovery(cure):
    assert (refusals(cured(cure)), is_recovery(cured(cure))) == ([], True)


@pytest.mark.parametrize("edit", EDITS)
@pytest.mark.parametrize("cure", CURES)
def test_an_edit_that_adds_a_step_is_refused_with_the_cure_alone_as_a_way_out(cure, edit):
    stack = cured(cure, EDITS[edit])
    if edit in {"join", *RIDING[cure.replace(",", "").split()[0]]}:
        assert (refusals(stack), is_recovery(stack)) == ([], True)
    else:
        assert (refusals(stack), is_recovery(stack)) == ([Code("patroni-keys-unread")], False)
        assert "undo all other changes" in str(*refusals(stack))


@pytest.mark.parametrize("cure", CURES)
def test_a_replaced_member_is_no_part_of_a_cure(cure):
    stack = in_run(cured(cure), replaced=("**::etcd-3-member",))
    step = ResourceRecord("urn::etcd-3-member", "Command", membership_of="etcd-3")
    stack = replace(stack, previous=replace(stack.previous, resources=(step,)))
    assert recovery.classify(stack, *stack.clusters).stopping == ("etcd-3",)
    assert patroni._needs_keys(stack, *stack.clusters)


@pytest.mark.parametrize("cure", ALARM_CURES)
def test_a_majority_does_not_move_beside_the_cure_of_an_alarm(cure):
    assert refusals(cured(cure, move_two, READ)) == [Code("stop-without-quorum")]


@pytest.mark.parametrize("cure", ALARM_CURES)
def test_all_endpoints_do_not_change_beside_the_cure_of_an_alarm(cure):
    assert refusals(cured(cure, lambda model: with_all(model, client_port=2389), READ))


def test_a_move_beside_a_restore_is_ordinary_if_the_members_are_reached():
    assert not is_recovery(cured("restore", move_two, READ))


def test_a_recovery_of_the_whole_cluster_asks_the_servers_for_an_ordinary_step():
    alone, beside = cured("expired CA"), cured("expired CA", shrink)
    assert recovery.only_recovers_cluster(alone, *alone.clusters)
    assert not recovery.only_recovers_cluster(beside, *beside.clusters)


@pytest.mark.parametrize("edit", ["setting", "trust"])
def test_a_quota_excuses_no_restart_of_the_members_that_have_it(edit):
    stack = cured("quota", EDITS[edit])
    (plan,) = stack.clusters
    members = {
        name: replace(each, raises_quota=name == "etcd-3", starts_early=edit == "setting")
        for name, each in plan.members.items()
    }
    assert recovery.classify(stack, replace(plan, members=members)).stopping == ("etcd-1", "etcd-2")


def test_a_rejoin_excuses_only_its_own_member_for_files_that_were_edited_by_hand():
    stack = having_seen(cured("rejoin"), restart_pending=("etcd-1", "etcd-2"))
    assert recovery.classify(stack, *stack.clusters).stopping == ("etcd-1",)


@cache
def half_done(edit):
    return [*interrupted(before(), exported(edit(used()), before()))]


@pytest.mark.parametrize("edit", sorted(EDITS.keys() - {"removal"}))
@pytest.mark.parametrize("cure", ["quota", "rejoin"])
def test_the_cure_of_an_alarm_is_open_wherever_an_edit_was_interrupted(cure, edit):
    for point, state in half_done(EDITS[edit]):
        stack = cured(cure, EDITS[edit], state=state)
        if refusals(stack):  # What has not begun can be undone.
            (plan,) = stack.clusters
            assert not plan.previous.under_way or any(e.begins_move for e in plan.moving), point
            assert not refusals(cured(cure, state=state)), point


@pytest.mark.parametrize("cure", ["quota", "rejoin"])
def test_a_half_done_removal_is_finished_or_undone_beside_a_cure(cure):
    for point, state in half_done(shrink):
        assert not all(refusals(cured(cure, e, state=state)) for e in (shrink, lambda m: m)), point


def half_restarted():
    return dict(half_done(EDITS["setting"]))["after etcd-1-rollout"]


@pytest.mark.parametrize(
    ("cure", "rejoining"),
    [("rejoin", {"etcd-2"}), ("rejoin of all", {"etcd-1", "etcd-2", "etcd-3"})],
)
def test_a_rejoin_defers_the_rest_of_a_rolling_restart(cure, rejoining):
    stack = cured(cure, EDITS["setting"], state=half_restarted())
    deferral = rule.find_deferral(stack, *stack.clusters)
    assert (deferral.serving, deferral.rejoining) == ({"etcd-1", "etcd-2", "etcd-3"}, rejoining)


@pytest.mark.parametrize("edit", ["move", "user"])
def test_a_half_done_restart_excuses_no_new_edit_beside_a_quota(edit):
    stack = cured("quota", lambda m: EDITS[edit](EDITS["setting"](m)), state=half_restarted())
    assert "undo all other changes" in str(*refusals(stack))


def test_a_half_done_restart_excuses_no_new_move_beside_a_rejoin():
    stack = cured("rejoin of all", lambda m: move_two(EDITS["setting"](m)), state=half_restarted())
    assert "undo all other changes" in str(*refusals(stack))


def test_giving_up_a_restore_excuses_no_new_setting():
    state = next(e for point, e in half_done(RESTORE) if point.endswith("restore-stop"))
    assert is_recovery(update(used(), UNREAD, state))
    assert "undo all other changes" in str(
        *refusals(update(EDITS["setting"](used()), UNREAD, state))
    )


@pytest.mark.parametrize(("edit", "recovers"), [(shrink, False), (host(3, lost=True), True)])
def test_the_removal_of_a_learner_is_a_recovery_only_if_it_is_lost(edit, recovers):
    model = host(3, learner=True)(used())
    stack = update(edit(model), READ, parse(exported(model)))
    assert is_recovery(stack) == recovers
    assert refusals(stack) == []
