"""Refusals of unsafe `--replace`, `--target-replace` and `pulumi state taint`.

Pulumi replaces the single resource, which could uninstall a running member, and does not tell the
program. So the program reads the command line of the `pulumi` that runs it, and the state.
"""

import re
from collections.abc import Iterable, Iterator, Sequence

from etcd_component.advice.remedy import Change, Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.model import resource_names, resource_types
from etcd_component.model.errors import ConfigurationError, InvalidInventory
from etcd_component.state.last_update import LastUpdate, Resource


class RefusedReplacement(InvalidInventory):
    """The first review of a run raises it for the whole stack, before any cluster is changed."""

    subject = ""
    """Whose resources they are, such as `cluster a`, which may not be the one under review."""


def refuse(previous: LastUpdate, patterns: Sequence[str]) -> None:
    """Raise RefusedReplacement if there are `refusals`."""
    if errors := refusals(previous, patterns):
        owned: dict[str, list[Resource]] = {}
        for resource in _replaced(previous, patterns):
            owned.setdefault(_component(resource, previous), []).append(resource)
        refusal = RefusedReplacement(errors)
        refusal.subject = ", ".join(
            name for name in sorted(owned) if _errors(previous, owned[name])
        )
        raise refusal


def refusals(previous: LastUpdate, patterns: Iterable[str]) -> tuple[ConfigurationError, ...]:
    """The reasons why resources must not be replaced; empty if they may."""
    return _errors(previous, _replaced(previous, patterns))


def _replaced(previous: LastUpdate, patterns: Iterable[str]) -> list[Resource]:
    expressions = [re.compile(_as_expression(pattern)) for pattern in patterns]
    return [
        resource
        for resource in previous.resources
        if resource.tainted or any(expression.fullmatch(resource.urn) for expression in expressions)
    ]


def _component(resource: Resource, previous: LastUpdate) -> str:
    """The monitor or cluster of a resource, whose name begins with its instance or its cluster."""
    if resource_types.is_within(resource.urn, resource_types.MONITOR):
        return resource_names.MONITOR
    clusters = {name: name for name in previous.names(resource_types.CLUSTER)}
    if resource_types.is_within(resource.urn, resource_types.INSTANCE):
        clusters = {name: each.cluster for name, each in previous.instances.items()}
    prefixes = [name for name in clusters if resource.name.startswith((f"{name}-", f"{name}:"))]
    return f"cluster {clusters[max(prefixes, key=len)]}" if prefixes else "stack"


def _errors(previous: LastUpdate, replaced: Sequence[Resource]) -> tuple[ConfigurationError, ...]:
    errors = [
        ConfigurationError(_location(resource), *objection)
        for resource in replaced
        if (objection := _objection(resource, previous))
    ]
    return (*errors, *_several_members(replaced))


def _as_expression(pattern: str) -> str:
    """A pattern of URNs as a regular expression: as in Pulumi, `*` matches no colon, `**` all."""
    parts = (re.escape(part).replace(r"\*", "[^:]*") for part in pattern.split("**"))
    return ".*".join(parts)


def _location(resource: Resource) -> str:
    return f"`taint` of {resource.name}" if resource.tainted else f"--replace {resource.name}"


def _objection(resource: Resource, previous: LastUpdate) -> tuple[str, str] | None:
    """Problem and fix; None if the resource may be replaced."""
    name, kind = resource.name, resource.kind
    if instance := _owner(resource, "node", resource_types.INSTANCE):
        return (
            f"this would uninstall {instance} with its data, while it is a member of the cluster",
            (
                Remedy(
                    "raise {repair} on its {host} to reinstall its files, or {etcd_rejoin} to have"
                    " it join again with the data of the others",
                    repair=Edit("etcd_repair", Change.RAISE),
                )
            ),
        )
    if _owner(resource, "node", resource_types.MONITOR):
        return (
            "this would uninstall the monitor and not install it again",
            Text("delete {etcd_monitor}, run `pulumi up`, then add it again"),
        )
    is_of_client = resource_types.is_within(resource.urn, resource_types.CLIENT)
    if is_of_client and kind == resource_types.LOCAL_COMMAND:
        problem = "the stack would forget certificates of this client, and could not revoke them"
        return problem, f"{_omit(resource)}; for a new certificate, raise its cert_generation"
    if previous.only_holds_a_value(resource):
        problem = "this value is permanent: the nodes identify the stack or the cluster by it"
        return problem, _omit(resource)
    if (
        kind in {resource_types.CA_CERTIFICATE, resource_types.PRIVATE_KEY}
        and name in previous.names(resource_types.CA_CERTIFICATE)
        and not resource_types.is_within(resource.urn, resource_types.MONITOR)
    ):
        problem = (
            "with a new CA at once, members and clients would reject each other's certificates"
        )
        fix = "rotate the CA in steps: docs/operations/certificates.md"
        return problem, f"{_omit(resource)}; {fix}"
    return None


def _owner(resource: Resource, step: resource_names.Step, parent: str) -> str:
    """The instance or monitor of which this is the Command for a step; empty if it is not."""
    # A user may have the name `node`, so the type of the parent counts.
    if resource.kind == resource_types.COMMAND and resource_types.is_within(resource.urn, parent):
        return resource_names.owner_of(resource.name, step)
    return ""


def _omit(resource: Resource) -> str:
    if resource.tainted:
        return f"run `pulumi state untaint '{resource.urn}'`"
    return "omit the option"


def _several_members(replaced: Iterable[Resource]) -> Iterator[ConfigurationError]:
    """Several members of a cluster: each would leave and join again, all at the same time."""
    clusters: dict[str, list[str]] = {}
    for resource in replaced:
        if instance := _owner(resource, "member", resource_types.INSTANCE):
            clusters.setdefault(instance.rpartition("-")[0], []).append(instance)
    for cluster, members in clusters.items():
        if len(members) > 1:
            yield ConfigurationError(
                f"--replace of {', '.join(sorted(members))}",
                f"these members of cluster {cluster} would leave it at the same time",
                "replace one member per update",
            )
