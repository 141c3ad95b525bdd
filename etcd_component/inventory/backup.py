"""`etcd_backup`: how a cluster is backed up, from YAML."""

import re
from collections.abc import Mapping
from dataclasses import replace
from types import MappingProxyType
from typing import Final

from etcd_component.agent.decide import backup_names
from etcd_component.agent.restore import kept
from etcd_component.agent.restore.source import LATEST
from etcd_component.inventory import backup_fields
from etcd_component.inventory.declarations import readers
from etcd_component.inventory.entries import read_by_name, read_fields
from etcd_component.inventory.stack_config import BuildContext
from etcd_component.inventory.values import Located, shown
from etcd_component.model import Backup, BackupTarget, Restore, StoreKind
from etcd_component.model.errors import Diagnostics, InvalidValue
from etcd_component.model.words import join_words
from etcd_component.ssh import paths

_FIELDS: Final = readers(backup_fields.BACKUP_FIELDS)
_TARGET_FIELDS: Final = readers(backup_fields.TARGET_FIELDS)
_SECRETS: Final = {field.name for field in backup_fields.TARGET_FIELDS if field.type.is_secret}
_RESTORE_FIELDS: Final = readers(backup_fields.RESTORE_FIELDS)
_INSTANCE_NAME: Final = re.compile(r"[a-z0-9.-]+-\d+")

_OPTIONS: Final[Mapping[StoreKind, tuple[frozenset[str], frozenset[str]]]] = {
    "directory": (frozenset({"directory"}), frozenset()),
    "s3": (
        frozenset({"url", "bucket", "access_key", "secret_key"}),
        frozenset({"prefix", "region", "style", "ca_cert", "storage_class", "lock_days"}),
    ),
    "sftp": (
        frozenset({"host", "user", "directory", "private_key", "host_key"}),
        frozenset({"port"}),
    ),
}
"""The required and the optional fields of each kind of target."""


def read_backup(located: Located, diagnostics: Diagnostics) -> Backup | None:
    """The backups that `etcd_backup` declares; None if it is `false` or has errors."""
    if located.value is False:
        return None
    if located.value is True:
        return Backup()
    fields = read_fields(located, _FIELDS, diagnostics)
    if fields is None:
        return None
    if "targets" in fields:
        targets = Located(fields["targets"], f"{located.location}.targets")
        fields["targets"] = read_by_name(targets, _target, diagnostics)
        if not targets.value:
            fix = "name one, or delete `targets` for the default"
            diagnostics.error(targets.location, "it has no target", fix)
    return Backup(key=fields.pop("passphrase", None), **fields)


def _target(name: str, located: Located, diagnostics: Diagnostics) -> BackupTarget | None:
    fields = read_fields(located, _TARGET_FIELDS, diagnostics)
    if fields is None:
        return None
    if "kind" not in located.value:
        raise InvalidValue("kind is missing", f"write kind: {join_words(_OPTIONS)}")
    if "kind" not in fields:
        return None
    kind: StoreKind = fields.pop("kind")
    required, optional = _OPTIONS[kind]
    present = located.value.keys() - {"kind"}
    if foreign := sorted(present - required - optional):
        raise InvalidValue(f"a target of kind {kind} has no {join_words(foreign)}", "delete it")
    if missing := sorted(required - present):
        raise InvalidValue(
            f"a target of kind {kind} needs {join_words(missing)}",
            "add it; docs/configuration.md has the fields of each kind",
        )
    options, secrets = (
        MappingProxyType(
            {name: fields[name] for name in sorted(fields) if (name in _SECRETS) is is_secret}
        )
        for is_secret in (False, True)
    )
    return BackupTarget(name, kind, options, secrets)


def read_restore(
    located: Located, context: BuildContext, backup: Backup | None, diagnostics: Diagnostics
) -> Restore | None:
    """The restore that `etcd_restore` asks for; None if it has errors."""
    fields = read_fields(located, _RESTORE_FIELDS, diagnostics)
    if fields is None:
        return None
    if missing := sorted({"from", "number"} - located.value.keys()):
        fix = "write it like { from: latest, number: 1 }"
        raise InvalidValue(f"{join_words(missing)} is missing", fix)
    if not {"from", "number"} <= fields.keys():
        return None
    source, number = fields["from"], fields["number"]
    restore = Restore(
        number,
        source,
        rm_former_data=fields.get("rm_former_data", False),
        skip_backup=fields.get("skip_backup", False),
    )
    known = (backup.key if backup else None, fields.get("passphrase"), fields.get("identity"))
    keys = tuple(key for key in known if key)
    if source == LATEST or backup_names.NAME.fullmatch(source):
        if backup is None:
            fix = "set etcd_backup, whose targets are searched, or give the path of a snapshot"
            raise InvalidValue(f"{shown(source)} is looked for in no target", fix)
        return replace(restore, backup=source, keys=keys)
    if (name := kept.name_in(source)) and not paths.is_file(context.resolve(source)):
        return replace(restore, kept=name)
    if _INSTANCE_NAME.fullmatch(source):
        return replace(restore, survivor=source)
    # Whether it is there matters until the restore is done: see `preview.restore_file`.
    file = str(context.resolve(source))
    return replace(restore, file=file, keys=keys)
