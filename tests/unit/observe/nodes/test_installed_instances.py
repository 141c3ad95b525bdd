"""If the state and the inventory give a machine different numbers, the machine decides."""

from dataclasses import replace

import pulumi
import pytest

from etcd_component import InvalidInventory
from etcd_component.inventory import Configuration
from etcd_component.observe.nodes import installed_instances
from etcd_component.plan.members.removals import refuse_unsafe
from etcd_component.preview.removals import describe_replaced
from etcd_component.resources.engine import run
from etcd_component.resources.messages import display
from etcd_component.resources.review import phases
from etcd_component.shared.protocol.facts import Facts
from etcd_component.status.collect import nodes
from tests.unit.helpers.model.models import THREE, etcd
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.real_run import as_in_a_real_run
from tests.unit.helpers.state.exported import stack_of
from tests.unit.helpers.state.states import after_update_to

RENUMBERED = etcd({1: 10, 2: 11, 5: 12})


def holding(name, owner="ours"):
    return Facts(owner, "", "joined", instance=name)


@pytest.fixture(scope="module")
def previous():
    record = stack_of(after_update_to(etcd(THREE)))
    return replace(record, clusters={"etcd": replace(record.cluster("etcd"), owner="ours")})


@pytest.fixture
def update(previous, monkeypatch):
    """Review the renumbering, given the machine's answer; returns the warnings."""
    warnings = []
    monkeypatch.setattr(run, "current", lambda: run.EngineRun(previous))
    as_in_a_real_run(monkeypatch, phases)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: False)
    monkeypatch.setattr(phases.UpdateReview, "_observe_for", lambda _, _stage, plan: plan)
    monkeypatch.setattr(display, "show", lambda message: warnings.append(str(message)))

    def perform(answer):
        monkeypatch.setattr(nodes, "inspect", lambda *_: answer)
        phases.UpdateReview(Configuration((RENUMBERED,), ())).perform()
        return " ".join(warnings)

    return perform


def test_the_number_that_the_machine_has_is_accepted(update):
    text = update(holding("etcd-5"))
    assert "its machine holds etcd-5, which stays there with its data" in text
    assert "leaves" not in text


@pytest.mark.parametrize(
    ("answer", "message"),
    [
        (holding("etcd-3"), "12: this machine is etcd-3"),
        (holding("etcd-7"), "(?s)12: this machine is etcd-7.*restore etcd_seq: 7"),
        (holding("etcd-5", "theirs"), "according to the state, this machine is etcd-3"),
        ("no login", "according to the state, this machine is etcd-3"),
    ],
)
def test_a_refusal_tells_what_was_seen_from_what_is_recorded(update, answer, message):
    with pytest.raises(InvalidInventory, match=message):
        update(answer)


@pytest.mark.parametrize("members", [THREE, {1: 10, 2: 11, 5: 13}, {1: 10, 2: 12, 3: 11}])
def test_no_machine_is_asked_without_a_contest(previous, monkeypatch, members):
    monkeypatch.setattr(nodes, "inspect", lambda *_: pytest.fail("asked"))
    assert not installed_instances.observe(stack_plan_of(previous, etcd(members)))


def test_the_protection_of_a_replaced_member_is_lifted_in_the_state():
    guarded = stack_of(after_update_to(etcd(THREE, safeguard=True)))
    (error,) = refuse_unsafe(
        having_seen(
            stack_plan_of(guarded, RENUMBERED), occupants={("etcd", "10.10.10.12"): "etcd-5"}
        )
    )
    assert "pulumi state unprotect" in error.remedy


def test_a_destroy_names_the_member_that_it_leaves(previous):
    seen = installed_instances.from_facts(
        previous, {"etcd-2": holding("etcd-2"), "etcd-3": holding("etcd-5")}
    )
    (text,) = describe_replaced(previous.instances.values(), seen)
    assert text.startswith("etcd-3 (10.10.10.12) is removed from the state only")
