"""Whether the name of a unit is free, and how to free it."""

import pytest

from etcd_component.advice.remedy import steps
from etcd_component.agent.decide.unit_names import LoadedUnit, Use, conflict

NAME = "etcd.service"
VENDOR, LOCAL = f"/usr/lib/systemd/system/{NAME}", f"/etc/systemd/system/{NAME}"


@pytest.mark.parametrize(
    ("unit", "use"),
    [
        (LoadedUnit(NAME), Use.NONE),
        (LoadedUnit(NAME, enablement="enabled"), Use.NONE),
        (LoadedUnit(NAME, enablement="masked"), Use.NONE),
        (LoadedUnit(NAME, enablement="masked", runs=True), Use.TAKEN),
        (LoadedUnit(NAME, VENDOR, enablement="disabled"), Use.DORMANT),
        (LoadedUnit(NAME, VENDOR, enablement="disabled", runs=True), Use.TAKEN),
        (LoadedUnit(NAME, VENDOR, enablement="enabled"), Use.TAKEN),
        (LoadedUnit(NAME, VENDOR, enablement="static"), Use.TAKEN),
        (LoadedUnit(NAME, VENDOR, "etcd3.service", "disabled"), Use.TAKEN),
        (LoadedUnit(NAME, LOCAL, enablement="disabled"), Use.TAKEN),
        (LoadedUnit(NAME, f"/run/systemd/generator/{NAME}", enablement="generated"), Use.TAKEN),
    ],
)
def test_only_a_unit_that_nothing_would_start_is_not_taken(unit, use):
    assert unit.use is use


@pytest.mark.parametrize(
    ("unit", "command"),
    [
        (LoadedUnit(NAME, VENDOR), f"systemctl mask --now {NAME}"),
        (LoadedUnit(NAME, LOCAL), f"rm -f {LOCAL}"),
        (LoadedUnit(NAME, VENDOR, alias_of="etcd3.service"), f"ln -sf /dev/null {LOCAL}"),
        (LoadedUnit(NAME, "/run/systemd/transient/x", "", "transient"), f"systemctl stop {NAME}"),
    ],
)
def test_the_fix_that_keeps_the_unit_comes_first(unit, command):
    fix = conflict(unit, "use another name").fix
    assert fix.startswith("use another name; or, if it is no longer needed")
    assert command in steps(fix)[-1].line
