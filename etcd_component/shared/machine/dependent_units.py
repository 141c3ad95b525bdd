"""Third-party units that systemd stops or starts together with etcd's unit."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Action, Remedy, by_hand
from etcd_component.shared.machine.finding import MachineFinding

if TYPE_CHECKING:
    from collections.abc import Iterable

BINDS_TO, CONFLICTS, REQUISITE, UPHOLDS = "BindsTo", "Conflicts", "Requisite", "Upholds"
STOP_PROPAGATED = "StopPropagatedFrom"
FOLLOW_AN_EXIT = (BINDS_TO, STOP_PROPAGATED)
"""The dependencies that stop a unit when etcd exits by itself, as a removed member does."""
_EFFECTS = {
    BINDS_TO: "stops {units} whenever etcd stops or crashes, also for a restore, a move, a reset of"
    " root's password or the fence",
    STOP_PROPAGATED: "stops {units} when etcd crashes, leaves its cluster or is stopped by hand",
    CONFLICTS: "stops {units} whenever etcd starts",
    UPHOLDS: "starts etcd again whenever it must stay stopped, as in a restore",
}
_USUAL_EFFECT = "takes {units} down when etcd crashes, or is stopped or restarted by hand"


@dataclass(frozen=True)
class Dependent:
    """A unit with a dependency on etcd's."""

    name: str
    setting: str
    """The kind of the dependency, such as `Requires`."""
    on: str
    """The name of etcd's unit."""
    affected: tuple[str, ...]
    """The dependent unit and all units that stop with it, except systemd targets."""
    runs: bool
    edit: str
    """The instruction for removing the dependency: what to change in which files."""

    @property
    def needs_the_unit(self) -> bool:
        """Whether it cannot start once etcd's unit is deleted or masked."""
        return self.setting in {BINDS_TO, REQUISITE, "Requires"}

    @property
    def cause(self) -> str:
        """The dependency in words."""
        return f"{self.name} has {self.setting}={self.on}"

    @property
    def problem(self) -> str:
        """The dependency, and what follows from it."""
        effect = _EFFECTS.get(self.setting, _USUAL_EFFECT).format(units=", ".join(self.affected))
        later = ", and cannot start it once etcd is removed" if self.needs_the_unit else ""
        return Coded(
            "unit-depends-on-etcd",
            "{cause}, so systemd {effect}{later}",
            cause=self.cause,
            effect=effect,
            later=later,
        )

    @property
    def fix(self) -> Remedy:
        """How to end the dependency."""
        return by_hand(
            Action.DECIDE,
            f"{self.edit} (a drop-in cannot remove a dependency), and run `systemctl"
            " daemon-reload`, which restarts nothing",
        )

    @property
    def finding(self) -> MachineFinding:
        """The problem and its fix, for a refusal."""
        return MachineFinding(self.problem, self.fix)

    def __str__(self) -> str:
        return self.problem + ". Fix: " + self.fix


def select_running(found: Iterable[Dependent], *settings: str) -> list[Dependent]:
    """Return the dependents that are running and have one of these kinds of dependency."""
    return [each for each in found if each.runs and each.setting in settings]
