"""The cluster and the observation that the tests of the status start from."""

import pytest

from etcd_component.status.collect import desired
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.results import Observation
from tests.unit.helpers.program.recording import cluster
from tests.unit.status.observations import exported, healthy


@pytest.fixture(scope="module")
def well() -> Observation:
    """Three healthy voters."""
    return healthy(desired.read(exported(cluster(3)), "test")[0])


@pytest.fixture(scope="module")
def three() -> DesiredCluster:
    (desired_cluster,) = desired.read(exported(cluster(3)), "test")
    return desired_cluster
