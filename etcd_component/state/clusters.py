"""The clusters and the monitor of any program, rebuilt from the resources in its state.

Not from the stack's outputs: a program need not export any, and a failed update drops them.
"""

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, cast
from urllib.parse import urlsplit

import yaml

from etcd_component import model
from etcd_component.agent.system.files import sections
from etcd_component.model import resource_names, resource_types
from etcd_component.model.login import Login
from etcd_component.model.settings import Install
from etcd_component.state import deployed, last_update
from etcd_component.state.values import revealed


@dataclass(frozen=True, slots=True)
class DeployedMonitor:
    """The monitor of a stack, as the last update left it."""

    login: Login
    url: str
    ca: str
    """PEM; empty if it listens on loopback only, without TLS and password."""
    password: str = field(default="", repr=False)


class Components:
    """The resources of all components of one type, in an export with secrets in plain text."""

    def __init__(self, exported: Mapping[str, Any], kind: str = resource_types.CLUSTER) -> None:
        resources = exported["deployment"].get("resources") or ()
        own = [each for each in resources if kind in each["urn"] and not each.get("delete")]
        self._by_name = {(each["type"], each["urn"].rpartition("::")[2]): each for each in own}
        self.previous = last_update.parse({"deployment": {"resources": own}})
        roots = (each.get("outputs") for each in resources if each["type"] == "pulumi:pulumi:Stack")
        self.exports: Mapping[str, Any] = next(filter(None, roots), {})

    def output(self, kind: str, name: str, key: str) -> Any:
        """An output of a resource, even a secret one; None if there is none."""
        return revealed((self._by_name.get((kind, name), {}).get("outputs") or {}).get(key))

    def stdin(self, name: str) -> str:
        """The input of the last successful run of a Command; empty if there was none."""
        command = self.previous.command(name)
        return (command.stdin or "") if command else ""

    def passwords(self, name: str) -> dict[str, str]:
        """Those that a Command has set, by user. Root's is followed by its former one."""
        logins = map(json.loads, reversed(self.stdin(name).splitlines()))
        return {login["name"]: login["password"] for login in logins}

    def identity(self, name: str) -> tuple[str, str]:
        """PEM of a certificate and of its key, of which an update may leave two; or both empty."""
        needed = self._by_name.get((resource_types.CERTIFICATE, name), {}).get("dependencies")
        for each in (urn.rpartition("::")[2] for urn in needed or ()):
            key = self.output(resource_types.PRIVATE_KEY, each, "privateKeyPem")
            if key and each.startswith(name):
                return self.output(resource_types.CERTIFICATE, name, "certPem"), key
        return "", ""

    def ca(self, cluster: model.Cluster) -> str:
        """PEM of the CAs that its members trust; their bundles differ during a rotation."""
        names = (resource_names.of_step(instance.name, "tls") for instance in cluster.instances)
        return "".join(dict.fromkeys(sections(self.stdin(name))["ca.crt"] for name in names))


def monitor(exported: Mapping[str, Any]) -> DeployedMonitor | None:
    """The monitor; None if none is installed."""
    state, name = Components(exported, resource_types.MONITOR), resource_names.MONITOR
    url = state.output(resource_types.MONITOR, name, "url")
    for command in state.previous.commands.values():
        if url and command.login and resource_names.owner_of(command.name, "serve"):
            ca = state.output(resource_types.CA_CERTIFICATE, f"{name}-ca", "certPem")
            password = state.output(resource_types.STASH, f"{name}-password", "output")
            return DeployedMonitor(command.login, url, ca or "", password or "")
    return None


def clusters(state: Components) -> Iterator[model.Cluster]:
    """The clusters with their members, by name.

    Of the settings they have version, installation, quota, clients, and targets and key of backups.
    """
    previous = state.previous
    for name in sorted({instance.cluster for instance in previous.instances.values()}):
        configs = {
            member.name: yaml.safe_load(text)
            for member in previous.of_cluster(name)
            if member.joined and not member.lost
            if (text := previous.files(member.name, "config").get("etcd.yaml"))
        }
        if configs and (release := deployed.release(previous, name)):
            first, config = next(iter(configs.items()))
            settings = model.Settings(
                release.version,
                archive_url="",
                install=cast("Install", previous.result(first, "binary").method),
                quota_bytes=int(config["quota-backend-bytes"]),
                clients=tuple(_clients(state, name)),
                backup=next(filter(None, (_backup(state, name, each) for each in configs)), None),
            )
            instances = (_instance(previous, *each) for each in configs.items())
            yield model.Cluster(name, tuple(instances), settings)


def _instance(
    previous: last_update.LastUpdate, name: str, config: Mapping[str, Any]
) -> model.Instance:
    recorded, command = previous.instances[name], previous.step(name, "config")
    login = command.login if command else None
    assert login, "the state was exported with its secrets"
    units = "".join(previous.files(name, "exporter").values())
    exporter = re.search(r"^ListenStream=.*:(\d+)$", units, re.MULTILINE)
    return model.Instance(
        recorded.cluster,
        int(name.rpartition("-")[2]),
        model.Node(recorded.address, login),
        learner=previous.result(name, "member").learner,
        data_dir=recorded.data_dir,
        client_port=urlsplit(config["advertise-client-urls"]).port,
        peer_port=urlsplit(config["initial-advertise-peer-urls"]).port,
        exporter_port=int(exporter[1]) if exporter else 0,
    )


def _backup(state: Components, cluster: str, instance: str) -> model.Backup | None:
    if not (settings := state.stdin(resource_names.of_step(instance, "backup"))):
        return None
    key = state.output(resource_types.CLUSTER, cluster, "backup_key")
    targets = (
        model.BackupTarget(name, values["kind"], {}, values)
        for name, values in json.loads(settings)["targets"].items()
    )
    return model.Backup(targets=tuple(targets), key=model.AgeKey(*key) if key else None)


def _clients(state: Components, cluster: str) -> Iterator[model.Client]:
    desired = state.output(resource_types.CLUSTER, cluster, "desired") or {}
    passwords = state.passwords(resource_names.declared_access(cluster))
    for name, permissions in sorted(desired.get("roles", {}).items()):
        if name in passwords and all(state.identity(resource_names.client(cluster, name))):
            permission = model.Permission(*permissions[0])
            kind = desired.get("clients", {}).get(name)
            kind = kind or _kind_in_0_2(state, cluster, name, permission)
            yield model.Client(name, kind, permission, passwords[name])


def _kind_in_0_2(state: Components, cluster: str, name: str, permission: model.Permission) -> Any:
    """Release 0.2 kept it in the stack's outputs only. Patroni's files include the generic ones."""
    try:
        return revealed(state.exports["clients"])[cluster][name]["kind"]
    except (KeyError, TypeError):
        if permission.scope == "key":
            return "vip-manager"
        return "patroni" if permission.access == "readwrite" else "generic"
