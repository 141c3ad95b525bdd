"""A half-done join may be a removal that was taken back after an unrecorded uninstall."""

import pytest

from tests.unit.helpers.program.recording import record
from tests.unit.helpers.state.operations import CREATED
from tests.unit.helpers.state.states import created


@pytest.mark.parametrize(("missing", "repeated"), [((), []), (("3-config",), ["etcd-3"])])
def test_only_a_node_without_its_configuration_is_claimed_again(missing, repeated):
    before = created(without=("3-member", "3-rollout", *missing))
    update = record(CREATED, before=before, waits=False)
    names = [each.name for each in CREATED.instances]
    for step in ("login", "node"):
        runs = [name for name in names if "logging" in update.command(f"{name}-{step}").inputs]
        assert runs == repeated
