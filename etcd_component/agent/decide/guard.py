"""Deciding whether a node allows its member to leave the cluster, or to be uninstalled."""

from __future__ import annotations

from dataclasses import dataclass

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import UP, Command, Edit, EditKind, Remedy
from etcd_component.shared.operations.verdict import Proceed, RefuseVerdict


@dataclass(frozen=True)
class Guarded:
    """The facts that can forbid the removal of an instance."""

    name: str
    is_member: bool
    """Whether the instance has joined its cluster, and not left it."""
    is_in_use: bool
    """Whether its stack still uses it: neither the instance nor the cluster is being deleted."""
    safeguard: bool
    file: str
    """The file that records `is_in_use` and `safeguard`."""
    is_listed: bool = False
    """Whether a running cluster lists the instance as a started member.

    This may be true even if the files on the node say that the instance is no member.
    """


def may_leave(seen: Guarded) -> Proceed | RefuseVerdict:
    """Refuse to release a member from its cluster or its stack while `etcd_safeguard` is set."""
    if not (seen.is_member and seen.safeguard):
        return Proceed()
    return RefuseVerdict(
        Coded(
            "safeguard-set",
            "{name} is protected by {etcd_safeguard}. Nothing was removed. Set it to false and run"
            " `pulumi up` first, with {name} in the {inventory} and without protect=True; if no"
            " stack manages this machine any more, run `rm {file}` on it",
            name=seen.name,
            file=seen.file,
        )
    )


def may_uninstall(seen: Guarded, *, confirmed: bool) -> Proceed | RefuseVerdict:
    """Decide whether the instance may be uninstalled.

    `confirmed` says that a person has confirmed the uninstall on this machine.
    """
    if (seen.is_member or seen.is_listed) and seen.is_in_use and not confirmed:
        return RefuseVerdict(
            Coded(
                "uninstall-of-member",
                "{name} has not left its cluster, and the cluster is not being destroyed. Nothing"
                " was removed. {fix}",
                name=seen.name,
                fix=Remedy(
                    "Run {up} with its present address and without --replace, after `pulumi state"
                    " untaint` if the resource is tainted. To reinstall its files, raise {repair}"
                    " on its {host}",
                    up=UP,
                    repair=Edit("etcd_repair", EditKind.RAISE, seen.name),
                ),
            )
        )
    return may_leave(seen)


def may_go_alone(seen: Guarded) -> Proceed | RefuseVerdict:
    """Decide whether an instance may be uninstalled while the rest of its cluster stays."""
    # If the instance is still in use, Pulumi is only replacing the resource that runs this check.
    # Proceeding is safe, because `may_uninstall` would refuse an uninstall.
    if seen.is_in_use or not seen.is_listed:
        return Proceed()
    return RefuseVerdict(
        Coded(
            "partial-destroy-of-member",
            "{name} has not left its cluster, and this run does not destroy the whole cluster."
            " The member and its data stay. {fix}",
            name=seen.name,
            fix=Remedy(
                "To remove only {name}, first run {up} with {name} in the {inventory}, and then"
                " remove it again. To remove all members, run {destroy} without --target and"
                " --exclude",
                name=seen.name,
                up=UP,
                destroy=Command("pulumi destroy"),
            ),
        )
    )
