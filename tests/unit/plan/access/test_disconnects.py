"""Which updates owe a disconnect, how the state keeps that, and when Patroni forbids it."""

from copy import deepcopy
from dataclasses import replace

import pytest

from etcd_component.model import User, resource_types
from etcd_component.observe.clients import reconnects
from etcd_component.plan.access import disconnects
from etcd_component.plan.recovery import is_recovery
from etcd_component.shared.access.names import Names
from etcd_component.state.last_update import LastUpdate, parse
from etcd_component.state.records.disconnects import UNTRIED, Disconnects
from tests.unit.helpers.clients.simulated_servers import PRIMARY
from tests.unit.helpers.pki.client_certificates import resource
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import cluster, record
from tests.unit.helpers.state.exported import export
from tests.unit.helpers.state.half_done import exported
from tests.unit.helpers.state.states import after
from tests.unit.resources.delivery.logins import RIGHT, edit, with_access, with_plan, world

__all__ = ["world"]

APP = User("app", ())
EVERYBODY = dict.fromkeys(("etcd-1", "etcd-2", "etcd-3"), UNTRIED)


def having(begun, left=None):
    state = deepcopy(exported(cluster(3)))
    resource(state, resource_types.PKI, "etcd")["outputs"]["disconnects"] = begun
    resource(state, resource_types.CLUSTER, "etcd")["outputs"]["disconnects"] = left
    return parse(state)


def test_a_removal_deletes_its_user_first_and_disconnects_every_member():
    planned = plan_of(after(3, users=(APP,)), cluster(3)).disconnects
    assert (planned.removed, planned.owed) == (Names(("app",)), Disconnects(1, EVERYBODY))


@pytest.mark.parametrize("option", ["retainOnDelete", "protect"])
def test_a_user_that_pulumi_would_not_delete_stays(option):
    state = deepcopy(exported(cluster(3, users=(APP,))))
    for each in state["deployment"]["resources"]:
        each[option] = each["urn"].endswith("::etcd-user-app")
    assert not plan_of(parse(state), cluster(3)).disconnects.removed


@pytest.mark.parametrize("settings", [{}, {"users": (APP,)}, {"snapshot_count": 5}])
def test_an_update_that_takes_nothing_away_owes_nothing(settings):
    assert plan_of(after(3), cluster(3, **settings)).disconnects.owed == Disconnects()


def test_a_new_cluster_owes_nothing_for_its_revocations():
    assert not plan_of(LastUpdate(), cluster(3, revoked=("1f",))).disconnects.owed.pending


def test_an_update_records_its_number_before_its_steps_and_at_its_end():
    state = export(record(cluster(3), before=after(3, users=(APP,))), revealed=True)
    begun, left = (
        resource(state, kind, "etcd")["outputs"]["disconnects"]
        for kind in (resource_types.PKI, resource_types.CLUSTER)
    )
    assert (begun, left) == (1, {"number": 1, "pending": {}})


@pytest.mark.parametrize(
    ("left", "pending", "warning"),
    [
        (None, EVERYBODY, "disconnect-pending"),
        ({"number": 1, "pending": {}}, EVERYBODY, "disconnect-pending"),
        ({"number": 2, "pending": {"etcd-2": 7}}, {"etcd-2": 7}, "disconnect-needs-restart"),
        ({"number": 2, "pending": {"etcd-4": 7}}, {}, ""),
    ],
)
def test_a_disconnect_is_owed_until_it_is_recorded_as_done(left, pending, warning):
    stack = in_run(stack_plan_of(having(2, left), cluster(3)), is_preview=True)
    assert stack.clusters[0].disconnects.owed == Disconnects(2, pending)
    assert [each.code for each in disconnects.warn_of_pending(stack)] == [warning] * bool(warning)


def objection(stack, *, restarts):
    return reconnects.find_objection(stack, stack.clusters[0], restarts)


@pytest.mark.parametrize("restarts", [False, True])
def test_a_patroni_that_may_not_get_back_in_keeps_its_connections(world, restarts):
    world.program = {"is_foreign": True}
    text = objection(edit(revoked=("1f",)), restarts=restarts)
    assert f"the stored login of Patroni on {PRIMARY} fails" in text
    world.program, world.primary.stored, world.primary.loaded = {}, RIGHT, RIGHT
    assert not objection(edit(revoked=("1f",)), restarts=restarts)


@pytest.mark.parametrize("restarts", [False, True])
def test_a_login_that_the_delivery_has_left_wrong_keeps_the_connections(world, restarts):
    text = objection(edit(revoked=("1f",)), restarts=restarts)
    assert f"the stored login of Patroni on {PRIMARY} fails" in text


def test_the_cure_of_an_alarm_excuses_no_disconnect(world):
    world.program, world.keys = {"is_foreign": True}, replace(world.keys, alarms=("CORRUPT",))
    stack = having_seen(edit(last={"rejoin": 1}), patroni={"etcd": world.view()})
    assert is_recovery(stack, stack.clusters[0])
    assert f"the stored login of Patroni on {PRIMARY} fails" in objection(stack, restarts=False)


def test_a_recovery_that_tries_no_login_leaves_earlier_disconnects_pending(world):
    stack = with_plan(edit(), abandoned_restore=1)
    stack = with_access(stack, disconnects=Disconnects(1, EVERYBODY))
    assert "other work on the members" in objection(stack, restarts=False)


def test_logins_that_the_review_has_tried_are_not_tried_again(world):
    assert (objection(edit(users=(APP,)), restarts=False), world.visits) == ("", [])


@pytest.mark.parametrize("restarts", [False, True])
def test_unread_keys_show_no_login_to_be_safe(world, restarts):
    world.keys = replace(world.keys, reading=replace(world.keys.reading, error="no answer"))
    assert "its keys cannot be read" in objection(edit(), restarts=restarts)


def test_a_repair_excuses_no_restart_of_another_member(world):
    assert "other work on the members" in objection(edit(last={"repair": 1}), restarts=True)
