"""The tests of private interfaces with the newest SDK on PyPI, which is not pinned."""

import pytest

from tests.scripts.private_interfaces import (
    Project,
    assert_a_failed_source_harms_nothing_else,
    assert_a_protected_preview_leaves_secrets_open,
)
from tests.support.packages import sdks

pytestmark = pytest.mark.slow


@pytest.fixture
def project(tmp_path, tmp_path_factory):
    return Project(tmp_path, sdks.python_path("newest", tmp_path_factory.getbasetemp()))


def test_a_failed_source_stops_no_other_cluster_and_deletes_nothing(project):
    assert_a_failed_source_harms_nothing_else(project)


def test_a_preview_of_a_protected_cluster_leaves_its_secrets_open(project):
    assert_a_protected_preview_leaves_secrets_open(project)
