"""The check for other systemd units that depend on the member's unit or conflict with it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.message import Message
from etcd_component.agent.member.units.unit_names import PACKAGES_UNIT
from etcd_component.agent.system import dependents
from etcd_component.shared.machine.dependent_units import CONFLICTS, select_running
from etcd_component.shared.machine.finding import MachineFinding

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.preflight.subject import Subject


def dependent_units(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Report the units that depend on the member's unit, or conflict with it.

    Only a new member is refused, and only if its start would stop a running unit. An existing
    member gets warnings, because the update may be its repair.
    """
    own, adoption = subject.paths.unit, subject.state.adoption
    # Also check the other tool's etcd unit, which is usually disabled once this member serves.
    for unit in sorted({own, adoption.unit if adoption else PACKAGES_UNIT} - {""}):
        found = dependents.find(unit)
        is_new = unit == own and not subject.has_joined
        stopped = select_running(found, CONFLICTS) if is_new else []
        yield from (each.finding if each in stopped else Message(str(each)) for each in found)
