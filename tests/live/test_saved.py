"""A test that starts from a saved cluster gets what `pulumi up` has created."""

import pytest

from dev.nodes.cleaning import clean_nodes
from tests.live.conftest import inventory
from tests.live.hosts import names
from tests.live.status import read_status


@pytest.mark.slow
def test_saved_cluster_has_no_drift_and_nothing_of_an_earlier_test(nodes, project, connect):
    connect(project.running(inventory(nodes, 3)))("put", "earlier", "1")
    clean_nodes(nodes)

    stack = project.running(inventory(nodes, 3))

    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert connect(stack)("get", "earlier") == ""
    assert read_status(stack).exit == 0
    assert stack.up().changed == {}
