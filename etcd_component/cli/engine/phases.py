"""Groups the steps of an update, which are commands on machines, into phases.

For steps that did nothing unusual, only the heading of their phase is printed.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

from etcd_component.cli.engine.notices import Notices
from etcd_component.cli.engine.running_step import RunningStep
from etcd_component.model import resource_names, resource_types
from etcd_component.shared.machine.node_services import SERVICES


class _Phase(NamedTuple):
    heading: str
    usual_lines: int = 1
    """The most lines that a routine step prints. If it prints more, all of its lines are shown."""


_MONITOR: Final = _Phase("Setting up the monitor")
_PHASES: Final = {
    **dict.fromkeys(("login", "agent"), _Phase("Connecting to the machines")),
    "node": _Phase("Running the preflight checks", usual_lines=2),
    **dict.fromkeys(("guard", "reguard", "config"), _Phase("Writing the configuration")),
    "tls": _Phase("Installing certificates"),
    **dict.fromkeys(("archive", "binary"), _Phase("Preparing etcd's programs")),
    "member": _Phase("Bringing members online"),
    "rollout": _Phase("Checking which members need a restart"),
    **dict.fromkeys(("access", "declared"), _Phase("Setting up users and roles")),
    **{each.name: _Phase("Setting up node services") for each in SERVICES},
    **dict.fromkeys(("software", "secrets", "dashboards", "serve"), _MONITOR),
}
"""The phase of each kind of step. A kind that is missing here shows its lines."""
_DELETION_PHASES: Final = {
    **dict.fromkeys(("guard", "removal-check"), _Phase("Preparing the uninstall")),
    **{each.name: _Phase("Removing node services") for each in SERVICES},
}


def activity(step: RunningStep) -> str:
    """Return the progress text for a step that has printed nothing yet."""
    if step.kind == "rollout":
        return "restarting if needed"
    if phase := _phase(step):
        return phase.heading.lower()
    verb = "deleting" if step.is_deletion else "running"
    return f"{verb} the step {step.kind}" if step.kind else "in progress"


class Phases:
    """The phases of one run. Each heading is shown once, for all members and clusters."""

    def __init__(self) -> None:
        """Begin before the first phase."""
        self._headings: set[str] = set()
        self._notices = Notices()
        self._is_restore = False

    def lines(self, step: RunningStep) -> list[str]:
        """Return what to print for a step that has succeeded."""
        self._is_restore |= step.kind in resource_names.RESTORE_STEPS
        lines, notices = self._notices.separate(step)
        heading, phase = [], _phase(step)
        if lines and phase and self._is_routine(step, phase, lines):
            lines = []
            if phase.heading not in self._headings:
                heading = [phase.heading]
            self._headings.add(phase.heading)
        self._notices.remember(step, [*lines, *notices])
        return [*heading, *step.with_subject([*lines, *notices])]

    def _is_routine(self, step: RunningStep, phase: _Phase, lines: Sequence[str]) -> bool:
        is_brief, result = len(lines) <= phase.usual_lines, step.result
        if result is None:
            return is_brief and (step.is_deletion or step.kind == "login")
        if result.restarted or result.member == "joined":
            return False
        if step.kind == "declared":
            # The step `declared` manages etcd's users and prints a line for each, so its number of
            # lines says nothing. Treat only its first run as routine, and not even that run if it
            # may have deleted users, which happens when it prunes or after a restore.
            return step.is_creation and not (result.remove or self._is_restore)
        # When the steps `member` and `access` run again, they may start a stopped member or change
        # root's password, so their lines are shown.
        return is_brief and (step.is_creation or step.kind not in {"member", "access"})


def _phase(step: RunningStep) -> _Phase | None:
    if step.is_deletion:
        # The name alone can mislead: the step for an etcd user named `db-1-guard` is named like the
        # step `guard` of a member. So also check that the step's parent is an instance.
        is_of_member = resource_types.is_within(step.urn, resource_types.INSTANCE)
        return _DELETION_PHASES.get(step.kind) if is_of_member else None
    phase = _PHASES.get(step.kind)
    if phase and resource_types.is_within(step.urn, resource_types.MONITOR):
        return phase._replace(heading=_MONITOR.heading)
    return phase
