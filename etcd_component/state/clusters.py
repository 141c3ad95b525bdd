"""The clusters and the monitor of any program, rebuilt from the resources in its state.

Not from the stack's outputs: a program need not export any, and a failed update drops them.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, cast
from urllib.parse import urlsplit

import yaml

from etcd_component import model
from etcd_component.etcd_api.auth import CERT_SUFFIX
from etcd_component.model import resource_names, resource_types
from etcd_component.model.login import Login
from etcd_component.model.rbac import NO_KEYS, LoginMethod
from etcd_component.model.settings import Install
from etcd_component.shared.protocol.sections import sections
from etcd_component.shared.values.parsing import as_number, captured
from etcd_component.state import deployed, given
from etcd_component.state.last_update import LastUpdate, parse
from etcd_component.state.record import cluster_record
from etcd_component.state.values import revealed


@dataclass(frozen=True, slots=True)
class DeployedMonitor:
    """The monitor of a stack, as the last update left it."""

    login: Login
    url: str
    ca: str
    """PEM; empty if it listens on loopback only, without TLS and password."""
    password: str = field(default="", repr=False)


def exports(exported: Mapping[str, Any]) -> Mapping[str, Any]:
    """The outputs of the stack itself."""
    resources = exported["deployment"].get("resources") or ()
    roots = (each.get("outputs") for each in resources if each["type"] == "pulumi:pulumi:Stack")
    return next(filter(None, roots), {})


def passwords(state: LastUpdate, name: str) -> dict[str, str]:
    """Those that a Command has set, by user. Root's is followed by its former one."""
    logins = map(json.loads, reversed(state.stdin(name).splitlines()))
    return {login["name"]: login["password"] for login in logins}


def root_passwords(state: LastUpdate, cluster: str) -> tuple[str, ...]:
    """Those in the Stashes, which a destroy deletes after the nodes; the newest first."""
    first = resource_names.root_password(cluster, 1)
    names = [name for name in state.names(resource_types.STASH) if name.startswith(first)]
    names.sort(key=lambda name: as_number(name.rpartition("-")[2]), reverse=True)
    records = (state.output(resource_types.STASH, name, "output") for name in names)
    found = (each.get("password") for each in records if isinstance(each, dict))
    return tuple(filter(None, found))


def identity(state: LastUpdate, name: str) -> tuple[str, str]:
    """PEM of a certificate and of its key, of which an update may leave two; or both empty."""
    needed = state.exported.get((resource_types.CERTIFICATE, name), {}).get("dependencies")
    for each in map(resource_names.of_urn, needed or ()):
        key = state.output(resource_types.PRIVATE_KEY, each, "privateKeyPem")
        if key and each.startswith(name):
            return state.output(resource_types.CERTIFICATE, name, "certPem"), key
    return "", ""


def trusted(state: LastUpdate, cluster: model.Cluster) -> str:
    """PEM of the CAs that its members trust; their bundles differ during a rotation."""
    names = (resource_names.of_step(instance.name, "tls") for instance in cluster.instances)
    return "".join(dict.fromkeys(sections(state.stdin(name))["ca.crt"] for name in names))


def monitor(exported: Mapping[str, Any]) -> DeployedMonitor | None:
    """The monitor; None if none is installed."""
    state, name = parse(exported, resource_types.MONITOR), resource_names.MONITOR
    url = state.output(resource_types.MONITOR, name, "url")
    for command in state.commands.values():
        if url and command.login and resource_names.owner_of(command.name, "serve"):
            ca = state.output(resource_types.CA_CERTIFICATE, f"{name}-ca", "certPem")
            password = state.output(resource_types.STASH, f"{name}-password", "output")
            return DeployedMonitor(command.login, url, ca or "", password or "")
    return None


def clusters(exported: Mapping[str, Any]) -> Iterator[model.Cluster]:
    """The clusters with their members, by name.

    Of the settings they have version, installation, timing, quota, clients, and targets and key of
    backups.
    """
    previous = parse(exported, resource_types.CLUSTER)
    for name in sorted({instance.cluster for instance in previous.instances.values()}):
        configs = {
            member: yaml.safe_load(text)
            for member in previous.present(name)
            if (text := previous.files(member, "config").get("etcd.yaml"))
        }
        if configs and (release := deployed.release(previous, name)):
            first, config = next(iter(configs.items()))
            settings = model.Settings(
                release.version,
                archive_url="",
                install=cast("Install", previous.result(first, "binary").method),
                election_timeout=int(config["election-timeout"]),
                heartbeat_interval=int(config["heartbeat-interval"]),
                quota_bytes=int(config["quota-backend-bytes"]),
                clients=tuple(_clients(previous, name, exports(exported))),
                backup=_backup(previous, name),
            )
            instances = (_instance(previous, *each) for each in configs.items())
            yield model.Cluster(
                name, tuple(instances), settings, cluster_record(previous, name).terms
            )


def _instance(previous: LastUpdate, name: str, config: Mapping[str, Any]) -> model.Instance:
    recorded, command = previous.instances[name], previous.step(name, "config")
    login = command.login if command else None
    assert login, "the state was exported with its secrets"
    units = "".join(previous.files(name, "exporter").values())
    return model.Instance(
        recorded.cluster,
        recorded.seq,
        model.Node(recorded.address, login),
        learner=previous.result(name, "member").learner,
        data_dir=recorded.data_dir,
        client_port=urlsplit(config["advertise-client-urls"]).port,
        peer_port=urlsplit(config["initial-advertise-peer-urls"]).port,
        exporter_port=as_number(captured(r"^ListenStream=.*:(\d+)$", units)),
        zone=given.zones(previous, recorded.cluster).by_instance.get(name),
    )


def _backup(state: LastUpdate, cluster: str) -> model.Backup | None:
    if not (settings := given.backup(state, cluster)):
        return None
    key = state.output(resource_types.CLUSTER, cluster, "backup_key")
    targets = (
        model.BackupTarget(name, values["kind"], {}, values)
        for name, values in settings["targets"].items()
    )
    return model.Backup(targets=tuple(targets), key=model.AgeKey(*key) if key else None)


def _clients(state: LastUpdate, cluster: str, outputs: Any) -> Iterator[model.Client]:
    desired = state.output(resource_types.CLUSTER, cluster, "desired") or {}
    users = passwords(state, resource_names.declared_access(cluster))
    for name, permissions in sorted(desired.get("roles", {}).items()):
        by_certificate = name not in users and name + CERT_SUFFIX in desired["users"]
        has_user = by_certificate or name in users
        if has_user and all(identity(state, resource_names.client(cluster, name))):
            permission = model.Permission(*permissions[0]) if permissions else NO_KEYS
            kind = desired.get("clients", {}).get(name)
            kind = kind or _kind_in_0_2(outputs, cluster, name, permission)
            login: LoginMethod = "certificate" if by_certificate else "password"
            yield model.Client(name, kind, permission, users.get(name), login=login)


def _kind_in_0_2(outputs: Any, cluster: str, name: str, permission: model.Permission) -> Any:
    """Release 0.2 kept it in the stack's outputs only. Patroni's files include the generic ones."""
    try:
        return revealed(outputs["clients"])[cluster][name]["kind"]
    except (KeyError, TypeError):
        if permission.scope == "key":
            return "vip-manager"
        return "patroni" if permission.access == "readwrite" else "generic"
