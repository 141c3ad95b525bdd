"""Deciding which instance and stack a machine belongs to, and what a command may do there.

A Pulumi stack claims a machine by writing a file (the claim) with its own ID and the instance's
name. Commands of other stacks then cannot change that instance.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import UP, Action, Command, Edit, EditKind, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.shared.machine import finding
from etcd_component.shared.machine.paths import overlap
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Trouble
from etcd_component.shared.operations.verdict import LeaveAlone, Proceed, RefuseVerdict, Verdict

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Iterator


@dataclass(frozen=True)
class Held:
    """The instance of a cluster on a machine.

    If the claim is lost, the name comes from etcd's configuration file.
    """

    cluster: str
    name: str = ""
    """The name of the instance; empty if there is none."""
    owner: str = ""
    """The stack that claimed the machine; empty if none did."""

    def is_of_another(self, owner: str) -> bool:
        """Return whether a stack other than `owner` has claimed the machine."""
        return bool(owner and self.owner and self.owner != owner)

    def describe(self, owner: str) -> str:
        """Return a description for messages, `holds ...`, from the view of stack `owner`."""
        if not self.name:
            return f"holds no instance of cluster {self.cluster}"
        if not self.owner:
            return f"holds {self.name} of cluster {self.cluster}, which no stack has claimed"
        if self.is_of_another(owner):
            return f"holds {self.name} of another stack's cluster {self.cluster}"
        return f"holds {self.name} of cluster {self.cluster}"


# ---- may a command run on this machine


def authorization(
    held: Held, instance: str, owner: str, *, removes: bool, may_finish: bool = False
) -> Verdict:
    """Decide whether a command for this instance may run on the machine.

    A command always applies to an instance, never just to a machine. `instance` and `owner` are
    empty if not specified; commands typed by people have no owner. `removes`: whether the command
    removes something. `may_finish`: whether it is an uninstall on a machine without clusters, which
    may finish an interrupted one.
    """
    if not owner:
        matches = instance in {"", held.name}
        return Proceed() if matches else RefuseVerdict(_refusal(held, instance, owner))
    if owner == held.owner and (instance or held.name) == held.name:
        return Proceed()
    if not removes:
        return RefuseVerdict(_refusal(held, instance, owner))
    if may_finish and not held.name:
        return Proceed()
    return LeaveAlone(
        Coded(
            "instance-not-here",
            "{instance} is not on this machine, which {described}. Nothing was removed",
            instance=instance or held.cluster,
            described=held.describe(owner),
        )
    )


def _refusal(held: Held, instance: str, owner: str) -> str:
    if not held.name:
        # The machine may have been wiped, reinstalled or returned to its former unit. Each needs
        # another fix, so refer to the status command, which tells them apart.
        fix = Remedy(
            "run {status}, which tells whether it was wiped, reinstalled or handed back",
            status=Command("etcd-cluster status"),
        )
    elif not held.owner:
        where = (
            Text("the {host} of {instance}", instance=instance) if instance else Text("its {host}")
        )
        fix = Remedy(
            "raise {repair} on {where} and run {up} to install it again",
            where=where,
            repair=Edit("etcd_repair", EditKind.RAISE),
            up=UP,
        )
    elif held.is_of_another(owner):
        fix = by_hand(
            Action.OTHER, "use the stack that manages it now, or adopt the cluster with a new stack"
        )
    else:
        fix = by_hand(
            Action.DECIDE, Text("restore {etcd_seq} on its {host}, or correct the {host}'s address")
        )
    return Coded(
        "wrong-instance",
        "this machine {described}, not {instance}; no changes were made. Fix: {fix}",
        described=held.describe(owner),
        instance=instance or "one of this stack",
        fix=fix,
    )


# ---- may a machine be claimed


class MachineUse(Enum):
    """What a machine is used for, from the view of an instance that wants to claim it."""

    FREE = auto()
    OURS = auto()
    """A machine on which this instance is already installed."""
    NEVER_JOINED = auto()
    """A former instance with another name claimed the machine, but has no data here."""
    REMOVED = auto()
    """The cluster has removed the former instance: at least one peer answers, and none lists it."""
    TAKES_PART = auto()
    UNKNOWN = auto()
    """A former instance may still be a member: it was not seen to serve, nor to be removed."""


def decide_use(
    held: Held, name: str, owner: str, occupant: MachineUse
) -> MachineUse | finding.MachineFinding:
    """Decide whether the machine is free for the instance `name` of a stack.

    `owner` is empty for commands typed by people. An instance of another stack may have the same
    name, and an instance with another number must not replace a running member.

    Returns FREE or OURS; NEVER_JOINED or REMOVED if the machine is free once the files of that
    `occupant` are removed; or a finding if another instance uses the machine.
    """
    if not held.name:
        return MachineUse.FREE
    removal = (
        f"`etcd-node uninstall --cluster {held.cluster} --name {held.name} --remove-data --yes`"
    )
    troubles = {Trouble.LOST_STATE} if held.is_of_another(owner) else ()
    if (decision := table.decide_in_trouble(Operation.CLAIM, troubles)).is_refused:
        return finding.MachineFinding(
            Coded(
                decision.rule,
                "{name} belongs to another stack (or the state of this one was lost)",
                name=held.name,
            ),
            decision.append_rule(
                Remedy(
                    "{adopt}; to delete that instance for good, run {removal} here",
                    adopt=decision.remedy,
                    removal=removal,
                )
            ),
        )
    if held.name == name:
        return MachineUse.OURS
    if owner and occupant in {MachineUse.NEVER_JOINED, MachineUse.REMOVED}:
        return occupant
    fix = Remedy(
        "restore {seq} on its {host}; to replace {name}, delete its {line}, run `pulumi up`,"
        " then add this machine with its new {etcd_seq}",
        seq=Edit("etcd_seq", EditKind.REVERT, held.name),
        name=held.name,
    )
    if occupant != MachineUse.TAKES_PART:
        fix += (
            f". If the cluster has removed it for good, run {removal} here, then `pulumi up` again"
        )
    problem = Coded(
        "machine-occupied",
        "this machine holds {occupant} of cluster {cluster}, not {name}",
        occupant=held.name,
        cluster=held.cluster,
        name=name,
    )
    return finding.MachineFinding(problem, fix)


def advise_another_directory(instance: str = "") -> Remedy:
    """Return the fix for a data directory that cannot be used."""
    return Remedy("set {data} to another directory", data=Edit("etcd_data", EditKind.SET, instance))


def port_conflicts(
    other: str, claimed: Iterable[int], ports: Container[int]
) -> list[finding.MachineFinding]:
    """Return a finding for each of `ports` that the instance `other` has already claimed."""
    return [
        finding.MachineFinding(
            Coded(
                "port-claimed",
                "the port {port} is claimed by {other} on this machine",
                port=port,
                other=other,
            ),
            by_hand(Action.OTHER, Text("choose another port in the {inventory}")),
        )
        for port in claimed
        if port in ports
    ]


def data_conflicts(
    other: str, claimed: str, data: str, real: str
) -> Iterator[finding.MachineFinding]:
    """Yield a finding if the data directory overlaps that of the instance `other`.

    There is no conflict if the other claim records no directory.
    """
    if claimed and overlap(real, claimed):
        yield finding.MachineFinding(
            Coded(
                "data-directory-shared",
                "the data directory of {other} is {claimed}, which cannot be shared with {data}",
                other=other,
                claimed=claimed,
                data=data,
            ),
            advise_another_directory(),
        )


# ---- whose data is in a directory


def foreign_data_finding(
    record: dict[str, str], *, has_member: bool, real: str, owner: str
) -> finding.MachineFinding:
    """Return the finding for a data directory with files that are not this instance's."""
    if not has_member or not record.get("name"):
        return finding.MachineFinding(
            Coded(
                "data-directory-not-empty",
                "{directory} is not empty and does not belong to this instance",
                directory=real,
            ),
            by_hand(
                Action.DECIDE,
                "inspect it, then move its contents away, or " + advise_another_directory(),
            ),
        )
    whose = f"{record['name']} of cluster {record.get('cluster', '')}"
    if owner and record.get("owner", "") != owner:
        whose += " of another stack (or one that was destroyed)"
    if record.get("left"):
        whose += ", which has left the cluster"
    return finding.MachineFinding(
        Coded(
            "data-of-another-instance",
            "{directory} holds the data of {whose}",
            directory=real,
            whose=whose,
        ),
        by_hand(Action.OTHER, "move it away, or " + advise_another_directory()),
    )
