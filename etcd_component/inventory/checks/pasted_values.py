"""The refusal of a slip in a value that may be any text, such as a prefix in typographic quotes.

The readers of other values refuse such text anyway. Secrets are not checked, because any text may
be a password. A value that may be in use only gets a warning.
"""

from collections.abc import Iterator
from typing import NamedTuple

from etcd_component.inventory.building.builder import ClusterBuilder
from etcd_component.inventory.values import characters, leaves, prefixes
from etcd_component.model import Client, Monitor
from etcd_component.model.errors import Diagnostics, InvalidValue
from etcd_component.render import yaml_text
from etcd_component.shared.protocol.result import digest
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.monitor import MonitorRecord

_OF_TARGETS = ("url", "bucket", "prefix", "region", "storage_class", "access_key")


class _Found(NamedTuple):
    location: str
    value: str
    """The value as the state would have it."""
    slip: InvalidValue | None


def check(cluster: ClusterBuilder, diagnostics: Diagnostics) -> None:
    """Report the slips in the settings of a valid cluster."""
    for location, value, slip in (*_in_keys(cluster), *_in_backup(cluster), *_in_others(cluster)):
        if slip:
            is_kept = _may_be_unrecorded(cluster) or _is_recorded(value, cluster.previous)
            report(location, slip, diagnostics, only_warns=is_kept)


def check_monitor(
    location: str, monitor: Monitor, previous: MonitorRecord, diagnostics: Diagnostics
) -> None:
    """Report the slips in the URLs of the monitor's Alertmanagers."""
    for url in monitor.alertmanagers:
        if slip := characters.find_slip(url):
            files = (text for each in previous.machines.values() for text in each.files.values())
            is_kept = any(url in text for text in files)
            report(f"{location}.alertmanager", slip, diagnostics, only_warns=is_kept)


def report(
    location: str, slip: InvalidValue, diagnostics: Diagnostics, *, only_warns: bool
) -> None:
    """Add a slip as an error, or as a warning."""
    if only_warns:
        diagnostics.warn(
            f"{location}: {slip.problem}, and is used as it is. Unless something relies on that,"
            f" {slip.fix}"
        )
    else:
        diagnostics.errors.append(slip.at(location))


def _in_keys(cluster: ClusterBuilder) -> Iterator[_Found]:
    vars_ = cluster.group.vars
    for role in cluster.settings.roles:
        for number, permission in enumerate(role.permissions, 1):
            location = f"{vars_['etcd_roles'].location}.{role.name}[{number}].{permission.scope}"
            yield _examine(location, permission.key)
            yield _examine(location, permission.range_end or "")
    for client in cluster.settings.clients:
        written = vars_["etcd_clients"].value.get(client.name, {})
        field = "key" if "key" in written else "prefix"
        location = f"{vars_['etcd_clients'].location}.{client.name}.{field}"
        key = client.permission.key
        slip = characters.find_slip(key) or (_patroni_key(client) if field == "prefix" else None)
        yield _Found(location, key, slip)


def _patroni_key(client: Client) -> InvalidValue | None:
    # The model has the key that vip-manager reads, which is `leader` below the prefix.
    prefix = client.permission.key.removesuffix("leader")
    # Patroni's other keys, such as `history`, may well be the names of scopes.
    is_doubtful = client.kind in {"patroni", "vip-manager"} and prefix.endswith("/leader/")
    return prefixes.find_patroni_key(prefix) if is_doubtful else None


def _in_backup(cluster: ClusterBuilder) -> Iterator[_Found]:
    backup = cluster.settings.backup
    for target in backup.targets if backup else ():
        location = f"{cluster.group.vars['etcd_backup'].location}.targets.{target.name}"
        for field in _OF_TARGETS:
            yield _examine(f"{location}.{field}", target.options.get(field, ""))
        # A command may well end with a straight quote.
        command = target.options.get("credential_process", "")
        yield _Found(f"{location}.credential_process", command, characters.find_pasted(command))


def _in_others(cluster: ClusterBuilder) -> Iterator[_Found]:
    settings, vars_ = cluster.settings, cluster.group.vars
    for key, option in settings.options.items():
        for text in (each.value for each in leaves(option, "") if isinstance(each.value, str)):
            yield _Found(cluster.option_location(key), text, characters.find_pasted(text))
    for scope in settings.accept_demotion:
        yield _examine(vars_["etcd_accept_demotion"].location, scope)
    if "etcd_archive_url" in vars_ and settings.install == "archive":
        slip = characters.find_slip(settings.archive_url)
        yield _Found(vars_["etcd_archive_url"].location, digest(settings.archive_url), slip)


def _examine(location: str, value: str) -> _Found:
    return _Found(location, value, characters.find_slip(value))


def _is_recorded(value: str, previous: ClusterRecord) -> bool:
    instances = previous.instances.values()
    recorded = [
        *(previous.declared, previous.installed_backup, previous.access.managed),
        *(yaml_text.load(each.etcd_config) for each in instances if each.etcd_config),
        *(each.binary.url_digest for each in instances if each.binary),
    ]
    return any(each.value == value for each in leaves(recorded, ""))


def _may_be_unrecorded(cluster: ClusterBuilder) -> bool:
    """Return whether a value that the record lacks may be in use all the same."""
    previous, restore = cluster.previous, cluster.settings.restore
    if cluster.settings.adopt and not previous.declared:
        return True
    if restore and restore.number > previous.restored:
        return True
    if not previous.available:
        # With a damaged state, the commands that find the backups must still load the inventory.
        return not cluster.is_for_update
    return bool(previous.members) and (previous.is_migrating or not previous.declared)
