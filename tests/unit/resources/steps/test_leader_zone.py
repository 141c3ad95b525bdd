"""The resources of a cluster with zones, also with zones that a preview does not know."""

import pulumi
import pytest
from pulumi.runtime.rpc import UNKNOWN

from etcd_component import EtcdCluster, Monitor, MonitorArgs
from etcd_component.remote_agent import mock_run
from etcd_component.resources.steps import leader_zone
from etcd_component.state import clusters
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.last_update import LastUpdate, parse
from etcd_component.state.saved_plan import SavedPlan
from tests.unit.helpers.model.zoned import zoned
from tests.unit.helpers.program.real_run import as_in_a_real_run
from tests.unit.helpers.program.recording import record, recorded
from tests.unit.helpers.program.saved_plans import assert_plan_allows
from tests.unit.helpers.state.exported import export, state_after
from tests.unit.status.observations import exported


def inputs(model):
    return {name: each.inputs for name, each in recorded(model).commands.items()}


def test_zones_change_no_other_command():
    plain, preferring = inputs(zoned("---")), inputs(zoned("abb", "b"))
    assert inputs(zoned("abc")) == plain
    for seq in (1, 2, 3):
        line = preferring.pop(f"etcd-{seq}-leader-zone")["create"]
        assert mock_run.read(line).options.voters == ("etcd-2", "etcd-3")
    assert preferring == plain


def test_outputs_without_zones_do_not_mention_them():
    assert "zone" not in str(recorded(zoned("---")).outputs)


def test_the_command_line_finds_the_zones_in_the_state():
    (found,) = clusters.clusters(from_export({"deployment": exported(zoned("ab-"))}), {})
    assert [each.zone for each in found.instances] == ["a", "b", None]


@pytest.mark.parametrize("flag", ["lost", "is_absent", "keeps_preference"])
def test_a_machine_that_is_down_is_not_contacted_and_changes_no_other(flag):
    first, model = recorded(zoned("abc", "c")), zoned("abc", "c", **{flag: 3})
    second = record(model, before=state_after(first))
    assert "*" in second.command("etcd-3-leader-zone").ignore_changes
    assert second.command("etcd-1-leader-zone").inputs == first.command("etcd-1-leader-zone").inputs
    assert "etcd-3-leader-zone" not in record(model).commands


def test_a_plan_that_counts_on_a_machine_that_is_down_is_refused():
    before, model = state_after(recorded(zoned("abc", "c"))), zoned("abc", "a", keeps_preference=3)
    plan = SavedPlan({("command:remote:Command", "etcd-3-leader-zone"): {"create"}})
    with pytest.raises(pulumi.RunError, match="etcd-3: its machine is down"):
        record(model, before=before, review=True, plan=plan)


def program(late):
    nodes = [{"seq": seq, "address": f"10.10.10.{seq}"} for seq in (1, 2, 3)]
    nodes[0]["zone"], nodes[1]["zone"] = late("north"), late("south")
    arguments = {"nodes": nodes, "zone": late("west"), "leader_zone": late("south")}
    Monitor("monitor", MonitorArgs({"host": "10.10.10.20"}, [EtcdCluster("etcd", arguments)]))


@pytest.fixture
def warned(monkeypatch):
    texts = []
    monkeypatch.setattr(pulumi, "warn", texts.append)
    return texts


@pytest.mark.parametrize("is_new", [True, False])
def test_unknown_zones_are_left_open(warned, is_new):
    before = LastUpdate()
    if not is_new:
        before = parse(export(record(program=lambda: program(str), before=before), revealed=True))
    plan = assert_plan_allows(program, before)
    line = plan["command:remote:Command", "etcd-1-leader-zone"].inputs["create"]
    assert line == UNKNOWN
    assert "not-known" not in str(plan)
    assert "zone" not in str(warned)


@pytest.mark.parametrize(
    ("option", "has_run", "transfers"),
    [
        ("YES", False, True),
        ("TARGET", True, False),
        ("PLAN", True, True),
        ("PLAN", False, False),
        ("STRICT", False, False),
        ("EXPECT_NO_CHANGES", False, False),
    ],
)
def test_which_updates_end_with_a_leader_transfer(monkeypatch, option, has_run, transfers):
    model, calls = zoned("a", "a"), []
    before = state_after(recorded(model))
    state = {name: {"stdout": each.stdout} for name, each in before.commands.items()}
    if has_run:
        state["etcd-1-rollout"]["stdout"] = "again\n" + state["etcd-1-rollout"]["stdout"]
    monkeypatch.setenv(f"PULUMI_OPTION_{option}", "true")
    as_in_a_real_run(monkeypatch, leader_zone)
    monkeypatch.setattr(leader_zone, "_transfer_leader", lambda *arguments: calls.append(arguments))
    record(model, before=before, state=state)
    assert bool(calls) is transfers
