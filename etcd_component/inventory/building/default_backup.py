"""Decides the backups of a cluster that omits `etcd_backup`, or some of its fields."""

from collections.abc import Iterator, Mapping, Set
from dataclasses import replace
from types import MappingProxyType
from typing import Any, Final

from etcd_component.inventory.schema.backup_fields import TARGET_FIELDS
from etcd_component.inventory.values.quantities import duration_text
from etcd_component.model import AgeKey, Backup, BackupTarget
from etcd_component.model.backup import DIRECTORY, RETENTION
from etcd_component.model.omission import Omission
from etcd_component.shared.backups.stores import is_pruned
from etcd_component.state.records.cluster import ClusterRecord

_SECRETS: Final = frozenset(field.name for field in TARGET_FIELDS if field.type.is_secret)
_NO_OPTIONS: Final = _SECRETS | {"kind", "proxy", "proxy_login"}
"""The entries of an installed target that are not in `BackupTarget.options`."""
_NUMBERS: Final = ("every", "verify_every", "password_generation", *RETENTION)
_DEFAULT_TARGETS: Final = {"local": {"kind": "directory", "directory": DIRECTORY}}
_Choice = tuple[Omission, Mapping[str, Any]]
"""An omission, and the fields of `Backup` that keep its recorded choice."""


class TrueWithSecrets(dict[str, Any]):
    """`etcd_backup: true`, which `etcd:secrets` has turned into a mapping. It omits no field."""


def choose(previous: ClusterRecord, *, adopts: bool) -> Backup | None:
    """Return the default backups for a cluster that the update creates, or that has backups.

    Any other cluster gets none, because they need a new etcd user, and a change of the users would
    hold up a repair. Without a state, as under mocks, a cluster counts as new.
    """
    is_created = previous.is_new and not adopts
    return Backup() if is_created or previous.has_backups else None


def find_chosen(previous: ClusterRecord) -> Backup | None:
    """Return the cluster's backups as the state records them, unless they are the default ones.

    The installed settings have the targets' secrets. Without them, as after an unfinished destroy,
    the targets that need a secret are left out.
    """
    declared, installed = previous.declared.get("backup") or {}, previous.installed_backup
    if not (previous.has_backups and (declared or installed)):
        return None
    counts = {f"keep_{name}": count for name, count in installed.get("keep", {}).items()}
    values = {**declared, **installed, **counts}
    recipients, key = tuple(values.get("recipients", ())), None
    if previous.backup_key and recipients[-1:] == (previous.backup_key[0],):
        recipients, key = recipients[:-1], AgeKey(*previous.backup_key)
    targets = (_target(*each) for each in values["targets"].items())
    backup = Backup(
        **{name: values[name] for name in _NUMBERS if name in values},
        recipients=recipients,
        key=key,
        targets=tuple(each for each in targets if installed or not _needs_secret(each)),
    )
    if backup == Backup() and len(values["targets"]) == 1:
        return None
    # An earlier update has admitted these targets without encryption.
    local_only = tuple(values.get("local_only", ()))
    return replace(backup, allows_plain=not backup.is_encrypted, local_only=local_only)


def keep_fields(
    previous: ClusterRecord, backup: Backup, unset: Set[str]
) -> tuple[Backup, list[Omission]]:
    """Return a declared mapping with the recorded choice for each field that it must not omit."""
    omissions = []
    if chosen := find_chosen(previous):
        # The retention and the interval delete nothing while no target is pruned.
        prunes = any(is_pruned(each.options) for each in backup.targets)
        schedule = (_retention, _interval) if prunes else ()
        for find in (*schedule, _targets, _pruning, _locks, _encryption):
            for omission, fields in find(chosen, backup, unset):
                omissions.append(omission)
                backup = replace(backup, **fields)
    return backup, omissions


def _target(name: str, values: Mapping[str, Any]) -> BackupTarget:
    options = {key: value for key, value in values.items() if key not in _NO_OPTIONS}
    secrets = {key: value for key, value in values.items() if key in _SECRETS}
    return BackupTarget(name, values["kind"], MappingProxyType(options), MappingProxyType(secrets))


def _needs_secret(target: BackupTarget) -> bool:
    return target.kind != "directory" and "credentials" not in target.options


def _retention(chosen: Backup, backup: Backup, unset: Set[str]) -> Iterator[_Choice]:
    for name in RETENTION:
        recorded, default = getattr(chosen, name), getattr(Backup(), name)
        if (path := f"etcd_backup.{name}") in unset and getattr(backup, name) == default < recorded:
            yield Omission(path, "DELETE OLDER BACKUPS", recorded, default), {name: recorded}


def _interval(chosen: Backup, backup: Backup, unset: Set[str]) -> Iterator[_Choice]:
    if "etcd_backup.every" in unset and Backup().every == backup.every < chosen.every:
        harm = "take backups more often, which pushes the older ones out of the retention"
        values = duration_text(chosen.every), duration_text(backup.every)
        yield Omission("etcd_backup.every", harm, *values), {"every": chosen.every}


def _targets(chosen: Backup, backup: Backup, unset: Set[str]) -> Iterator[_Choice]:
    if "etcd_backup.targets" in unset and Backup().targets == backup.targets != chosen.targets:
        harm = f"replace the targets by {DIRECTORY} on the nodes, and prune the backups there"
        fields = {"targets": chosen.targets, "local_only": chosen.local_only}
        yield Omission("etcd_backup.targets", harm, default=_DEFAULT_TARGETS), fields


def _pruning(chosen: Backup, backup: Backup, _unset: Set[str]) -> Iterator[_Choice]:
    return _option_of_targets(chosen, backup, Omission("prune", "DELETE OLDER BACKUPS", None, True))


def _locks(chosen: Backup, backup: Backup, _unset: Set[str]) -> Iterator[_Choice]:
    harm = "leave new backups without a lock"
    return _option_of_targets(chosen, backup, Omission("lock_days", harm, None, 0))


def _option_of_targets(chosen: Backup, backup: Backup, option: Omission) -> Iterator[_Choice]:
    """Keep an option that a target omits. A target is recognised by its place, not by its name."""
    name, targets = option.parameter, [*backup.targets]
    recorded = {each.place: each.options.get(name, option.default) for each in chosen.targets}
    for index, target in enumerate(backup.targets):
        value = recorded.get(target.place, option.default)
        if name not in target.options and value != option.default:
            options = dict(sorted({**target.options, name: value}.items()))
            targets[index] = replace(target, options=MappingProxyType(options))
            path = f"etcd_backup.targets.{target.name}.{name}"
            yield replace(option, parameter=path, recorded=value), {"targets": tuple(targets)}


def _encryption(chosen: Backup, backup: Backup, _unset: Set[str]) -> Iterator[_Choice]:
    if chosen.is_encrypted and not (backup.is_encrypted or backup.allows_plain):
        harm, passphrase = "leave new backups unencrypted", "etcd_backup.passphrase"
        path = passphrase if chosen.key else "etcd_backup.recipients"
        fields = {"recipients": chosen.recipients, "key": chosen.key, "local_only": ()}
        yield Omission(path, harm, default=False, default_of=passphrase), fields
