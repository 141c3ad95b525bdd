"""The steps that take a member away are registered only after the wait for Patroni."""

import asyncio
from concurrent.futures import Future
from dataclasses import replace
from functools import partial
from types import SimpleNamespace
from unittest.mock import Mock

import pulumi
import pytest

from etcd_component.observe.clients import known_members as observed
from etcd_component.plan.patroni.types import Departure, DepartureKind, VoterHistory
from etcd_component.plan.patroni.update_work import find_awaited
from etcd_component.resources.guards import known_members
from etcd_component.resources.messages import primaries
from etcd_component.resources.review.result import PatroniBaseline, ReviewedClusters, ReviewResult
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.ssh.errors import InspectionError
from tests.unit.helpers.agent_calls import answer_calls
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.demotions import grown, of_members, scope
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import Recording, node, record

THREE = of_members(1, 2, 3)
MOVED = replace(THREE.instances[0], node=node("10.10.10.99"))


@pytest.fixture
def update(monkeypatch):
    """Run an update. Return the resources at the end of its first wait, and the agent's calls.

    The wait lasts until the resources in `free` are registered.
    """

    def run(model, *scopes, failed=(), size=1, beside_the_plan=(), free=()):
        reading, recording, registered = Future(), Recording(), []
        reading.set_result(ScopesReading(scopes))
        agent = Mock(side_effect=InspectionError("no answer"))

        def names():
            return {name for _, name in [*recording.resources]}

        async def sit_out(*_):
            async with asyncio.timeout(120):
                while not names() >= {*free}:
                    await asyncio.sleep(0.05)
            await asyncio.sleep(0.5)  # Lets a step be registered that is not held back.
            registered.append(names())

        before = grown(size)
        stack = stack_plan_of(before, model)
        (plan,) = stack.clusters
        departures = [*find_awaited(stack, plan), *beside_the_plan]
        ask = partial(observed.find_wait, plan, reading)

        def program():
            current = known_members.run.current()
            current.state(ReviewedClusters)["etcd"] = ReviewResult(
                patroni=PatroniBaseline(reading, departures, ask)
            )
            current.failed.extend(failed)

        monkeypatch.setattr(primaries, "report", Mock())  # It would connect to the members.
        monkeypatch.setattr(known_members, "wait_with_progress", sit_out)
        answer_calls(monkeypatch, agent)
        record(model, before=before, recording=recording, program=program)
        return registered[0] if registered else None, agent.call_count

    return run


@pytest.mark.parametrize(
    ("model", "done", "held"),
    [
        (of_members(4), "etcd-4-rollout", "etcd-ready"),
        (of_members(1, 2, 3, 4, log_level="debug"), "etcd-4-member", "etcd-1-rollout"),
        (with_instance(THREE, 1, rejoin=1), "etcd-2-member", "etcd-1-member"),
        (replace(THREE, instances=(MOVED, *THREE.instances[1:])), "", "etcd-1-node"),
    ],
)
def test_the_wait_lies_between_the_joins_and_the_step(update, model, done, held):
    registered, _ = update(model, scope(), free=[done] if done else [])
    assert not done or done in registered
    assert held not in registered


def test_a_firewall_makes_a_restart_wait_although_a_founder_stays(update):
    model = of_members(1, 2, 3, 4, log_level="debug")
    assert update(model, scope(), size=3)[0] is None

    reached = {each.name: each.node for each in model.instances[3:]}
    restart = Departure(DepartureKind.RESTART, ("etcd-1",), reached, firewalled=scope())
    registered, _ = update(
        model, scope(), size=3, beside_the_plan=[restart], free=["etcd-4-member"]
    )
    assert {"etcd-4-member", "etcd-1-rollout"} & registered == {"etcd-4-member"}


def test_a_restart_waits_after_the_rollouts_that_give_the_others_new_ports(update):
    model = of_members(1, 2, 3, log_level="debug")
    model = with_instance(with_instance(model, 1, client_port=2389), 2, client_port=2389)
    registered, _ = update(model, scope(), size=3, free=["etcd-1-rollout", "etcd-2-rollout"])
    rollouts = {name for name in registered if name.endswith("-rollout")}
    assert rollouts == {"etcd-1-rollout", "etcd-2-rollout"}


def test_the_wait_for_a_replacement_delays_no_other_join(update):
    voters = {each.name: each.node for each in THREE.instances}
    replacement = Departure.among(voters, DepartureKind.REPLACEMENT, ["etcd-1"], VoterHistory())
    registered, _ = update(THREE, scope(), beside_the_plan=[replacement], free=["etcd-2-member"])
    assert {"etcd-1-member", "etcd-2-member"} & registered == {"etcd-2-member"}


@pytest.mark.parametrize("failed", [[], ["etcd-2-rollout"]])
def test_a_failed_step_spares_the_wait_and_an_untargeted_one_does_not(update, monkeypatch, failed):
    ordering = SimpleNamespace(find_unfinished=lambda steps: pulumi.Output.from_input(steps[-1:]))
    monkeypatch.setattr(known_members, "ordering", ordering)
    registered, _ = update(of_members(2, 3), scope(), failed=failed)
    assert (registered is None) == bool(failed)


def test_no_node_is_asked_before_a_restart_in_a_pause(update):
    assert update(of_members(1, 2, 3, log_level="debug"), scope(paused=True)) == (None, 0)


def test_without_patroni_no_node_is_asked(update):
    assert update(of_members(2, 3)) == (None, 0)
