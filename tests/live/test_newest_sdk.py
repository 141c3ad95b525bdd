"""The tests of private interfaces with the newest SDK on PyPI, which is not pinned."""

import pytest

from tests import sdks
from tests.scripts.test_sdks import (
    Project,
    test_a_failed_source_stops_no_other_cluster_and_deletes_nothing,
    test_a_preview_of_a_protected_cluster_leaves_its_secrets_open,
)

pytestmark = [pytest.mark.feature("programs"), pytest.mark.slow]

__all__ = [
    "test_a_failed_source_stops_no_other_cluster_and_deletes_nothing",
    "test_a_preview_of_a_protected_cluster_leaves_its_secrets_open",
]


@pytest.fixture
def project(tmp_path, tmp_path_factory):
    return Project(tmp_path, sdks.python_path("newest", tmp_path_factory.getbasetemp()))
