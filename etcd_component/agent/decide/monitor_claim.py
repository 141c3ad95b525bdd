"""Deciding whether a command may change the monitoring server on this machine.

A Pulumi stack claims the monitor by recording its ID there. Other stacks then cannot change it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.shared.operations.verdict import LeaveAlone, Proceed, RefuseVerdict

if TYPE_CHECKING:
    from etcd_component.shared.operations.verdict import Verdict


@dataclass(frozen=True)
class Holding:
    """What is installed on the machine."""

    there: bool
    """Whether any files of a monitor exist."""
    owner: str
    """The stack that claimed the monitor; empty if none did."""
    data: str
    """The data directory; empty if unknown."""


def decide(
    holding: Holding, *, owner: str, removes: bool, remove_data: bool, confirmed: bool
) -> Verdict:
    """Decide what a command may do here. `owner` is its stack; empty if a person typed it."""
    if not owner:
        if removes and holding.there and not confirmed:
            return RefuseVerdict(_describe_removal(holding, remove_data=remove_data))
        return Proceed()
    if holding.owner == owner:
        return Proceed()
    whose = "the monitor of another stack" if holding.owner else "no claim of this stack"
    if not removes:
        return RefuseVerdict(
            Coded(
                "monitor-not-owned",
                "this machine holds {whose}; no changes were made. Run `pulumi up` with the stack"
                " that created it; if its files were lost, delete {etcd_monitor}, run `pulumi up`,"
                " and add it again",
                whose=whose,
            )
        )
    if not holding.there:
        # No monitor is here, but go on: an interrupted uninstall may have left `etcd-monitor`
        # itself, which must still be removed.
        return Proceed()
    return LeaveAlone(
        Coded(
            "monitor-not-here",
            "the monitor of this stack is not on this machine, which holds {whose}. Nothing was"
            " removed",
            whose=whose,
        )
    )


def _describe_removal(holding: Holding, *, remove_data: bool) -> str:
    more = " --remove-data" if remove_data else ""
    fate = ", which would be DELETED" if remove_data else ""
    return Coded(
        "monitor-uninstall-unconfirmed",
        "this machine is the monitor of stack {owner}, with its data in {data}{fate}. Nothing was"
        " removed. To confirm: etcd-monitor uninstall{flag} --yes",
        owner=holding.owner or "unknown",
        data=holding.data or "no directory",
        fate=fate,
        flag=more,
    )
