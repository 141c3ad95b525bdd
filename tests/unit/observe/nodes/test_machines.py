"""What follows from replaced machines, and from the answers of machines."""

from dataclasses import replace

import pytest

from etcd_component.model import resource_types
from etcd_component.observe.nodes import machines
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.resources.engine import rerun_triggers
from etcd_component.ssh.connections.probe import Answer
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.last_update import LastUpdate, parse
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import export, stack_of

EMPTY = {"output": "no-claim-here\nno-data-here\n"}
OFF = {"problem": "No route to host"}
KEY = "ssh-ed25519 AAAA"


def on(*ids, **first):
    """A cluster on the machines with these IDs; `first` changes etcd-1."""
    model, instances = cluster(len(ids)), []
    for each, name in zip(model.instances, ids, strict=True):
        login = replace(each.node.login, host_key=KEY)
        node = replace(each.node, login=login, resource_ids=frozenset([name]))
        instances.append(replace(each, node=node, **(first if each.seq == 1 else {})))
    return replace(model, instances=tuple(instances))


@pytest.fixture(scope="module")
def previous():
    state = parse(export(recorded(on(*"abc")), revealed=True))
    ids = {
        (resource_types.INSTANCE, f"etcd-{seq}"): {"resource_ids": [name]}
        for seq, name in enumerate("abc", 1)
    }
    return replace(state, outputs={**state.outputs, **ids})


def judged(previous, model, *answers, is_preview=False):
    plan = in_run(stack_plan_of(previous, model), is_preview=is_preview)
    asked = zip(machines.list_to_ask(plan), answers, strict=False)
    answered = {each: Answer(each.node.login, **answer) for each, answer in asked}
    return run_stages(having_seen(plan, machines=answered), CheckStage.MACHINES)


def assert_says(messages, expected):
    assert expected in "\n".join(map(str, messages)) if expected else not messages


@pytest.mark.parametrize(
    ("model", "warning", "error"),
    [
        (on(*"abc"), "", ""),
        (on(*"abc", None, None, None, None), "", ""),
        (on(None, "b", "c"), "set etcd_rejoin: 1", ""),
        (on(None, "b", "c", rejoin=1), "", ""),
        (on(None, None, "c"), "", "1 of 3 voters left"),
        (on(None, None, "c", "new", "newer"), "", "1 of 3 voters left"),
        (on("replaced before", None, "c"), "", "1 of 3 voters left"),
        (on("a", None, "c", lost=True), "", "1 of 3 voters left"),
        (on(None, None, None), "", "no voter has the cluster's data"),
    ],
)
def test_a_preview_foresees_replacements(previous, model, warning, error):
    found = run_stages(stack_plan_of(previous, model), CheckStage.EDIT)
    assert_says(found.warnings, warning)
    assert_says(found.refusals, error)


@pytest.mark.parametrize(
    ("model", "answers", "error"),
    [
        (on(*"abc"), [OFF], ""),
        (on(*"xbc"), [OFF], "no SSH login"),
        (on(*"xyz"), [{}, {}, {}], ""),
        (on(*"abc"), [EMPTY], "set etcd_rejoin: 1"),
        (on(*"xbc", repair=1), [EMPTY], "set etcd_rejoin: 1"),
        (on(*"xbc", rejoin=1), [EMPTY], ""),
        (on(*"xbc"), [{"output": "no-claim-here"}], "no longer installed"),
        (on(*"xbc", repair=1), [{"output": "no-claim-here"}], ""),
        (on(*"xyc", rejoin=1), [EMPTY, EMPTY], "`from` etcd-3 and `number` 1"),
        (on(*"xyz"), [EMPTY] * 3, "`from` latest"),
    ],
)
def test_an_update_stops_for_a_member_that_is_gone(previous, model, answers, error):
    assert_says(judged(previous, model, *answers).refusals, error)


def test_a_member_that_cannot_be_checked_is_a_warning(previous):
    assert_says(judged(previous, on(*"abc"), OFF).warnings, "set etcd_rejoin: 1")


def test_a_machine_that_boots_fails_no_preview():
    assert not judged(LastUpdate(), on("a"), OFF, is_preview=True).refusals
    assert judged(LastUpdate(), on("a"), OFF).refusals


@pytest.mark.parametrize(
    ("change", "pinned"),
    [({}, KEY), ({"repair": 1}, KEY), ({"cluster": "other"}, KEY), ({"rejoin": 1}, None)],
)
def test_only_a_rejoin_drops_the_pinned_key(previous, change, pinned):
    (instance,) = on("a", **change).instances
    assert stack_of(previous).history(instance.node.address, instance).host_key == pinned


@pytest.mark.parametrize("is_personal", [True, False])
def test_a_key_that_the_program_gives_replaces_the_recorded_one(previous, is_personal):
    command = previous.step("etcd-1", "node")
    today = replace(command.login, private_key="another", is_personal=is_personal)
    assert bool(rerun_triggers.interchangeable_login(command.login, today)) is is_personal


def test_encrypted_pins_allow_no_first_use():
    model = on("a")
    (instance,) = model.instances
    assert (
        not from_export(export(recorded(model)))
        .history(instance.node.address, instance)
        .is_complete
    )
