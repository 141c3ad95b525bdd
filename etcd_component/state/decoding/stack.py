"""Decode the record of a whole stack from its state."""

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any

from etcd_component.model import resource_names, resource_types
from etcd_component.model.resource_names import Step
from etcd_component.state.decoding import machines, pki, visible_text
from etcd_component.state.decoding.cluster import cluster_record
from etcd_component.state.last_update import LastUpdate, RecordedCommand, Resource, parse
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.monitor import MonitorRecord
from etcd_component.state.records.stack import Deletion, ResourceRecord, StackRecord
from etcd_component.state.records.visible_text import VisibleText
from etcd_component.state.steps import StepKind, login_for_deletion


def from_export(exported: Mapping[str, Any], within: str = "") -> StackRecord:
    """Return the record of an exported state, with or without secrets in plain text.

    `within` limits the record to the components of that type. That excludes the program's other
    resources, whose names may clash with ours.
    """
    return stack_record(parse(exported, within))


def stack_record(state: LastUpdate) -> StackRecord:
    """Return the record of a parsed state."""
    instances: dict[str, list[str]] = {name: [] for name in state.names(resource_types.CLUSTER)}
    for name in state.names(resource_types.INSTANCE):
        parent = state.exported[resource_types.INSTANCE, name].get("parent", "")
        instances.setdefault(resource_names.of_urn(parent), []).append(name)
    clusters = {name: cluster_record(state, name, instances[name]) for name in sorted(instances)}
    deletable = [*_find_deletable(state, clusters)]
    retained: dict[str, list[str]] = {}
    for cluster, command in deletable:
        if state.retains(resource_types.CLUSTER, cluster, command):
            retained.setdefault(cluster, []).append(command.name)
    return StackRecord(
        clusters=clusters,
        monitor=_monitor(state),
        resources=tuple(_resource(state, each) for each in state.resources),
        deletions=tuple(
            Deletion(command.name, cluster, login_for_deletion(command.inputs, command.login))
            for cluster, command in deletable
            if command.login and command.name not in retained.get(cluster, ())
        ),
        retained=retained,
        logins=frozenset(each.login for each in state.commands.values() if each.login),
        transports=state.transports,
        visible_text=VisibleText(partial(visible_text.texts, state)),
    )


def _monitor(state: LastUpdate) -> MonitorRecord:
    name = resource_names.MONITOR
    steps: tuple[Step, ...] = ("login", "node", "serve")
    # Check the parent too, because the steps of a cluster or of the program may have similar names.
    commands = [
        each.name
        for each in state.resources
        if resource_types.is_within(each.urn, resource_types.MONITOR)
        and each.name in state.commands
        and resource_names.is_step_of_monitor(each.name)
    ]
    owners = dict.fromkeys(
        resource_names.owner_of(command, step) for step in steps for command in commands
    )
    return MonitorRecord(
        url=state.text_output(resource_types.MONITOR, name, "url"),
        owner=state.secret_text(resource_types.STASH, f"{name}-owner", "output"),
        password=state.secret_text(resource_types.STASH, f"{name}-password", "output"),
        ca=pki.certificate(state, resource_types.CA_CERTIFICATE, f"{name}-ca"),
        certificate=pki.certificate(state, resource_types.CERTIFICATE, name),
        machines={owner: machines.monitor_record(state, owner) for owner in owners if owner},
    )


def _resource(state: LastUpdate, resource: Resource) -> ResourceRecord:
    urn, kind, name = resource.urn, resource.kind, resource.name
    command = state.commands.get(name) if resource.step_kind is StepKind.COMMAND else None

    def owner(step: Step, *parents: str) -> str:
        # Check the parent's type too, because an etcd user may be named `node`.
        is_step = command and any(resource_types.is_within(urn, each) for each in parents)
        return resource_names.owner_of(name, step) if is_step else ""

    return ResourceRecord(
        urn,
        kind,
        resource.tainted,
        claim_of=owner("node", resource_types.INSTANCE, resource_types.MONITOR),
        membership_of=owner("member", resource_types.INSTANCE),
        holds_serials=kind == resource_types.LOCAL_COMMAND
        and not resource.step_kind
        and resource_types.is_within(urn, resource_types.CLIENT),
        only_holds_a_value=kind == resource_types.STASH or bool(command and command.runs_nothing),
        is_ca=kind in {resource_types.CA_CERTIFICATE, resource_types.PRIVATE_KEY}
        and (resource_types.CA_CERTIFICATE, name) in state.outputs
        and not resource_types.is_within(urn, resource_types.MONITOR),
    )


def _find_deletable(
    state: LastUpdate, clusters: Mapping[str, ClusterRecord]
) -> Iterator[tuple[str, RecordedCommand]]:
    """Yield the cluster's name and the Command for each Command with a delete script.

    Skip the Commands of lost instances.
    """
    instances = (each for cluster in clusters.values() for each in cluster.instances.values())
    lost = tuple(f"{each.name}-" for each in instances if each.lost)
    # One cluster's name may be a prefix of another's. The longer name sorts last, and so wins.
    cluster_of = {
        name: cluster for cluster in sorted(clusters) for name in state.command_names(f"{cluster}-")
    }
    for name, command in state.commands.items():
        if command.text("delete") and not name.startswith(lost):
            yield cluster_of.get(name, ""), command
