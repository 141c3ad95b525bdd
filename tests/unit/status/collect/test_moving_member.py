"""The status looks for a member at its new address, wherever its move was interrupted."""

import json

import pytest

from etcd_component.model.resource_types import CLUSTER
from etcd_component.shared.operations.operations import Operation
from etcd_component.status.collect import desired
from tests.unit.helpers.state.half_done import begun, exported, interrupted_exports
from tests.unit.helpers.state.operations import CREATED, EDITS


@pytest.fixture(scope="module")
def clusters():
    """What the status reads at each point of the move."""
    before = exported(CREATED)
    after = exported(EDITS[Operation.MOVE](CREATED), before)
    states = {"begun": begun(before, after), **dict(interrupted_exports(before, after))}
    return {point: read(each) for point, each in states.items()}


def read(state):
    """The status reads only resources whose URN is below a cluster, and these URNs are flat."""
    text = json.dumps(state["deployment"]).replace("::etcd::", f"::etcd::{CLUSTER}$")
    (cluster,) = desired.read(json.loads(text), "test")
    return cluster


def test_each_node_is_inspected_with_the_last_login_that_has_worked(clusters):
    for point, cluster in clusters.items():
        hosts = {each.name: {each.login.host, each.files.login.host} for each in cluster.members}
        assert hosts == {
            "etcd-1": {"10.10.10.10"},
            "etcd-2": {"10.10.10.11" if point == "begun" else "10.10.10.99"},
            "etcd-3": {"10.10.10.12"},
        }, point
        unsure = [each.name for each in cluster.members if each.may_have_new_login]
        assert unsure == (["etcd-2"] if point == "begun" else []), point


@pytest.mark.parametrize("point", ["begun", "after etcd-2-login", "after etcd-2-node"])
def test_a_move_is_under_way_from_the_start_of_its_update(clusters, point):
    assert clusters[point].situation.under_way == {Operation.MOVE}
    assert [each.name for each in clusters[point].members if each.is_changing] == ["etcd-2"]
