"""Loads the arguments of a component, through the same validation as an inventory."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from etcd_component import ssh
from etcd_component.advice.terms import Terms, argument_name
from etcd_component.advice.text import Text, render
from etcd_component.inventory import Configuration, look_up_logins, validate
from etcd_component.inventory.arguments import unread_settings
from etcd_component.inventory.arguments.assumptions import Assumptions
from etcd_component.inventory.arguments.servers import with_servers
from etcd_component.inventory.arguments.table import (
    BASTION_KEYS,
    CLUSTER,
    MACHINE_KEYS,
    MONITOR,
    NODE,
    SSH,
    Shape,
)
from etcd_component.inventory.arguments.tree import UNKNOWN, TreeReader
from etcd_component.inventory.building.builder import ClusterBuilder, build_cluster
from etcd_component.inventory.building.monitor import FIELDS, build_monitor
from etcd_component.inventory.building.servers import hosts_of
from etcd_component.inventory.checks import no_effect
from etcd_component.inventory.reading.groups import Group, Host
from etcd_component.inventory.schema.declarations import Declaration
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import (
    KEYS,
    SITE_FILE,
    BuildContext,
    GetSetting,
    StackSettings,
    parse_settings,
)
from etcd_component.inventory.values import Located
from etcd_component.inventory.values.network import address
from etcd_component.inventory.values.rbac import entry_name
from etcd_component.model import Cluster, Delivery, InvalidInventory, Monitor, resource_names
from etcd_component.model.errors import Diagnostics
from etcd_component.ssh.trust import host_keys
from etcd_component.state.records.stack import StackRecord

_BOOT_SECONDS: Final = 300
_GROUP: Final = "nodes"
_MONITOR: Final = "monitor"


def load_arguments(
    name: str,
    values: Any,
    environ: Mapping[str, str],
    *,
    previous: StackRecord,
    offline: bool = False,
    get: GetSetting = lambda _: None,
    for_resources: bool = False,
) -> Configuration:
    """Load the arguments of the cluster `name`. Raises InvalidInventory with all errors.

    `values` are `EtcdClusterArgs` as dicts and lists, with UNKNOWN for what is not known yet.
    `offline` is for Pulumi's test mocks: no file is read, no program is run, and no login is looked
    up. `get` returns the stack's `etcd:` settings. They do not apply to arguments, and are read
    only to warn of them. With `for_resources`, most unknown inputs get a placeholder even if the
    state has their last value.
    """
    load = _Load(CLUSTER, values, environ, previous, offline=offline)
    values = load.values
    load.report_empty()
    unread_settings.check(name, values, get, load.settings, load.shared)
    load.assumptions.for_resources = for_resources
    load.assumptions.fill_cluster(name, values)
    if values.get("nodes") == []:
        load.own.error("nodes", "it is empty", "add a node; to remove the cluster, destroy it")
    if offline and ("checksums_file" in values or environ.get(SITE_FILE)):
        values.setdefault("archive_sha256", "0" * 64)
    nodes = {f"nodes[{index}]": node for index, node in enumerate(values.get("nodes", ()))}
    vars_ = {"etcd_cluster": Located(name, "name"), **_variables(CLUSTER, values, "")}
    hosts = tuple(
        Host(node.get("address"), f"{at}.address", _variables(NODE, node, at), group_vars=vars_)
        for at, node in nodes.items()
    )
    assumed = load.assumptions
    context = replace(load.context, knows_ca=assumed.knows_ca, derived_keys=assumed.derived_keys)
    group = Group(_GROUP, hosts, vars_)
    cluster = build_cluster(group, context, load.shared)
    cluster.settings = assumed.restore_secrets(name, cluster.settings)
    _assign_logins(load, cluster, nodes)
    _add_servers(load, cluster)
    if nodes:
        validate([cluster], None, load.shared)
    if nodes and not (load.own.errors or load.shared.errors):
        no_effect.check_settings(load.settings, [cluster], load.shared)
    return load.build_configuration(clusters=(cluster.cluster(),))


def load_servers(
    cluster: Cluster,
    values: Any,
    environ: Mapping[str, str],
    *,
    previous: StackRecord,
    offline: bool,
) -> tuple[dict[str, Delivery], list[str]]:
    """Return the deliveries by client, and warnings, once the Outputs in `hosts` are known.

    A delivery says which servers receive a client's files, and where. The update is already under
    way when the Outputs resolve, so an invalid server is left out with a warning.
    """
    load, found = _Load(CLUSTER, values, environ, previous, offline=offline), Diagnostics()
    deliveries = cluster.settings.deliveries
    for key, client in load.values["clients"].items():
        name = entry_name(key)
        if name in deliveries and not deliveries[name].is_complete:
            hosts = Located(client.get("hosts", []), f"clients.{key}.hosts")
            if not hosts.value:
                found.warn(f"{hosts.location} is empty, so no server gets this client's files")
            deliveries[name] = with_servers(
                deliveries[name], hosts, cluster.instances, load.server_context, found
            )
    left_out = (
        "a server gets no files: " + str(each) for each in InvalidInventory(found.errors).errors
    )
    return deliveries, [render(each, Terms.ARGUMENTS) for each in (*left_out, *found.warnings)]


def load_monitor(
    values: Any,
    clusters: Sequence[Cluster],
    environ: Mapping[str, str],
    *,
    previous: StackRecord,
    offline: bool = False,
) -> Configuration:
    """Load the arguments of the monitor of `clusters`, as `load_arguments` does for a cluster.

    The returned configuration has the monitor and no clusters.
    """
    load = _Load(MONITOR, values, environ, previous, offline=offline)
    values = load.values
    load.assumptions.fill_monitor(values)
    keys = load.read_ssh_keys(MACHINE_KEYS, values, "")

    def log_in(**options: Any) -> ssh.Login:
        owner = resource_names.monitor_on(address(values["host"]))
        options |= keys or {}
        assumed = load.assumed_login(owner, "", options)
        return assumed or load.context.login(address(values["host"]), None, **options)

    builder = None
    if "host" in values and keys is not None:
        fields = {
            key: value
            for key, value in _by_inventory_name(MONITOR, values).items()
            if key in FIELDS
        }
        builder = build_monitor(Located(fields, _MONITOR), load.context, load.shared, log_in)
    if builder:
        builder.check(clusters, load.shared)
    for cluster in clusters:
        if not any(instance.exporter_port for instance in cluster.instances):
            load.shared.warn(
                Text(
                    "cluster {name}: the monitor gets no node metrics, so it has no alerts on"
                    " certificates, disks and backups. Set {etcd_exporter_port:2381}",
                    name=cluster.name,
                )
            )
    return load.build_configuration(monitor=builder.monitor if builder else None)


class _Load:
    """The state and steps that are common to loading a cluster and loading a monitor."""

    def __init__(
        self,
        shape: Shape,
        values: Any,
        environ: Mapping[str, str],
        previous: StackRecord,
        *,
        offline: bool,
    ) -> None:
        self.own = Diagnostics()
        """The errors of the checks that only arguments go through, such as of their structure."""
        self.shared = Diagnostics()
        """The errors and warnings of the validation that arguments share with an inventory.

        The errors name inventory locations, which `build_configuration` converts to argument paths.
        """
        self._tree = TreeReader(self.own, offline)
        self.values: dict[str, Any] = self._tree.read(shape, values)
        if not self._tree.is_usable:
            self.own.raise_errors()
        self.assumptions = Assumptions(previous)
        login = self.values.get("ssh", UNKNOWN)
        login = {} if login is UNKNOWN else login
        self.settings = self._parse_settings(shape, login, environ)
        keys = self.read_ssh_keys(BASTION_KEYS, login, "ssh")
        context = self.settings.context
        is_personal = login.keys().isdisjoint({"private_key", "bastion"})
        self.context = replace(
            context,
            login_settings=replace(context.login_settings, is_personal=is_personal, **keys or {}),
            is_valid=context.is_valid and keys is not None,
            # The file of shared defaults (`ETCD_SITE`) may name an inventory file and a monitor.
            # Neither applies to a component's arguments, so reset what follows from them.
            base=Path.cwd(),
            has_monitor=False,
        )

    def _parse_settings(
        self, shape: Shape, login: Mapping[str, Any], environ: Mapping[str, str]
    ) -> StackSettings:
        declared = _by_inventory_name(shape, self.values) | _by_inventory_name(SSH, login)
        given = {key: declared[key] for key in KEYS if key in declared and key not in PARAMETERS}
        for key, value in given.items():
            if value in ("", {}):
                self.own.error(argument_name(key), "it is empty", "set a value, or omit it")
        ignored = {"PULUMI_CONFIG"}
        if self._tree.offline:
            ignored |= {SITE_FILE}
            given.pop("checksumsFile", None)
        environ = {key: value for key, value in environ.items() if key not in ignored}
        context: dict[str, Any] = {
            "previous": self.assumptions.previous,
            "offline": self._tree.offline,
        }
        return parse_settings(given.get, environ, self.shared, _BOOT_SECONDS, **context)

    @property
    def server_context(self) -> BuildContext:
        """The context for the machines in clients' `hosts`.

        While a part of `ssh` is unknown, the context is marked invalid, so no login is looked up.
        """
        is_known = not any(place.startswith("ssh") for place in self._tree.unknown)
        return replace(self.context, is_valid=self.context.is_valid and is_known)

    def report_empty(self) -> None:
        """Refuse entries that are None. Leaving one out could remove a client or a user."""
        for place in self._tree.empty:
            self.own.error(place, "it is None", "pass a value, or omit the entry")

    def read_ssh_keys(
        self, declarations: Iterable[Declaration], values: Mapping[str, Any], place: str
    ) -> dict[str, Any] | None:
        """Read the known SSH keys, named as in `ssh.LoginSettings`; None if one is invalid."""
        keys, errors = {}, len(self.own.errors)
        for declaration in declarations:
            name = declaration.name
            here = f"{place}.{name}".lstrip(".")
            if name in values and f"{name}_file" in values:
                self.own.error(here, f"{name}_file is set too", "keep only one of them")
            elif values.get(name, UNKNOWN) is not UNKNOWN:
                with self.own.at(here):
                    keys[name.removeprefix("ssh_")] = declaration.type.read(values[name])
                if (
                    name.endswith("host_key")
                    and not self.settings.context.login_settings.uses_openssh
                ):
                    for refusal in host_keys.refusals(keys.get(name, "")):
                        self.own.error(here, *refusal)
        return keys if len(self.own.errors) == errors else None

    def assumed_login(self, owner: str, place: str, options: Mapping[str, Any]) -> ssh.Login | None:
        """Return the login to assume for a machine, or None if its login is fully known."""
        known = self.context.login_settings.declared_login(options)
        return self.assumptions.assume_login(owner, place, self._tree.unknown, known)

    def build_configuration(
        self, clusters: tuple[Cluster, ...] = (), monitor: Monitor | None = None
    ) -> Configuration:
        """Return the configuration, with messages worded for arguments. Raises InvalidInventory."""
        reported = {error.location for error in self.own.errors}
        shared = (
            replace(error, location=_argument_path(error.location)) for error in self.shared.errors
        )
        errors = (*self.own.errors, *(e for e in shared if e.location not in reported))
        Diagnostics([error.in_terms(Terms.ARGUMENTS) for error in errors]).raise_errors()
        return Configuration(
            tuple(replace(cluster, terms=Terms.ARGUMENTS) for cluster in clusters),
            tuple(sorted(render(warning, Terms.ARGUMENTS) for warning in self.shared.warnings)),
            monitor and replace(monitor, terms=Terms.ARGUMENTS),
            self.settings.drift,
            self.context.runbook_url,
            unknown=tuple(self._tree.unknown),
            placeholders=tuple(p for p in self._tree.unknown if p in self.assumptions.placeholders),
            checksums=self.context.checksums,
        )


def _assign_logins(
    load: _Load, cluster: ClusterBuilder, nodes: Mapping[str, Mapping[str, Any]]
) -> None:
    """Give each instance its SSH login. `nodes` maps paths such as `nodes[0]` to arguments."""
    keys = {place: load.read_ssh_keys(MACHINE_KEYS, node, place) for place, node in nodes.items()}
    for builder in cluster.instances:
        place, instance = builder.location.removesuffix(".address"), builder.instance
        options, builder.login_options = builder.login_options, None
        if options is None or (own := keys[place]) is None or instance.lost:
            continue
        options = {**options, **own}
        if login := load.assumed_login(instance.name, place, options):
            builder.instance = replace(instance, node=replace(instance.node, login=login))
        else:
            builder.login_options = options
    found = Diagnostics(warnings=load.shared.warnings)
    look_up_logins([cluster], load.context, found)
    for error in found.errors:
        load.shared.error(error.location.removesuffix(".address"), error.problem, error.fix)


def _add_servers(load: _Load, cluster: ClusterBuilder) -> None:
    members, deliveries = cluster.cluster().instances, cluster.settings.deliveries
    for name, hosts in hosts_of(cluster):
        known = with_servers(deliveries[name], hosts, members, load.server_context, load.shared)
        deliveries[name] = known.assuming(cluster.previous.deliveries.get(name))
    cluster.settings = cluster.settings.with_deliveries(deliveries)


def _by_inventory_name(shape: Shape, values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the known values, keyed by their names in an inventory."""
    return {
        shape.arguments[name].declaration.name: value
        for name, value in values.items()
        if value is not UNKNOWN
    }


def _variables(shape: Shape, values: Mapping[str, Any], place: str) -> dict[str, Located]:
    return {
        name: Located(value, f"{place}.{argument_name(name)}".lstrip("."))
        for name, value in _by_inventory_name(shape, values).items()
        if name in PARAMETERS
    }


def _argument_path(location: str) -> str:
    """Convert a location from the inventory's validation to the path of an argument."""
    starts = rf"etcd:|{_GROUP}\.vars\.|{_MONITOR}\.|(nodes\[\d+\]\.)address\."
    if match := re.fullmatch(rf"(?:{starts})(\w+)", location):
        return (match[1] or "") + argument_name(match[2])
    # An inventory counts the permissions of a role from 1, but a Python list from 0, so subtract 1.
    return re.sub(r"^(roles\..*)\[(\d+)\]", lambda at: f"{at[1]}[{int(at[2]) - 1}]", location)
