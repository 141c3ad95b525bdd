"""The loading of an inventory, in our own format or Pigsty's, into clusters and a monitor.

A load has three passes: `_parse` reads the groups, `build` makes clusters and the monitor
from them, and `validate` checks these against each other. All configuration errors are reported
together, before any node is changed.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from etcd_component import ssh
from etcd_component.advice.text import Text
from etcd_component.inventory import stack_secrets
from etcd_component.inventory.building import login_errors, servers
from etcd_component.inventory.building.builder import ClusterBuilder, InstanceBuilder, build_cluster
from etcd_component.inventory.building.monitor import MonitorBuilder, build_monitor
from etcd_component.inventory.checks import (
    backup_directories,
    cross_checks,
    data_directories,
    delivery_clashes,
    former_settings,
    metrics_addresses,
    misread_values,
    no_effect,
    pasted_values,
)
from etcd_component.inventory.reading import playbook_folders, vars_folders
from etcd_component.inventory.reading.groups import Group, read_groups
from etcd_component.inventory.reading.inventory_file import read_file
from etcd_component.inventory.stack_config import (
    BuildContext,
    GetSetting,
    StackSettings,
    parse_settings,
)
from etcd_component.model import Cluster, Monitor, Node, releases, resource_names
from etcd_component.model.errors import Diagnostics, InvalidInventory
from etcd_component.model.login import KnownMachine
from etcd_component.model.monitor import RUNBOOK_URL
from etcd_component.shared.io.parallel import for_each
from etcd_component.state.records.stack import UNAVAILABLE, StackRecord
from etcd_component.text.yaml_nodes import Budget

__all__ = ["Configuration", "load", "read_file"]


@dataclass(frozen=True, slots=True)
class Configuration:
    """The clusters and the monitor of a stack, with warnings to print."""

    clusters: tuple[Cluster, ...]
    warnings: tuple[str, ...]
    monitor: Monitor | None = None
    drift: bool = True
    """Whether a preview reports drift: differences between the nodes and Pulumi's state."""
    runbook_url: str = RUNBOOK_URL
    """The page that alerts link to."""
    unknown: tuple[str, ...] = ()
    """The paths of the arguments that are Pulumi Outputs without a value yet.

    If there are any, the configuration has assumed values, and is fit only for a preview.
    """
    placeholders: tuple[str, ...] = ()
    """The `unknown` arguments that got a made-up value, because the state has no earlier value."""
    checksums: releases.Checksums = field(
        default_factory=releases.published_checksums, repr=False, compare=False
    )
    """The checksums of all known etcd releases.

    All are kept, because an existing cluster that the stack adopts may run any release.
    """
    exposed_places: tuple[str, ...] = ()
    """The paths of the secret arguments or settings that the state would newly show."""

    @property
    def nodes(self) -> dict[str, Node]:
        """The machines that an update connects to, keyed by instance name or the monitor's name."""
        present = (each for cluster in self.clusters for each in cluster.present)
        nodes = {each.name: each.node for each in present if not each.is_absent}
        if self.monitor and not self.monitor.lost:
            nodes[resource_names.MONITOR] = self.monitor.node
        return nodes

    @property
    def servers(self) -> list[Node]:
        """The machines that run etcd's clients and receive their files.

        Some may be in `nodes` too.
        """
        deliveries = (each for one in self.clusters for each in one.settings.deliveries.values())
        return [*dict.fromkeys(server for each in deliveries for server in each.servers)]


def load(
    get: GetSetting,
    environ: Mapping[str, str],
    *,
    previous: StackRecord | None = None,
    needs_ca: bool = True,
    offline: bool = False,
    stack: str = "",
    config_file: str = "",
) -> Configuration:
    """Load and validate the configuration of a stack.

    Args:
        get: Returns the parsed and decrypted value of a configuration key without its namespace.
        environ: The environment variables.
        previous: The record of the last update. A cluster keeps its recorded version unless
            `etcd_version` is set.
        needs_ca: Whether an update follows. Only then are an expired CA and mistakes such as a
            misspelt `etcd_safeguard` errors.
        offline: Whether to skip looking up SSH logins, as under mocks.
        stack: The name of the current directory's stack, for advice.
        config_file: The file with the stack's settings, for messages.

    Returns:
        The clusters, the monitor, and the warnings to print.

    Raises:
        InvalidInventory: The configuration has errors. It lists all of them.
    """
    diagnostics = Diagnostics(is_for_update=needs_ca)
    settings = parse_settings(
        get,
        environ,
        diagnostics,
        previous=previous or UNAVAILABLE,
        needs_ca=needs_ca,
        offline=offline,
        stack=stack,
    )
    groups = _parse(settings, config_file, diagnostics)
    if settings.inventory_file:
        stack_secrets.warn_of_plain_text(groups, diagnostics)
    if settings.secrets:
        groups = stack_secrets.apply(settings.secrets, groups, previous or UNAVAILABLE, diagnostics)
    clusters, monitor = build(settings, groups, diagnostics)
    validate(clusters, monitor, diagnostics)
    if settings.secrets and settings.site_secrets and not diagnostics.errors:
        stack_secrets.check_site(settings.site_secrets, settings.secrets, clusters, diagnostics)
    diagnostics.errors = stack_secrets.with_advice_on_braces(diagnostics.errors, groups)
    if file := settings.inventory_file:
        diagnostics.errors = [
            vars_folders.with_opt_out_advice(each, file) for each in diagnostics.errors
        ]
    diagnostics.raise_errors()
    no_effect.check_settings(settings, clusters, diagnostics)
    misread_values.check_settings(settings, diagnostics)
    return Configuration(
        _sorted_models(clusters),
        tuple(sorted(diagnostics.warnings)),
        monitor.monitor if monitor else None,
        settings.drift,
        settings.context.runbook_url,
        checksums=settings.context.checksums,
    )


# --- parse


def _parse(settings: StackSettings, config_file: str, diagnostics: Diagnostics) -> list[Group]:
    """Read the clusters' groups in the inventory of a stack."""
    file = settings.inventory_file
    budget = Budget()
    if settings.vars_folders:
        vars_folders.warn_of_others(Path.cwd(), file, diagnostics)
    try:
        if not file:
            is_missing = config_file and not settings.inventory
            source = f"{config_file}: etcd:inventory" if is_missing else ""
            return read_groups(settings.inventory or {}, source, diagnostics)
        tree = read_file(file, budget)
        folders = None
        if settings.vars_folders:
            folders = vars_folders.VarsFolders(
                file.parent, budget, diagnostics, playbook_folders.find_candidates(file)
            )
        return read_groups(tree, str(file), diagnostics, folders)
    except InvalidInventory as invalid:
        diagnostics.errors.extend(invalid.errors)
        return []


# --- build


def build(
    settings: StackSettings, groups: Iterable[Group], diagnostics: Diagnostics
) -> tuple[list[ClusterBuilder], MonitorBuilder | None]:
    """Build the clusters and the monitor, with the SSH login of each machine."""
    context = settings.context
    if settings.inventory_file:
        logins = replace(context.login_settings, names_machine_keys=False)
        context = replace(context, login_settings=logins)
    clusters = [build_cluster(group, context, diagnostics) for group in groups]
    look_up_logins(clusters, context, diagnostics)
    servers.add_to_clients(clusters, context, diagnostics)
    monitor = None
    if settings.monitor:
        monitor = build_monitor(settings.monitor, settings.context, diagnostics)
    return clusters, monitor


def look_up_logins(
    clusters: Iterable[ClusterBuilder], context: BuildContext, diagnostics: Diagnostics
) -> None:
    """Look up the keys and host keys of all nodes in parallel."""

    def look_up(builder: InstanceBuilder) -> Sequence[tuple[str, str]]:
        instance, options = builder.instance, builder.login_options
        if instance.lost or options is None or not context.is_valid:
            return ()
        try:
            login = context.login(instance.node.address, instance, **options)
            builder.instance = replace(instance, node=replace(instance.node, login=login))
            if not context.offline:
                builder.ssh_host = context.login_settings.host_name(login)
        except ssh.LoginError as error:
            return error.findings
        return ()

    builders = [builder for cluster in clusters for builder in cluster.instances]
    login_errors.report(zip(builders, for_each(look_up, builders), strict=True), diagnostics)
    _add_new_machines(builders, context.previous.known_machines)


def _add_new_machines(
    builders: Sequence[InstanceBuilder], pinned: tuple[KnownMachine, ...]
) -> None:
    """Give every login the host keys of all machines, from the state or new in this update."""
    known, names = pinned, {each.name for each in pinned}
    for instance in (each.instance for each in builders if each.instance.name not in names):
        known += instance.node.login.as_known(instance.name)
    for builder in builders:
        node = builder.instance.node
        login = replace(node.login, known_machines=known)
        builder.instance = replace(builder.instance, node=replace(node, login=login))


# --- validate


def validate(
    clusters: Sequence[ClusterBuilder], monitor: MonitorBuilder | None, diagnostics: Diagnostics
) -> None:
    """Check clusters, their instances and the monitor against each other."""
    cross_checks.check_names(clusters, diagnostics)
    for cluster in clusters:
        cross_checks.check_instances(cluster, diagnostics)
        cross_checks.check_members(cluster, diagnostics)
    instances = [builder for cluster in clusters for builder in cluster.instances]
    cross_checks.check_machines(instances, diagnostics)
    cross_checks.check_metrics_ports(clusters, monitor, diagnostics)
    if monitor:
        # An invalid cluster has placeholders for its ports and paths, so compare the monitor with
        # the clusters only if there is no error.
        models = () if diagnostics.errors else _sorted_models(clusters)
        monitor.check(models, diagnostics)
    if not diagnostics.errors:
        backup_directories.check(clusters, monitor.monitor if monitor else None, diagnostics)
        data_directories.check(clusters, monitor, diagnostics)
        _check_deliveries(clusters, diagnostics)
        metrics_addresses.check(clusters, diagnostics)
        no_effect.check(clusters, diagnostics)
        misread_values.check(clusters, diagnostics)
        former_settings.check(clusters, diagnostics)
        for cluster in clusters:
            pasted_values.check(cluster, diagnostics)
            for advice in cross_checks.advice(cluster):
                diagnostics.warn(Text("cluster {name}: {advice}", name=cluster.name, advice=advice))


def _check_deliveries(clusters: Sequence[ClusterBuilder], diagnostics: Diagnostics) -> None:
    for cluster in (each for each in clusters if each.settings.deliveries):
        location = cluster.group.vars["etcd_clients"].location
        diagnostics.errors += delivery_clashes.errors(
            cluster.cluster(), _sorted_models(clusters), location
        )


def _sorted_models(clusters: Iterable[ClusterBuilder]) -> tuple[Cluster, ...]:
    return tuple(sorted((cluster.cluster() for cluster in clusters), key=lambda model: model.name))
