"""Keeps a recorded choice where the default of an unset parameter would destroy or expose anything.

A line can disappear by accident, as when its file is encrypted. The model then gets the value from
the state, so that a recovery and the commands work as before. `plan.settings.omissions` refuses an
ordinary update.
"""

import re
from collections.abc import Iterator, Mapping, Set
from dataclasses import replace
from typing import Any, Final
from urllib.parse import urlsplit

from etcd_component.inventory.building import default_backup
from etcd_component.inventory.reading.variables import Vars, agree
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.values.quantities import nanoseconds
from etcd_component.model import Backup, Cluster, Instance, Monitor, Settings, resource_names
from etcd_component.model.backup import RETENTION
from etcd_component.model.etcd_keys import key_of
from etcd_component.model.monitor import LISTEN_ADDRESS, PORT
from etcd_component.model.omission import Omission
from etcd_component.model.rbac import NO_KEYS
from etcd_component.render import yaml_text
from etcd_component.shared.machine.monitor_paths import STORE
from etcd_component.shared.values.parsing import first_group, value_in
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.monitor import MonitorRecord

_ALL_ADDRESSES: Final = "0.0.0.0"  # noqa: S104 - only compared
_OTHER_FIELDS: Final = "etcd_backup.*"
"""The path that stands for the fields whose absence the model shows, such as `prune`."""
_Choice = tuple[Omission, Mapping[str, Any]]
"""An omission, and the fields of `Settings` that keep its recorded choice."""


def find_unset(vars_: Vars) -> frozenset[str]:
    """Return the paths of the unset parameters, and of the unset fields that `keep` asks about."""
    unset = set(PARAMETERS.keys() - vars_.keys())
    # `true` asks for all defaults, whereas an interval is short for a mapping.
    if "etcd_backup" in vars_ and not _is_true(backup := vars_["etcd_backup"].value):
        written = backup if isinstance(backup, Mapping) else {"every": backup}
        fields = {*RETENTION, "every", "targets"} - written.keys()
        unset.update((_OTHER_FIELDS, *(f"etcd_backup.{name}" for name in fields)))
    if "etcd_clients" in vars_ and isinstance(clients := vars_["etcd_clients"].value, Mapping):
        unset.update(
            f"etcd_clients.{name}.{field}"
            for name, entry in clients.items()
            for field in ("permission", "login")
            if isinstance(entry, Mapping) and field not in entry
        )
    return frozenset(unset)


def keep(previous: ClusterRecord, cluster: Cluster) -> Cluster:
    """Return the cluster with the recorded choices, each listed in `Settings.omissions`.

    A second call changes nothing, so it may be repeated for a cluster that may have been loaded
    without the state.
    """
    settings = _choose_default_backup(previous, cluster.settings)
    for find in (_backup, _safeguard, _pigsty_paths, _rm_data, _history, _permissions, _logins):
        for omission, fields in find(previous, settings):
            settings = replace(settings, **fields, omissions=(*settings.omissions, omission))
    instances = []
    for instance in cluster.instances:
        if address := _find_listen_address(previous, instance):
            harm = f"open the ports of {instance.name} on all addresses"
            omission = Omission("etcd_listen_address", harm, address, _ALL_ADDRESSES)
            settings = replace(settings, omissions=(*settings.omissions, omission))
        instances.append(replace(instance, listen_address=address) if address else instance)
    if settings is cluster.settings:
        return cluster
    return replace(cluster, settings=_with_backup_key(settings), instances=tuple(instances))


def keep_closed_exporters(previous: MonitorRecord, cluster: Cluster, unset: Set[str]) -> Cluster:
    """Return the cluster without the node metrics that were turned off beside a monitor.

    `unset` are the instances that omit `etcd_exporter_port`. The monitor's targets are the record,
    because a new monitor asks for the port, and a failed update may not have opened it yet.
    """
    scraped, exporting = (
        _scraped_instances(previous, f"{folder}/{cluster.name}.yml")
        for folder in ("targets", "targets-node")
    )
    closed = [
        each
        for each in cluster.instances
        if each.name in unset & (scraped - exporting) and each.exporter_port and not each.lost
    ]
    if not closed:
        return cluster
    omissions = (
        Omission(
            "etcd_exporter_port",
            f"serve the node metrics of {each.name} without authentication",
            0,
            each.exporter_port,
        )
        for each in closed
    )
    return replace(
        cluster,
        settings=replace(cluster.settings, omissions=(*cluster.settings.omissions, *omissions)),
        instances=tuple(
            replace(each, exporter_port=0) if each in closed else each for each in cluster.instances
        ),
    )


def keep_of_monitor(
    previous: MonitorRecord, monitor: Monitor, written: Mapping[str, Any]
) -> Monitor:
    """Return the monitor with the recorded choices. `written` are its configured fields."""
    unit = previous.machine(resource_names.monitor_on(monitor.node.address)).files.get(STORE, "")
    if monitor.lost or not unit:
        return monitor
    omissions = []
    retention = first_group(r"-retentionPeriod=(\w+)", unit)
    if "retention" not in written and retention and _is_longer(retention, monitor.retention):
        omissions.append(
            Omission("etcd_monitor.retention", "DELETE OLDER METRICS", retention, monitor.retention)
        )
        monitor = replace(monitor, retention=retention)
    if "listen" not in written and (found := re.search(r"-httpListenAddr=(\S+):(\d+)", unit)):
        former = replace(monitor, listen_address=found[1].strip("[]"), port=int(found[2]))
        if not former.is_local:
            harm = "serve the metrics to all users of the machine without a password"
            default = f"{LISTEN_ADDRESS}:{PORT}"
            omissions.append(Omission("etcd_monitor.listen", harm, former.listen, default))
            monitor = former
    return replace(monitor, omissions=tuple(omissions))


def _scraped_instances(previous: MonitorRecord, file: str) -> set[str]:
    lists = (yaml_text.load(each.files.get(file, "")) for each in previous.machines.values())
    return {target["labels"]["ins"] for each in lists for target in each or ()}


def _is_true(backup: Any) -> bool:
    if isinstance(backup, Mapping):
        return isinstance(backup, default_backup.TrueWithSecrets)
    return agree("etcd_backup", backup, True)


def _choose_default_backup(previous: ClusterRecord, settings: Settings) -> Settings:
    if not settings.backup_is_default or settings.backup not in (None, Backup()):
        return settings
    backup = default_backup.choose(previous, adopts=settings.adopt is not None)
    return settings if backup == settings.backup else replace(settings, backup=backup)


def _with_backup_key(settings: Settings) -> Settings:
    """Let a restore decrypt with the key of the backups, which may have come from the state."""
    restore, key = settings.restore, settings.backup and settings.backup.key
    if not (restore and key and (restore.backup or restore.file)) or key in restore.keys:
        return settings
    return replace(settings, restore=replace(restore, keys=(key, *restore.keys)))


def _backup(previous: ClusterRecord, settings: Settings) -> Iterator[_Choice]:
    if settings.backup_is_default:
        if settings.backup == Backup() and (chosen := default_backup.find_chosen(previous)):
            yield Omission("etcd_backup"), {"backup": chosen}
    elif settings.backup and _OTHER_FIELDS in settings.unset:
        backup, omissions = default_backup.keep_fields(previous, settings.backup, settings.unset)
        yield from ((each, {"backup": backup}) for each in omissions)


def _safeguard(previous: ClusterRecord, settings: Settings) -> Iterator[_Choice]:
    was_set = previous.protected and not previous.has_protect_option
    if "etcd_safeguard" in settings.unset and settings.safeguard is None and was_set:
        harm = "allow the removal of members with their data"
        yield Omission("etcd_safeguard", harm, recorded=True, default=False), {"safeguard": True}


def _pigsty_paths(previous: ClusterRecord, settings: Settings) -> Iterator[_Choice]:
    # An adopted cluster takes its default from what the adoption has found.
    is_default = "etcd_pigsty_paths" in settings.unset and settings.pigsty_paths is None
    were_kept = any(each.has_pigsty_paths for each in previous.installed)
    if is_default and were_kept and not previous.adoption.found:
        harm = "stop updating Pigsty's files, which also protect the cluster from a destroy"
        omission = Omission("etcd_pigsty_paths", harm, recorded=True, default=False)
        yield omission, {"pigsty_paths": True}


def _rm_data(previous: ClusterRecord, settings: Settings) -> Iterator[_Choice]:
    keeps_data = previous.installed and not any(each.removes_data for each in previous.installed)
    if "etcd_rm_data" in settings.unset and settings.rm_data and keeps_data:
        harm = "let a removal or a destroy DELETE THE DATA"
        yield Omission("etcd_rm_data", harm, recorded=False, default=True), {"rm_data": False}


def _history(previous: ClusterRecord, settings: Settings) -> Iterator[_Choice]:
    name, key = "etcd_compaction_retention", key_of(Settings, "compaction_retention")
    default = PARAMETERS[name].default
    if name in settings.unset and settings.compaction_retention == default:
        values = [value_in(each.etcd_config, key) for each in previous.installed if each.config]
        if values and all(_is_longer(each, default) for each in values):
            omission = Omission(name, "DELETE OLDER HISTORY", values[0], default)
            yield omission, {"compaction_retention": values[0]}


def _permissions(previous: ClusterRecord, settings: Settings) -> Iterator[_Choice]:
    clients = [*settings.clients]
    for index, client in enumerate(settings.clients):
        path = f"etcd_clients.{client.name}.permission"
        was_generic = previous.declared.get("clients", {}).get(client.name) == "generic"
        if not (was_generic and client.kind == "generic" and path in settings.unset):
            continue
        granted = previous.declared["roles"].get(client.name)
        is_default = client.permission != NO_KEYS and client.permission.access == "readwrite"
        if is_default and granted and (access := granted[0][0]) != "readwrite":
            clients[index] = replace(client, permission=replace(client.permission, access=access))
            harm = "let the client both read and write"
            yield Omission(path, harm, access, "readwrite"), {"clients": tuple(clients)}


def _logins(previous: ClusterRecord, settings: Settings) -> Iterator[_Choice]:
    clients = [*settings.clients]
    for index, client in enumerate(settings.clients):
        path, kept = f"etcd_clients.{client.name}.login", replace(client, login="certificate")
        # Another kind, a password or the end of such logins each ask for the change.
        is_same_kind = previous.declared.get("clients", {}).get(client.name) == client.kind
        may_keep = is_same_kind and settings.allows_cert_logins and client.password is None
        is_default = path in settings.unset and client.login == "password"
        if is_default and may_keep and kept.user.name in previous.declared["users"]:
            clients[index] = kept
            harm = "revoke the client's certificates for good"
            yield Omission(path, harm, "certificate", "password"), {"clients": tuple(clients)}


def _find_listen_address(previous: ClusterRecord, instance: Instance) -> str:
    """Return the one address to which a member with a DNS name is bound, if it omits it now."""
    if instance.listen_address or instance.node.is_ip or instance.lost:
        return ""
    recorded = previous.instance(instance.name)
    if urlsplit(recorded.peer_url).hostname != instance.node.address:
        return ""
    address = urlsplit(value_in(recorded.etcd_config, "listen-peer-urls")).hostname or ""
    return "" if address in {_ALL_ADDRESSES, "::"} else address


def _is_longer(retention: str, default: str) -> bool:
    """Compare two durations. A retention of zero keeps everything."""
    length = 0 if retention == "0" else nanoseconds(retention)
    return length is not None and (length == 0 or length > (nanoseconds(default) or 0))
