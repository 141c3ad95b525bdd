"""Whether the name of a systemd unit is free for us.

A unit file in /etc/systemd/system hides every other unit of its name, so a missing file proves
nothing: the name may belong to a package, an alias, a generator or `systemd-run`.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Command, Remedy
from etcd_component.shared.machine.finding import MachineFinding

_ADMINISTRATORS = "/etc/systemd/system/"
_VENDORS = ("/lib/systemd/", "/usr/lib/systemd/")


class NameUse(Enum):
    """Whether a unit that is not ours uses a name."""

    NONE = auto()
    """No unit has the name, or only ours, or one that is stopped and masked."""
    DORMANT = auto()
    """A package has a unit of that name, which is stopped and disabled."""
    TAKEN = auto()


@dataclass(frozen=True)
class LoadedUnit:
    """What systemd has under a name."""

    name: str
    file: str = ""
    """The file that defines the unit; empty if that file is ours or masks the unit."""
    alias_of: str = ""
    enablement: str = ""
    """systemd's `UnitFileState`: enabled, disabled, static, generated, transient ..."""
    runs: bool = False
    """Whether the unit runs another program than ours.

    That is possible even if the unit file is ours.
    """

    @property
    def use(self) -> NameUse:
        """Whether a unit that is not ours uses the name."""
        if self.runs or self.alias_of:
            return NameUse.TAKEN
        if not self.file:
            return NameUse.NONE
        is_dormant = self.is_of_a_package and self.enablement == "disabled"
        return NameUse.DORMANT if is_dormant else NameUse.TAKEN

    @property
    def is_of_a_package(self) -> bool:
        """Whether a package has installed the unit, which is then dormant once disabled."""
        return self.file.startswith(_VENDORS)


def conflict(unit: LoadedUnit, otherwise: str) -> MachineFinding:
    """Return the finding for a name that is taken. `otherwise` is the fix that keeps the unit."""
    if unit.alias_of:
        problem = Coded(
            "unit-name-is-alias",
            "{unit} is an alias of {alias_of}, which was not created by etcd-node",
            unit=unit.name,
            alias_of=unit.alias_of,
        )
    elif unit.file:
        problem = Coded(
            "unit-file-unmanaged",
            "{file} was not created by etcd-node, and our {unit} would replace it",
            file=unit.file,
            unit=unit.name,
        )
    else:
        problem = Coded(
            "unit-runs-other-program",
            "{unit} runs a program that was not started by etcd-node",
            unit=unit.name,
        )
    fix = Remedy(
        "{otherwise}; or, if it is no longer needed, run {free} here",
        otherwise=otherwise,
        free=Command(command_that_frees(unit)),
    )
    return MachineFinding(problem, fix)


def command_that_frees(unit: LoadedUnit) -> str:
    """Return the command line that frees the unit's name."""
    if unit.alias_of:
        return f"ln -sf /dev/null {_ADMINISTRATORS}{unit.name}; systemctl daemon-reload"
    if not unit.file or unit.enablement == "transient":
        return f"systemctl stop {unit.name}"
    if unit.file.startswith(_ADMINISTRATORS):
        return f"systemctl disable --now {unit.name}; rm -f {unit.file}; systemctl daemon-reload"
    # Mask the unit, so that it stays off after our uninstall and after an upgrade of its package.
    return f"systemctl mask --now {unit.name}"
