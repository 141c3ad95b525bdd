"""Builds a cluster from an inventory group: variables become settings, hosts become instances."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from types import MappingProxyType
from typing import Any, Final

from etcd_component import ssh
from etcd_component.advice.text import Text, either, parameter
from etcd_component.etcd_api.versions import minor_of
from etcd_component.inventory.building import (
    access,
    backup,
    default_version,
    defrag,
    local_targets,
    login_variables,
    options,
    promoted,
    recorded_choices,
)
from etcd_component.inventory.checks import trusted_cas
from etcd_component.inventory.reading.groups import Group, Host
from etcd_component.inventory.reading.variables import Vars, agree
from etcd_component.inventory.schema import parameters
from etcd_component.inventory.schema.declarations import Level
from etcd_component.inventory.schema.login_fields import LOGIN
from etcd_component.inventory.schema.parameters import PARAMETERS, level_of
from etcd_component.inventory.stack_config import BuildContext
from etcd_component.inventory.values import format_value, require_plain
from etcd_component.inventory.values.characters import read_naming_pasted
from etcd_component.inventory.values.network import MAX_PORT, address, ssh_host
from etcd_component.inventory.values.quantities import TICKS_PER_ELECTION
from etcd_component.model import Cluster, Instance, Node, Settings, releases
from etcd_component.model.errors import Diagnostics, InvalidValue
from etcd_component.ssh.workstation import paths
from etcd_component.state.records.cluster import ClusterRecord

NO_SEQ: Final = 0
"""Placeholder for a missing or invalid `etcd_seq`, so that the rest is still validated."""


@dataclass(slots=True)
class InstanceBuilder:
    """An instance that is being built, with its location in the inventory."""

    location: str
    instance: Instance
    login_options: Mapping[str, Any] | None
    """The arguments for `LoginSettings.login`, which looks up the SSH login.

    None if no lookup is to be made, as when one of the host's SSH variables is invalid.
    """
    vars: Vars = field(default_factory=dict)
    """All variables that apply to the host, including those of its groups."""
    ssh_host: str = ""
    """The host that SSH connects to, after `HostName` in `~/.ssh/config` is applied.

    Empty if no login was looked up.
    """


@dataclass(slots=True)
class ClusterBuilder:
    """A cluster that is being built."""

    group: Group
    name: str
    settings: Settings
    instances: list[InstanceBuilder]
    previous: ClusterRecord = field(repr=False)
    is_for_update: bool = True
    """False for a command that only looks at the cluster."""

    def option_path(self, key: str) -> str:
        """Return what sets a key of `Settings.options`: `etcd_options.KEY`, or a parameter."""
        return promoted.path_of(key, self.settings.minor, self.group.vars)

    def option_location(self, key: str) -> str:
        """Return where the inventory sets a key of `Settings.options`."""
        name, dot, entry = self.option_path(key).partition(".")
        return self.group.vars[name].location + dot + entry

    def target_location(self, target: str) -> str:
        """Return where a backup target is declared, or would be if it is the default."""
        located = self.group.vars.get("etcd_backup")
        start = located.location if located else f"{self.group.location}.vars.etcd_backup"
        return f"{start}.targets.{target}"

    def cluster(self) -> Cluster:
        """Return the cluster, with its instances sorted by `seq`."""
        instances = sorted(
            (builder.instance for builder in self.instances), key=lambda instance: instance.seq
        )
        return Cluster(self.name, tuple(instances), self.settings)


def build_cluster(group: Group, context: BuildContext, diagnostics: Diagnostics) -> ClusterBuilder:
    """Build the cluster of a group."""
    _check_levels(group, diagnostics)
    vars_ = _with_defaults(group.vars, context.defaults, diagnostics)
    values = _read_values(vars_, {Level.CLUSTER}, diagnostics)
    name = values.pop("cluster", PARAMETERS["etcd_cluster"].default)
    context = default_version.with_recorded_checksums(name, context)
    previous = context.previous.cluster(name)
    if "version" not in values:
        values["version"] = default_version.choose(name, group.location, context, diagnostics)
        # In an adoption, the version that the members run replaces the default later.
        values["version_is_default"] = not previous.release
    settings = _build_settings(name, replace(group, vars=vars_), values, context, diagnostics)
    was_adopted = previous.adoption.found is not None
    trusted_cas.check(settings, vars_, diagnostics, is_adopted=was_adopted or "etcd_adopt" in vars_)
    builders = [_build_instance(name, host, context, diagnostics) for host in group.hosts]
    instances = [*filter(None, builders)]
    cluster = ClusterBuilder(group, name, settings, instances, previous, context.needs_ca)
    _keep_recorded_choices(cluster, context)
    if settings.install == "upload" and not context.offline:
        _check_archive_files(cluster, vars_, diagnostics)
    cluster.settings = trusted_cas.check_external_ca(cluster.cluster(), vars_, context, diagnostics)
    return cluster


def _keep_recorded_choices(cluster: ClusterBuilder, context: BuildContext) -> None:
    instances = tuple(builder.instance for builder in cluster.instances)
    kept = recorded_choices.keep(
        cluster.previous, Cluster(cluster.name, instances, cluster.settings)
    )
    unset = {
        each.instance.name for each in cluster.instances if "etcd_exporter_port" not in each.vars
    }
    kept = recorded_choices.keep_closed_exporters(context.previous.monitor, kept, unset)
    cluster.settings = kept.settings
    for builder, instance in zip(cluster.instances, kept.instances, strict=True):
        builder.instance = instance


def _with_defaults(vars_: Vars, defaults: Vars, diagnostics: Diagnostics) -> Vars:
    """Return the variables together with the stack's `defaults`.

    A default also replaces a value that only Ansible can evaluate, such as a Jinja template.
    """
    merged = {**defaults, **vars_}
    for name in defaults.keys() & vars_.keys():
        try:
            require_plain(vars_[name].value or "")
        except InvalidValue as invalid:
            merged[name] = defaults[name]
            diagnostics.warn(
                Text(
                    "{location} is ignored: {problem}; using {default}",
                    location=vars_[name].location,
                    problem=invalid.problem,
                    default=defaults[name].location,
                )
            )
    return merged


def _read_values(vars_: Vars, levels: set[Level], diagnostics: Diagnostics) -> dict[str, Any]:
    """Parse the parameters of these levels. Return the valid values by the model's field names."""
    values = {}
    for name, row in PARAMETERS.items():
        if name in vars_ and row.level in levels:
            with diagnostics.at(vars_[name].location):
                values[row.field] = parameters.read(row, vars_[name].value)
    return values


def _check_levels(group: Group, diagnostics: Diagnostics) -> None:
    """Check that each parameter is set where it may be: for a cluster, or for a host."""
    for name, located in group.vars.items():
        if level_of(name) is Level.INSTANCE:
            diagnostics.error(
                located.location,
                f"{name} is set for all hosts, but applies to a single one",
                either("set it on the line of the host", "set it on the node"),
            )
    for host in group.hosts:
        for name, located in host.vars.items():
            if level_of(name) is not Level.CLUSTER:
                continue
            if name not in group.vars or not agree(name, group.vars[name].value, located.value):
                diagnostics.error(
                    located.location,
                    f"{name} is set for one host, but applies to the whole cluster",
                    f"move it to {group.location}.vars",
                )


def _build_settings(
    name: str, group: Group, values: dict[str, Any], context: BuildContext, diagnostics: Diagnostics
) -> Settings:
    location, vars_ = group.location, group.vars
    values.setdefault("archive_url", releases.OFFICIAL_ARCHIVE)
    values["options"] = _read_options(values, vars_, diagnostics)
    values["unset"] = recorded_choices.find_unset(vars_)
    access.read(values, vars_, diagnostics)
    backup.read(name, values, vars_, context, diagnostics)
    if "etcd_defrag" in vars_:
        defrag.read(values, vars_["etcd_defrag"].location, diagnostics)
    if "archive_file" in values:
        values["archive_file"] = str(context.resolve(values["archive_file"]))
    settings = local_targets.mark(Settings(**values), context.previous.cluster(name))
    # The members of a cluster that the stack takes over keep their binaries, so discard the error
    # about a missing checksum. `plan` refuses to add a member while the checksum is missing.
    is_adopted = default_version.is_adopted(name, settings, context)
    checksum_errors = Diagnostics() if is_adopted else diagnostics
    checksums = _checksums(name, group, settings, context, checksum_errors)
    settings = replace(settings, archive_sha256=checksums)
    _check_times(settings, vars_, diagnostics)
    if settings.install in {"package", "preinstalled"} and "etcd_version" not in vars_:
        diagnostics.error(
            f"{location}.vars.etcd_version",
            Text(
                "{etcd_version} is required with {etcd_install:{install}}", install=settings.install
            ),
            f'set it to the installed release, such as "{settings.version}"',
        )
    if settings.install == "upload" and "etcd_archive_file" not in vars_:
        diagnostics.error(
            f"{location}.vars.etcd_archive_file",
            Text("{etcd_archive_file} is required with {etcd_install:upload}"),
            'set it to the path of the archive, such as "etcd-v{version}-linux-{arch}.tar.gz"',
        )
    return settings


def _check_archive_files(cluster: ClusterBuilder, vars_: Vars, diagnostics: Diagnostics) -> None:
    for arch in sorted({builder.instance.arch for builder in cluster.instances}):
        path = cluster.settings.archive_file_for(arch)
        if path and not paths.is_file(Path(path)):
            diagnostics.error(
                vars_["etcd_archive_file"].location,
                f"file {path} not found",
                "correct the path, or download the archive",
            )


def _read_options(
    values: dict[str, Any], vars_: Vars, diagnostics: Diagnostics
) -> Mapping[str, Any]:
    """Return `etcd_options` merged with the parameters that stand for an etcd option.

    Those parameters are removed from `values`. The result is sorted by the keys as the user wrote
    them, and a parameter takes the position of its option. So replacing an option with its
    parameter does not change etcd's configuration file, and restarts nothing.
    """
    minor = minor_of(values["version"])
    merged: dict[str, Any] = {}
    written_as: dict[str, str] = {}
    for key, value in sorted(values.get("options", {}).items()):
        with diagnostics.at(f"{vars_['etcd_options'].location}.{key}"):
            option = options.read(key, value, minor)
            merged = options.merge(merged, option)
            written_as = dict.fromkeys(option, key) | written_as
            if key not in option:
                renamed = ", ".join(f"{name}: {setting}" for name, setting in option.items())
                diagnostics.warn(
                    Text(
                        "{etcd_options}: {key} has another name in etcd {minor}; using {renamed}",
                        key=key,
                        minor=minor,
                        renamed=renamed,
                    )
                )
    for option in promoted.pop_options(values, merged, minor, vars_, diagnostics):
        merged = options.merge(merged, option)
    order = sorted(merged, key=lambda name: written_as.get(name, name))
    return MappingProxyType({name: merged[name] for name in order})


def _checksums(
    name: str, group: Group, settings: Settings, context: BuildContext, diagnostics: Diagnostics
) -> Mapping[str, str]:
    """Return the release's checksums by architecture; empty unless an archive is installed."""
    if settings.install not in {"archive", "upload"}:
        return MappingProxyType({})
    if "etcd_archive_sha256" in group.vars:
        return settings.archive_sha256
    if checksums := context.checksums.get(settings.version):
        return MappingProxyType(dict(checksums))
    version = group.vars.get("etcd_version")
    other = default_version.alternative(name, settings, context)
    diagnostics.error(
        version.location if version else f"{group.location}.vars.etcd_version",
        f"the checksum of etcd {settings.version} is unknown",
        releases.missing_checksums_remedy(settings.version)
        + (f', or use "{other}"' if other else ""),
    )
    return MappingProxyType({})


def _check_times(settings: Settings, vars_: Vars, diagnostics: Diagnostics) -> None:
    def location_of(*names: str) -> str:
        """Return the location of the first of these parameters that is set.

        The defaults are valid, so an error implies that at least one is set.
        """
        return next(vars_[name].location for name in names if name in vars_)

    ticks = TICKS_PER_ELECTION
    if settings.election_timeout < ticks * settings.heartbeat_interval:
        diagnostics.error(
            location_of("etcd_election_timeout", "etcd_heartbeat_interval"),
            f"the election timeout ({settings.election_timeout} ms) is less than {ticks} heartbeat"
            f" intervals ({settings.heartbeat_interval} ms), which etcd refuses",
            f"use at least {ticks * settings.heartbeat_interval} ms,"
            f" better {10 * settings.heartbeat_interval}",
        )
    if settings.cert_renew_days >= settings.cert_days:
        diagnostics.error(
            location_of("etcd_cert_renew_days", "etcd_cert_days"),
            f"certificates are valid for {settings.cert_days} days and renewed"
            f" {settings.cert_renew_days} days before they expire, that is in every update",
            Text("set {etcd_cert_renew_days} lower than {etcd_cert_days}"),
        )
    if settings.ca_days < settings.cert_days:
        diagnostics.error(
            location_of("etcd_ca_days", "etcd_cert_days"),
            f"the CA is valid for {settings.ca_days} days, its certificates for"
            f" {settings.cert_days}",
            f"use at least {settings.cert_days} days for the CA",
        )


def _build_instance(
    cluster: str, host: Host, context: BuildContext, diagnostics: Diagnostics
) -> InstanceBuilder | None:
    """Build the instance of a host; None if the host's address is invalid."""
    if "etcd_seq" not in host.vars:
        diagnostics.error(
            f"{host.location}.etcd_seq",
            Text("{etcd_seq} is missing; other hosts of the group have one"),
            "set a unique number" + either(", or move the host to another group", ""),
        )
    shared = {
        name: located
        for name, located in host.group_vars.items()
        if level_of(name) is not Level.INSTANCE
    }
    written, errors = {**shared, **host.vars}, len(diagnostics.errors)
    vars_ = login_variables.drop_unreadable(written, context.login_settings, diagnostics)
    has_login = len(diagnostics.errors) == errors
    for name, located in vars_.items():
        if reason := parameters.why_ignored(name, located.value):
            diagnostics.warn(
                Text("{name} is ignored: {reason}", name=parameter(name), reason=reason)
            )
    values = _read_values(vars_, {Level.INSTANCE, Level.EITHER}, diagnostics)
    values.setdefault("seq", NO_SEQ)
    if values.pop("init", None):
        diagnostics.warn(
            "etcd_init is ignored: an instance bootstraps or joins depending on the other members"
        )
    login_is_valid = has_login and all(row.field in values for row in LOGIN if row.name in vars_)
    with diagnostics.at(host.location):
        node_address = _read_address(host.key, values.get("host", ""))
        login_options = context.pop_login_options(ssh_host(host.key), values)
        # Start with a login without keys. `look_up_logins` adds them later, unless the machine is
        # lost.
        given = context.login_settings.declared_login(login_options)
        bare = ssh.Login(given.host, given.port, given.user, transport=given.transport)
        node = Node(node_address, bare)
        instance = Instance(cluster=cluster, node=node, **values)
        if context.has_monitor and "exporter_port" not in values:
            # Derive the default from the peer port, so that two clusters on one machine get
            # different exporter ports.
            instance = replace(instance, exporter_port=min(instance.peer_port + 1, MAX_PORT))
        if has_login:
            recorded = context.previous.cluster(cluster).instance(instance.name)
            login_variables.check_port(written, instance, recorded, diagnostics)
        valid_options = login_options if login_is_valid else None
        return InstanceBuilder(host.location, instance, valid_options, vars_)
    return None


def _read_address(key: Any, for_ssh: str) -> str:
    """Read a host's key. `for_ssh` is its `ansible_host`, or empty. Raises InvalidValue."""
    if not re.fullmatch(r"[\w.-]*_[\w.-]*", str(key), re.ASCII):
        return str(read_naming_pasted(address, key))
    example = (
        f", such as {for_ssh} if they reach it there" if for_ssh and "_" not in for_ssh else ""
    )
    raise InvalidValue(
        either("the key of a host is", "this is")
        + f" the member's address, but {format_value(key)} is neither an IP address nor a DNS name",
        f"replace it with the address that the other members connect to{example}",
    )
