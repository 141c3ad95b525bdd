"""An uninstall masks the name of the unit only if it was masked before the installation."""

import pytest

from etcd_component.agent.member.units import unit_names
from tests.unit.agent.fake_system import OUR_UNIT


@pytest.mark.parametrize("was_masked", [True, False])
def test_the_name_is_left_as_it_was(joined, was_masked):
    unit = joined.paths.unit_file
    if was_masked:
        unit.unlink()
        unit.symlink_to("/dev/null")
    unit_names.keep_mask(joined.paths)
    unit.unlink()
    joined.write(unit, OUR_UNIT)
    joined.run("uninstall --name etcd-1 --yes")
    assert unit.is_symlink() is was_masked
