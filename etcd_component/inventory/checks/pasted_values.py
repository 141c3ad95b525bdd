"""The refusal of a slip in a value that may be any text, such as a prefix in typographic quotes.

The readers of other values refuse such text anyway. Secrets are not checked, because any text may
be a password. A value that may be in use only gets a warning.
"""

import re
from collections.abc import Iterator
from typing import NamedTuple

from etcd_component.advice.text import Text
from etcd_component.inventory.building.builder import ClusterBuilder
from etcd_component.inventory.stack_config import BuildContext
from etcd_component.inventory.values import characters, leaves, prefixes
from etcd_component.model import Client, Monitor
from etcd_component.model.errors import Diagnostics, InvalidValue
from etcd_component.render import yaml_text
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.protocol.result import digest
from etcd_component.state.records.cluster import ClusterRecord

_OF_TARGETS = ("url", "bucket", "prefix", "region", "storage_class", "access_key")
_ESCAPES = re.compile(r"[\\%$]")
"""The characters that are added to a word when it is written into a unit of systemd."""


class _Found(NamedTuple):
    location: str
    value: str
    """The value as the state would have it."""
    slip: InvalidValue | None
    may_be_meant: bool = False


def check(cluster: ClusterBuilder, diagnostics: Diagnostics) -> None:
    """Report the slips in the settings of a valid cluster."""
    for each in (*_in_keys(cluster), *_in_backup(cluster), *_in_others(cluster)):
        if each.slip:
            is_kept = _may_be_unrecorded(cluster) or _is_recorded(each.value, cluster.previous)
            report(each.location, each.slip, diagnostics, only_warns=is_kept or each.may_be_meant)


def check_monitor(
    location: str, monitor: Monitor, context: BuildContext, diagnostics: Diagnostics
) -> None:
    """Report the slips in the URLs of the monitor's Alertmanagers."""
    for url in monitor.alertmanagers:
        if slip := characters.find_slip(url):
            machines = context.previous.monitor.machines.values()
            files = "".join(text for each in machines for text in each.files.values())
            is_kept = not context.needs_ca or _ESCAPES.sub("", url) in _ESCAPES.sub("", files)
            report(f"{location}.alertmanager", slip, diagnostics, only_warns=is_kept)


def report(
    location: str, slip: InvalidValue, diagnostics: Diagnostics, *, only_warns: bool
) -> None:
    """Add a slip as an error, or as a warning."""
    if only_warns:
        diagnostics.warn(
            Text(
                "{location}: {problem}, and is used as it is. Unless something relies on that,"
                " {fix}",
                location=location,
                problem=slip.problem,
                fix=slip.fix,
            )
        )
    else:
        diagnostics.errors.append(slip.at(location))


def _in_keys(cluster: ClusterBuilder) -> Iterator[_Found]:
    vars_ = cluster.group.vars
    for role in cluster.settings.roles:
        for number, permission in enumerate(role.permissions, 1):
            location = f"{vars_['etcd_roles'].location}.{role.name}[{number}].{permission.scope}"
            if permission.scope != "range":
                yield _examine_key(location, permission.key)
                continue
            # A range is the way to grant keys that really have such a character.
            for key in (permission.key, permission.range_end or ""):
                yield _Found(location, key, characters.find_slip(key), not _has_slip_at_end(key))
    for client in cluster.settings.clients:
        written = vars_["etcd_clients"].value.get(client.name, {})
        field = "key" if "key" in written else "prefix"
        location = f"{vars_['etcd_clients'].location}.{client.name}.{field}"
        key = client.permission.key
        if client.kind == "generic":
            yield _examine_key(location, key)
        else:
            slip = characters.find_slip(key) or (_in_scope(client) if field == "prefix" else None)
            yield _Found(location, key, slip)


def _examine_key(location: str, key: str) -> _Found:
    slip = characters.find_slip(key)
    if slip and not _has_slip_at_end(key):
        fix = Text("{fix}; if the keys really have that, use a range in {etcd_roles}", fix=slip.fix)
        slip = InvalidValue(slip.problem, fix)
    return _Found(location, key, slip)


def _has_slip_at_end(key: str) -> bool:
    return len(key) > 1 and any(map(characters.find_slip, (key[0], key[-1])))


def _in_scope(client: Client) -> InvalidValue | None:
    # The model has the key that vip-manager reads, which is `leader` below the prefix.
    prefix = client.permission.key.removesuffix("leader")
    if found := re.search(r"/(<[\w-]+>|\{\w+\})/", prefix):
        return InvalidValue(f"it has the placeholder {found[1]}", "write the name in its place")
    is_doubtful = prefix.rstrip("/").rpartition("/")[2] in prefixes.RESERVED
    return prefixes.find_patroni_key(prefix) if is_doubtful else None


def _in_backup(cluster: ClusterBuilder) -> Iterator[_Found]:
    backup = cluster.settings.backup
    for target in backup.targets if backup else ():
        location = cluster.target_location(target.name)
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
    # With a damaged or lost state, the commands that find the backups must load the inventory.
    if not cluster.is_for_update or Operation.DESTROY in previous.under_way:
        return True
    return bool(previous.members) and (previous.is_migrating or not previous.declared)
