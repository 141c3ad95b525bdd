"""Builds the inventory group with which a stack takes over (adopts) a running cluster.

The group describes the cluster as an inspection of its members found it. Nothing here performs I/O.
"""

import contextlib
import json
import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import urlsplit

from etcd_component.etcd_api.auth import CERT_SUFFIX, NO_END, declared_name, prefix_end
from etcd_component.etcd_api.versions import minor_of
from etcd_component.inventory.running import running_release, running_settings
from etcd_component.inventory.schema.declarations import Level
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.values import network, rbac
from etcd_component.inventory.values.quantities import duration_text
from etcd_component.model import ROOT, Backup, Defrag, Instance, Node, Settings
from etcd_component.model.backup import USER as BACKUP_USER
from etcd_component.model.errors import InvalidValue
from etcd_component.model.etcd_keys import key_of
from etcd_component.model.login import Login
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.adoption.adoption import endpoint, find_closed_urls, has_room
from etcd_component.shared.adoption.found import PIGSTY, Access, Found
from etcd_component.shared.space import quota
from etcd_component.shared.values.parsing import as_number

_EVERYWHERE = "0.0.0.0"  # noqa: S104
_LOCAL = re.compile(r"((unixs?:[^,]+|https?://(127\.[\d.]+|localhost|\[::1\]):\d+),?)*")
"""URLs that only the machine itself can reach."""
_SECRET_OF = {"s3": "secret_key", "sftp": "private_key"}


@dataclass(slots=True)
class Description:
    """A cluster in the terms of the inventory."""

    name: str
    hosts: dict[str, dict[str, Any]]
    vars: dict[str, Any]
    users: dict[str, Any] = field(default_factory=dict)
    """The entries for `etcd_users`, each with a placeholder as its password.

    They are kept out of `vars`, because etcd does not reveal passwords, and an update would change
    the password of a user that is declared without its real one.
    """
    cert_clients: list[str] = field(default_factory=list)
    """The clients that log in by certificate.

    Only their names are listed, because etcd does not know the `kind` that `etcd_clients` needs.
    """
    other_roles: list[str] = field(default_factory=list)
    """The roles whose names or permissions an inventory cannot express."""
    targets: dict[str, Any] = field(default_factory=dict)
    """The backup destinations that need a secret, each with a placeholder for that secret."""


def describe(members: Mapping[str, Found], taken: Collection[str] = ()) -> Description:
    """Describe the cluster of these members, which are keyed by their SSH hosts.

    `taken` has the names of other clusters, which are avoided when this cluster is named.
    """
    first = next(iter(members.values()))
    name, numbers = _choose_name_and_numbers(first, taken)
    hosts = {}
    for ssh_host, found in sorted(members.items(), key=lambda each: numbers[each[1].member_id]):
        address = endpoint(found.peer_urls[0])[0]
        usual = Instance(name, numbers[found.member_id], Node(address, Login(ssh_host, 0, "")))
        hosts[address] = _host_vars(found, usual)
    version = running_release.propose(members.values())
    vars_ = {"etcd_cluster": name, "etcd_adopt": first.cluster_hex, "etcd_version": version}
    described = Description(
        name, hosts, vars_ | _pop_common_vars(hosts) | _settings_vars(members.values())
    )
    described.vars |= _higher_quota(members.values())
    _add_access(described, max(members.values(), key=lambda each: each.access.is_listed).access)
    installed = [each.installed for each in members.values() if each.installed]
    if backup := next((each.backup for each in installed if each.backup), ""):
        _add_backup(described, json.loads(backup))
    if rule := next((each.defrag for each in installed if each.defrag), ""):
        _add_defrag(described, json.loads(rule))
    if any(each.pigsty_paths for each in installed):
        described.vars["etcd_pigsty_paths"] = True
    if any(each.has_cert_logins for each in members.values()):
        described.vars["etcd_cert_logins"] = True
    ports = [port for each in members.values() for port in (each.client, each.peer)]
    if revoked := sorted({serial for port in ports for serial in port.revoked}):
        described.vars["etcd_revoked"] = revoked
    bundles = dict.fromkeys(each.client.ca_pem for each in members.values())
    if any(bundles):
        described.vars["etcd_ca_cert"] = "".join(bundles)
    return described


def _choose_name_and_numbers(found: Found, taken: Collection[str]) -> tuple[str, dict[int, int]]:
    """Choose the cluster's name, and the number of each member by its ID."""
    ordered = sorted(found.members, key=lambda member: (len(member.name), member.name, member.id))
    numbers = {member.id: number for number, member in enumerate(ordered, 1)}
    name = found.name.rpartition("-")[0]
    pattern = re.compile(rf"{re.escape(name)}-([1-9]\d{{0,8}})")
    own = {each.id: int(match[1]) for each in ordered if (match := pattern.fullmatch(each.name))}
    # Host names such as db-1 also look like CLUSTER-NUMBER, so require more evidence that the
    # prefix is the cluster's name.
    is_meant = found.origin == PIGSTY or found.settings.get("initial-cluster-token") == name
    if (found.installed or is_meant) and name not in taken:
        with contextlib.suppress(InvalidValue):
            network.cluster_name(name)
            others = [each.id for each in ordered if each.id not in own]
            free = max(own.values(), default=0) + 1
            return name, own | {each: number for number, each in enumerate(others, free)}
    return f"etcd-{found.cluster_hex[:6]}" if "etcd" in taken else "etcd", numbers


def _host_vars(found: Found, usual: Instance) -> dict[str, Any]:
    """Return the parameters in which a member differs from `usual`, an instance with defaults."""
    ports = endpoint(found.client.listens[0])[1], endpoint(found.peer_urls[0])[1]
    listens = [f"https://{host}:{ports[0]}" for host in usual.client_listen_hosts]
    listens.append(f"https://{usual.listen_host}:{ports[1]}")
    is_wider = find_closed_urls(found.client.listens + found.peer.listens, listens)
    names = {*found.client.names} - {*usual.dns_names, *usual.ip_addresses}
    values: dict[str, tuple[Any, Any]] = {
        "etcd_seq": (usual.seq, None),
        "ansible_host": (usual.node.login.host, usual.node.address),
        "etcd_learner": (bool(found.member and found.member.is_learner), False),
        "etcd_data": (found.data_dir, usual.data_dir),
        "etcd_port": (ports[0], usual.client_port),
        "etcd_peer_port": (ports[1], usual.peer_port),
        "etcd_exporter_port": (found.installed.exporter_port if found.installed else 0, 0),
        "etcd_listen_address": (_EVERYWHERE if is_wider else None, None),
        "etcd_cert_names": (sorted(names), []),
    }
    return {name: value for name, (value, default) in values.items() if value != default}


def _pop_common_vars(hosts: Mapping[str, dict[str, Any]]) -> dict[str, Any]:
    """Remove the parameters that all hosts share from the hosts, and return them."""
    first, shared = next(iter(hosts.values())), {}
    for name in [name for name in first if PARAMETERS[name].level is Level.EITHER]:
        if all(host.get(name) == first[name] for host in hosts.values()):
            for host in hosts.values():
                shared[name] = host.pop(name)
    return shared


def _settings_vars(members: Collection[Found]) -> dict[str, Any]:
    """Return the parameters for the first member's settings.

    Other members may differ, which the preview of the adoption then lists.
    """
    first, flag = next(iter(members)), "listen-metrics-urls"
    settings = dict(first.settings)
    metrics = dict.fromkeys(each.settings[flag] for each in members if flag in each.settings)
    # The option applies to all members, so it cannot hold one member's address. If the members
    # differ, listen on all addresses instead, unless the only URLs are local.
    is_missing = any(flag not in each.settings for each in members)
    if len(metrics) > 1 or (is_missing and not all(map(_LOCAL.fullmatch, metrics))):
        urls = ",".join(metrics).split(",")
        wide = {f"{url.partition(':')[0]}://{_EVERYWHERE}:{endpoint(url)[1]}" for url in urls}
        settings[flag] = ",".join(sorted(wide))
    elif metrics:
        (settings[flag],) = metrics
    return running_settings.parameters(settings, minor_of(first.version))


def _higher_quota(members: Collection[Found]) -> dict[str, Any]:
    """Return a higher quota if the adoption needs one to clear NOSPACE; else an empty dict.

    The result is always empty for a cluster that another tool installed.
    """
    first, largest = next(iter(members)), max(members, key=lambda each: each.database_size)
    present = as_number(first.settings.get(key_of(Settings, "quota_bytes"), ""))
    if not (largest.installed and largest.is_full) or has_room(largest, present):
        return {}
    edit = quota.propose_edit(largest.database_size)
    return {edit.parameter: edit.value}


def _add_access(described: Description, access: Access) -> None:
    roles = {}
    for name in sorted(access.roles.keys() - {ROOT}):
        try:
            roles[rbac.entry_name(name)] = [*map(_permission, access.roles[name])]
        except InvalidValue:
            described.other_roles.append(name)
    if roles:
        described.vars["etcd_roles"] = roles
    for name in sorted(access.users.keys() - {ROOT, BACKUP_USER}):
        if name.endswith(CERT_SUFFIX):
            described.cert_clients.append(declared_name(name))
        else:
            described.users[name] = {"roles": list(access.users[name]), "password": "..."}


def _permission(found: RangePermission) -> dict[str, Any]:
    """Convert a permission of etcd to an inventory's entry.

    Raises InvalidValue for keys that are not printable, and for a range without an end.
    """
    key, end = found.span
    scope: dict[str, Any]
    if not end:
        scope = {"key": rbac.key(found.key)}
    elif key in {b"", b"\0"} and end == NO_END:
        scope = {"prefix": ""}
    elif end == prefix_end(key):
        scope = {"prefix": rbac.prefix(found.key)}
    else:
        scope = {"range": list(rbac.key_range([found.key, found.end]))}
    return {"permission": found.access, **scope}


def _add_defrag(described: Description, rule: Mapping[str, Any]) -> None:
    usual = Defrag()
    fields = {name: value for name, value in rule.items() if value != getattr(usual, name, value)}
    described.vars["etcd_defrag"] = fields or True
    described.users.pop(usual.user.name, None)


def _add_backup(described: Description, settings: Mapping[str, Any]) -> None:
    usual = Backup()
    values = {name: settings[name] for name in ("every", "verify_every")}
    values |= {f"keep_{name}": count for name, count in settings["keep"].items()}
    backup: dict[str, Any] = {
        name: duration_text(value) if name.endswith("every") else value
        for name, value in values.items()
        if value != getattr(usual, name)
    }
    if settings["recipients"]:
        backup["recipients"] = settings["recipients"]
    elif any(target["kind"] != "directory" for target in settings["targets"].values()):
        backup["passphrase"] = False
    _move_proxy(described, settings["targets"].values())
    targets = {}
    for name, target in settings["targets"].items():
        if "credentials" not in target and (secret := _SECRET_OF.get(target["kind"])):
            described.targets[name] = {**target, secret: "..."}
        else:
            targets[name] = target
    described.vars["etcd_backup"] = (backup | ({"targets": targets} if targets else {})) or True


def _move_proxy(described: Description, targets: Collection[dict[str, Any]]) -> None:
    """Move the proxy from the backup targets to `etcd_proxy` and `etcd_no_proxy`.

    Nodes store the proxy in each target that uses it, but an inventory sets it once.
    """
    direct = [each["url"] for each in targets if each["kind"] == "s3" and "proxy" not in each]
    if proxies := [each.pop("proxy") for each in targets if "proxy" in each]:
        described.vars["etcd_proxy"] = proxies[0]
        if direct:
            described.vars["etcd_no_proxy"] = sorted(
                {str(urlsplit(url).hostname) for url in direct}
            )
