"""The stack remembers the machines that missed a restore, and warns when their fence weakens."""

from dataclasses import replace

import pulumi
import pytest

from etcd_component.advice.message import Rank
from etcd_component.inventory import Configuration
from etcd_component.model import Monitor, Restore
from etcd_component.plan.restore import fence_warnings
from etcd_component.preview import removals
from etcd_component.resources.engine import run
from etcd_component.resources.review.phases import UpdateReview
from etcd_component.state.last_update import LastUpdate, parse
from etcd_component.state.records.left_behind import UNRECORDED
from etcd_component.status.collect import desired
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster, node, record, recorded, run_after
from tests.unit.helpers.state import destroying
from tests.unit.helpers.state.exported import export, stack_of, state_after
from tests.unit.status.observations import exported

FIRST = Restore(1, "etcd-3", survivor="etcd-3")
NAMED = "etcd-1 (10.10.10.10) and etcd-2 (10.10.10.11)"
OPTION = "etcd-1=https://10.10.10.10:2380,etcd-2=https://10.10.10.11:2380"


def hosts(*present, lost=(), **settings):
    model = cluster(5, **settings)
    kept = (each for each in model.instances if each.seq in {*present, *lost})
    return replace(model, instances=tuple(replace(each, lost=each.seq in lost) for each in kept))


MOVED = with_instance(hosts(3), 3, node=node("10.10.10.99"))


@pytest.fixture(scope="module")
def whole():
    return state_after(recorded(cluster(3), before=LastUpdate()))


@pytest.fixture(scope="module")
def restored(whole):
    return state_after(record(hosts(3, lost=(1, 2), restore=FIRST), before=whole))


@pytest.fixture(scope="module")
def tidied(restored):
    """The update that deletes the lines of the lost hosts and `etcd_restore`."""
    return record(hosts(3), before=restored, waits=False)


def said(previous, model):
    return " ".join(map(str, fence_warnings.warn_if_weakened(plan_of(previous, model))))


def test_members_that_never_saw_the_lost_machines_learn_of_them(tidied):
    update = record(hosts(3, 4), before=state_after(tidied))
    assert OPTION in update.command("etcd-4-guard").inputs["create"]


@pytest.mark.parametrize(
    ("edited", "effect"),
    [
        (MOVED, "After the move of etcd-3,"),
        (with_instance(hosts(3), 3, peer_port=2480), "another peer port, they CANNOT BE FENCED"),
        (hosts(3, ca_trusted=(1, 2)), "another CA signs, they CANNOT BE FENCED"),
        (hosts(4), "After the removal of etcd-3,"),
        (hosts(4, lost=(3,)), "After the removal of etcd-3,"),
        (hosts(3, restore=replace(FIRST, number=2)), "After another restore,"),
    ],
)
def test_an_edit_that_weakens_the_fence_names_the_machines(tidied, edited, effect):
    text = said(state_after(tidied), edited)
    assert NAMED in text
    assert effect in text


def test_the_risk_of_a_second_cluster_is_urgent(tidied):
    (warning,) = fence_warnings.warn_if_weakened(plan_of(state_after(tidied), MOVED))
    assert warning.rank is Rank.URGENT


def test_a_restore_on_new_machines_warns_too(whole):
    model = hosts(4, lost=(1, 2, 3), restore=Restore(1, backup="latest"))
    assert "After a restore on other machines," in said(whole, model)


def test_deleted_lines_and_a_destroy_name_the_machines(restored, tidied):
    assert "the stack remembers them" in said(restored, hosts(3))
    assert NAMED in [*removals.describe_leaving(stack_of(state_after(tidied)))][-1]


def test_other_edits_and_other_clusters_get_no_warning(whole, tidied):
    assert said(state_after(tidied), hosts(3, 4)) == ""
    assert said(whole, hosts(3, lost=(1,))) == ""


def test_a_member_that_was_removed_before_the_restore_forms_no_second_cluster(whole):
    removed = state_after(record(hosts(2, 3, lost=(1,)), before=whole))
    model = hosts(3, lost=(1, 2), restore=FIRST)
    for previous in (removed, state_after(record(model, before=removed))):
        assert [each.name for each in plan_of(previous, model).fencing.left_behind] == ["etcd-2"]
    assert [each.name for each in plan_of(removed, model).restore.to_fence] == ["etcd-2"]
    assert said(removed, hosts(2, 3, restore=FIRST)) == ""


def test_the_record_ends_with_a_member_on_the_machine_or_by_hand(tidied):
    def names(previous, model):
        return [each.name for each in plan_of(previous, model).fencing.left_behind]

    state = state_after(tidied)
    assert names(state, hosts(1, 3)) == ["etcd-2"]
    moved_there = with_instance(hosts(3), 3, node=node("10.10.10.10"))
    assert names(state, moved_there) == ["etcd-1", "etcd-2"]
    assert names(state_after(tidied, without="keep it off"), MOVED) == []


def test_a_restore_of_a_release_without_the_record_still_warns(tidied):
    ends = ("keep it off", "-left-behind")
    released = state_after(tidied, without=lambda each: each.name.endswith(ends))
    upgraded = state_after(record(hosts(3), before=released))
    for state in (released, upgraded):
        assert UNRECORDED.name in said(state, MOVED)


def test_taking_back_a_destroy_tells_the_fence_again(tidied):
    update = record(hosts(3), before=destroying.stopped_before(tidied, "etcd-3-guard"))
    guard = update.command("etcd-3-guard").inputs
    assert OPTION in guard["create"]
    assert guard.get("logging") != tidied.command("etcd-3-guard").inputs.get("logging")


def test_the_review_shows_the_warning(tidied, monkeypatch):
    shown, current = [], run_after(state_after(tidied))
    monkeypatch.setattr(run, "current", lambda: current)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: False)
    monkeypatch.setattr(pulumi, "warn", shown.append)
    UpdateReview(Configuration((hosts(3, ca_trusted=(1, 2)),), (), drift=False)).perform()
    assert NAMED in " ".join(shown)


def test_the_status_looks_for_machines_whose_lines_are_deleted(tidied):
    records = export(tidied, without=lambda each: "missed a restore" not in each.name)
    records["deployment"]["resources"] += exported(hosts(3))["resources"]
    (found,) = desired.formed_clusters(stack_of(parse(records)))
    assert [each.name for each in found.left_behind] == ["etcd-1", "etcd-2"]


@pytest.mark.parametrize(("safeguard", "holders"), [(True, ["etcd-safeguard"]), (False, [])])
def test_only_the_safeguard_keeps_the_record_from_being_deleted(restored, safeguard, holders):
    monitor = Monitor(node("10.10.10.20"))
    update = record(hosts(3, safeguard=safeguard), monitor=monitor, before=restored, waits=False)
    (key,) = (key for key in update.resources if "10.10.10.10 missed a restore" in key[1])
    assert [each.name for each in update.resources.values() if key in each.needs] == holders
