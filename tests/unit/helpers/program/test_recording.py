"""The recorder of resources refuses what the engine refuses."""

import pulumi
import pytest

from tests.unit.helpers.program.recording import DuplicateResourceError, cluster, record


def test_two_resources_of_one_type_and_name_are_refused() -> None:
    with pytest.raises(DuplicateResourceError, match="duplicate resource twin of type"):
        record(program=lambda: [pulumi.Stash("twin", input=each) for each in (1, 2)])


def test_resources_of_one_name_may_have_different_types() -> None:
    found = record(cluster(1))
    assert len({kind for kind, name in found.resources if name == "etcd-1"}) > 1
