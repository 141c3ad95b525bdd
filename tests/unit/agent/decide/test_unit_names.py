"""Whether the name of a unit is free, and how to free it."""

import pytest

from etcd_component.advice.remedy import steps
from etcd_component.agent.decide.unit_names import LoadedUnit, NameUse, conflict
from tests.unit.helpers.codes import Code

NAME = "etcd.service"
VENDOR, LOCAL = f"/usr/lib/systemd/system/{NAME}", f"/etc/systemd/system/{NAME}"


@pytest.mark.parametrize(
    ("unit", "use"),
    [
        (LoadedUnit(NAME), NameUse.NONE),
        (LoadedUnit(NAME, enablement="enabled"), NameUse.NONE),
        (LoadedUnit(NAME, enablement="masked"), NameUse.NONE),
        (LoadedUnit(NAME, enablement="masked", runs=True), NameUse.TAKEN),
        (LoadedUnit(NAME, VENDOR, enablement="disabled"), NameUse.DORMANT),
        (LoadedUnit(NAME, VENDOR, enablement="disabled", runs=True), NameUse.TAKEN),
        (LoadedUnit(NAME, VENDOR, enablement="enabled"), NameUse.TAKEN),
        (LoadedUnit(NAME, VENDOR, enablement="static"), NameUse.TAKEN),
        (LoadedUnit(NAME, VENDOR, "etcd3.service", "disabled"), NameUse.TAKEN),
        (LoadedUnit(NAME, LOCAL, enablement="disabled"), NameUse.TAKEN),
        (LoadedUnit(NAME, f"/run/systemd/generator/{NAME}", enablement="generated"), NameUse.TAKEN),
    ],
)
def test_only_a_unit_that_nothing_would_start_is_not_taken(unit, use):
    assert unit.use is use


@pytest.mark.parametrize(
    ("unit", "code", "command"),
    [
        (
            LoadedUnit(NAME, VENDOR),
            Code("unit-file-unmanaged").saying(
                f"{VENDOR} was not created by etcd-node, and our {NAME} would replace it"
            ),
            f"systemctl mask --now {NAME}",
        ),
        (LoadedUnit(NAME, LOCAL), Code("unit-file-unmanaged", file=LOCAL), f"rm -f {LOCAL}"),
        (
            LoadedUnit(NAME, VENDOR, alias_of="etcd3.service"),
            Code("unit-name-is-alias").saying("is an alias of etcd3.service"),
            f"ln -sf /dev/null {LOCAL}",
        ),
        (
            LoadedUnit(NAME, "/run/systemd/transient/x", "", "transient"),
            Code("unit-file-unmanaged"),
            f"systemctl stop {NAME}",
        ),
    ],
)
def test_the_fix_that_keeps_the_unit_comes_first(unit, code, command):
    finding = conflict(unit, "use another name")
    assert finding == code
    fix = finding.fix
    assert fix.startswith("use another name; or, if it is no longer needed")
    assert command in steps(fix)[-1].line
