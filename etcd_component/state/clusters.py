"""Rebuild the models of a stack's clusters and monitor from the resources in its state.

This works for any program. The stack's outputs are not the source, because a program need not
export any, and a failed update drops them.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, cast
from urllib.parse import urlsplit

from etcd_component import model
from etcd_component.debug_log.errors import expecting
from etcd_component.etcd_api.auth import CERT_SUFFIX
from etcd_component.model import resource_names, resource_types
from etcd_component.model.etcd_keys import key_of
from etcd_component.model.login import Login
from etcd_component.model.rbac import NO_KEYS, LoginMethod
from etcd_component.model.settings import Install
from etcd_component.render import yaml_text
from etcd_component.shared.values.parsing import as_number, first_group
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord
from etcd_component.state.values import reveal


@dataclass(frozen=True, slots=True)
class DeployedMonitor:
    """The monitor of a stack, as the last update left it."""

    login: Login
    url: str
    ca: str
    """The CA as PEM. Empty if the monitor listens only on loopback, without TLS or password."""
    password: str = field(default="", repr=False)


def exports(exported: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the outputs of the stack itself."""
    resources = exported["deployment"].get("resources") or ()
    roots = (each.get("outputs") for each in resources if each["type"] == "pulumi:pulumi:Stack")
    return next(filter(None, roots), {})


def monitor(exported: Mapping[str, Any]) -> DeployedMonitor | None:
    """Return the stack's monitor, or None if none is installed."""
    record = from_export(exported, resource_types.MONITOR).monitor
    for machine in record.machines.values():
        if record.url and machine.serving_login:
            return DeployedMonitor(
                machine.serving_login, record.url, record.ca.pem, record.password
            )
    return None


def clusters(previous: StackRecord, outputs: Mapping[str, Any]) -> Iterator[model.Cluster]:
    """Yield the model of each cluster with its members, in the order of their names.

    The settings include only the version, the installation method, the timing, the quota, the
    clients, and the targets and key of backups. `outputs` are the stack's `exports`.
    """
    for name, record in previous.clusters.items():
        configs = {
            member: yaml_text.load(text)
            for member in record.present
            if (text := record.instance(member).etcd_config)
        }
        if configs and (release := record.release):
            first, config = next(iter(configs.items()))
            binary = record.instance(first).binary
            settings = model.Settings(
                release.version,
                archive_url="",
                install=cast("Install", binary.method if binary else ""),
                election_timeout=int(config[key_of(model.Settings, "election_timeout")]),
                heartbeat_interval=int(config[key_of(model.Settings, "heartbeat_interval")]),
                quota_bytes=int(config[key_of(model.Settings, "quota_bytes")]),
                clients=tuple(clients(record, outputs)),
                backup=_backup(record),
            )
            instances = (_instance(record, *each) for each in configs.items())
            yield model.Cluster(name, tuple(instances), settings, record.terms)


def _instance(record: ClusterRecord, name: str, config: Mapping[str, Any]) -> model.Instance:
    recorded = record.instance(name)
    assert recorded.login, "the state was exported with its secrets"
    units = "".join(recorded.exporter_units)
    client_port = urlsplit(recorded.client_url).port
    assert client_port, "the configuration names its client port"
    return model.Instance(
        recorded.cluster,
        recorded.seq,
        model.Node(recorded.address, recorded.login),
        learner=recorded.is_learner,
        data_dir=recorded.data_dir,
        client_port=client_port,
        peer_port=urlsplit(config["initial-advertise-peer-urls"]).port,
        exporter_port=as_number(first_group(r"^ListenStream=.*:(\d+)$", units)),
        zone=record.zones.by_instance.get(name),
    )


def _backup(record: ClusterRecord) -> model.Backup | None:
    if not (settings := record.installed_backup):
        return None
    key = record.backup_key
    targets = (
        model.BackupTarget(name, values["kind"], {}, values)
        for name, values in settings["targets"].items()
    )
    return model.Backup(targets=tuple(targets), key=model.AgeKey(*key) if key else None)


def clients(record: ClusterRecord, outputs: Any) -> Iterator[model.Client]:
    """Yield the clients that have a user and a certificate, without their `hosts`."""
    cluster, desired, users = record.name, record.declared, record.access.working_passwords
    for name, permissions in sorted(desired.get("roles", {}).items()):
        by_certificate = name not in users and name + CERT_SUFFIX in desired["users"]
        has_user = by_certificate or name in users
        if has_user and all(record.pki.certificate(resource_names.client(cluster, name)).identity):
            permission = model.Permission(*permissions[0]) if permissions else NO_KEYS
            kind = desired.get("clients", {}).get(name)
            kind = kind or _kind_in_0_2(outputs, cluster, name, permission)
            login: LoginMethod = "certificate" if by_certificate else "password"
            yield model.Client(name, kind, permission, users.get(name), login=login)


def _kind_in_0_2(outputs: Any, cluster: str, name: str, permission: model.Permission) -> Any:
    """Return the kind of a client that release 0.2 recorded only in the stack's outputs.

    If the outputs lack it, guess from the permission. Guessing `patroni` for a generic client is
    harmless, because Patroni's files include the generic ones.
    """
    with expecting(KeyError, TypeError):
        return reveal(outputs["clients"])[cluster][name]["kind"]
    if permission.scope == "key":
        return "vip-manager"
    return "patroni" if permission.access == "readwrite" else "generic"
