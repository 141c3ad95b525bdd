"""A claim removes the services whose steps the state may have lost."""

import re
from dataclasses import replace

import pytest

from etcd_component.shared.machine.node_services import SERVICES
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.states import created, state

NAMES = tuple(each.name for each in SERVICES)
PLAIN, PIGSTY = cluster(2), cluster(2, pigsty_paths=True)
DROPPED = ("etcd-2-rollout", "etcd-2-pigsty-paths")
"""A removal deletes these steps without a connection."""


def update(model, before):
    return recorded(model, before=before, waits=False)


def pruned(recording, name="etcd-2"):
    return tuple(re.findall(r"--prune (\S+)", recording.command(f"{name}-node").inputs["update"]))


def test_member_that_is_put_back_is_pruned_once():
    back = update(PLAIN, created(PIGSTY, DROPPED))
    assert (pruned(back), pruned(back, "etcd-1")) == (NAMES, ())
    inputs = back.command("etcd-2-node").inputs
    again = update(PLAIN, state(back)).command("etcd-2-node").inputs
    assert (again["update"], again.get("logging")) == (inputs["update"], inputs.get("logging"))


def test_declared_service_is_never_pruned():
    before = created(PIGSTY, DROPPED)
    for last in (before, state(update(PLAIN, before))):
        assert {*NAMES} - {*pruned(update(PIGSTY, last))} == {"pigsty-paths"}


@pytest.mark.parametrize("counter", ["repair", "rejoin"])
def test_repair_and_rejoin_prune_what_no_deletion_removes(counter):
    first, second = PLAIN.instances
    raised = replace(PLAIN, instances=(first, replace(second, **{counter: 1})))
    assert {*NAMES} - {*pruned(update(raised, created(PIGSTY)))} == {"pigsty-paths"}
