"""Every supported release of etcd exports the metrics that rules and dashboards use."""

from __future__ import annotations

import pytest

from dev.lab.releases import VERSIONS
from tests.node.conftest import Cluster
from tests.node.metrics import (
    assert_exports_the_used_metrics,
)

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("version", VERSIONS)
def test_every_release_exports_the_metrics_of_rules_and_dashboards(
    cluster: Cluster, version: str
) -> None:
    assert_exports_the_used_metrics(cluster, version)
