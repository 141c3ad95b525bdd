"""Refusals of unsafe uses of `--replace`, `--target-replace` and `pulumi state taint`.

Pulumi replaces just the named resource, which could uninstall a running member, and does not tell
the program. So the program finds such resources itself, in the state and on the command line of the
`pulumi` process that runs it.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Self

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, Command, Edit, EditKind, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import resource_names, resource_types
from etcd_component.model.errors import InvalidInventory
from etcd_component.plan.types import StackPlan
from etcd_component.state.records.stack import ResourceRecord, StackRecord


class RefusedReplacement(InvalidInventory):
    """The refusal of a replacement, for the whole stack.

    It is raised when the run's first cluster is checked, before any cluster is changed.
    """

    subject = ""
    """The owners of the refused resources, such as `cluster a`.

    An owner may be another cluster than those that are being checked.
    """

    @classmethod
    def from_plan(cls, plan: StackPlan) -> Self:
        """Return the error for a plan that `refuse_unsafe` has refused."""
        owned: dict[str, list[ResourceRecord]] = {}
        for resource in replaced_resources(plan):
            owned.setdefault(_owner_of(resource, plan.previous), []).append(resource)
        error = cls(plan.errors)
        error.subject = ", ".join(name for name in sorted(owned) if _errors(owned[name]))
        return error


def refuse_unsafe(plan: StackPlan) -> tuple[Message, ...]:
    """Refuse the resources that are tainted or named by `--replace`, and must not be replaced."""
    return _errors(replaced_resources(plan))


def replaced_members(plan: StackPlan) -> set[str]:
    """Return the instances that leave their cluster and join again, without any edit."""
    return {each.membership_of for each in replaced_resources(plan) if each.membership_of}


def replaced_resources(plan: StackPlan) -> list[ResourceRecord]:
    """Return the resources that are tainted or named by `--replace`."""
    expressions = [re.compile(_as_expression(pattern)) for pattern in plan.run.replaced]
    return [
        resource
        for resource in plan.previous.resources
        if resource.tainted or any(expression.fullmatch(resource.urn) for expression in expressions)
    ]


def _owner_of(resource: ResourceRecord, previous: StackRecord) -> str:
    """Return the monitor or cluster that owns a resource, by the prefix of the resource's name."""
    if resource_types.is_within(resource.urn, resource_types.MONITOR):
        return resource_names.MONITOR
    clusters = {name: name for name in previous.clusters}
    if resource_types.is_within(resource.urn, resource_types.INSTANCE):
        clusters = {name: each.cluster for name, each in previous.instances.items()}
    prefixes = [name for name in clusters if resource.name.startswith((f"{name}-", f"{name}:"))]
    return f"cluster {clusters[max(prefixes, key=len)]}" if prefixes else "stack"


def _errors(replaced: Sequence[ResourceRecord]) -> tuple[Message, ...]:
    errors = [
        Message.refusal(_location(resource), *objection)
        for resource in replaced
        if (objection := _objection(resource))
    ]
    return (*errors, *_refuse_several_members(replaced))


def _as_expression(pattern: str) -> str:
    """Convert a URN pattern to a regular expression. As in Pulumi, only `**` matches a colon."""
    parts = (re.escape(part).replace(r"\*", "[^:]*") for part in pattern.split("**"))
    return ".*".join(parts)


def _location(resource: ResourceRecord) -> str:
    return f"`taint` of {resource.name}" if resource.tainted else f"--replace {resource.name}"


def _objection(resource: ResourceRecord) -> tuple[Coded, Remedy] | None:
    """Return the problem and its fix, or None if the resource may be replaced."""
    is_of_instance = resource_types.is_within(resource.urn, resource_types.INSTANCE)
    if is_of_instance and (instance := resource.claim_of):
        return (
            Coded(
                "replacement-uninstalls-member",
                "this would uninstall {name} with its data, while it is a member of the cluster",
                name=instance,
            ),
            (
                Remedy(
                    "raise {repair} on its {host} to reinstall its files, or {etcd_rejoin} to have"
                    " it join again if other voters have the data",
                    repair=Edit("etcd_repair", EditKind.RAISE),
                )
            ),
        )
    if resource.claim_of:
        return (
            Coded(
                "replacement-uninstalls-monitor",
                "this would uninstall the monitor and not install it again",
            ),
            by_hand(
                Action.OTHER, Text("delete {etcd_monitor}, run {pulumi:up}, then add it again")
            ),
        )
    if resource.holds_serials:
        problem = Coded(
            "replacement-forgets-certificates",
            "the stack would forget certificates of this client, and could not revoke them",
        )
        return problem, _advise_undo(
            resource
        ) + "; for a new certificate, raise its cert_generation"
    if resource.only_holds_a_value:
        problem = Coded(
            "replacement-of-permanent-value",
            "this value is permanent: the nodes identify the stack or the cluster by it",
        )
        return problem, _advise_undo(resource)
    if resource.is_ca:
        problem = Coded(
            "replacement-of-ca",
            "with a new CA at once, members and clients would reject each other's certificates",
        )
        fix = "rotate the CA in steps: `etcd-cluster help certificates`"
        return problem, _advise_undo(resource) + f"; {fix}"
    return None


def _advise_undo(resource: ResourceRecord) -> Remedy:
    if resource.tainted:
        return Remedy("run {untaint}", untaint=Command(f"pulumi state untaint '{resource.urn}'"))
    return by_hand(Action.OTHER, "omit the option")


def _refuse_several_members(replaced: Iterable[ResourceRecord]) -> Iterator[Message]:
    """Refuse to replace several members of a cluster, which would all leave at the same time."""
    clusters: dict[str, list[str]] = {}
    for resource in replaced:
        if instance := resource.membership_of:
            clusters.setdefault(instance.rpartition("-")[0], []).append(instance)
    for cluster, members in clusters.items():
        if len(members) > 1:
            yield Message.refusal(
                f"--replace of {', '.join(sorted(members))}",
                Coded(
                    "replacement-of-several-members",
                    "these members of cluster {cluster} would leave it at the same time",
                    cluster=cluster,
                ),
                by_hand(Action.OTHER, "replace one member per update"),
            )
