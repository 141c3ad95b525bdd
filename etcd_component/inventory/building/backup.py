"""Reads `etcd_backup` and `etcd_restore` into the model's `Backup` and `Restore`.

A "target" is a destination for backups: a directory, an S3 bucket or an SFTP server.
"""

import re
from collections.abc import Mapping
from dataclasses import replace
from types import MappingProxyType
from typing import Any, Final

from etcd_component.advice.text import Text, either
from etcd_component.inventory.building import default_backup
from etcd_component.inventory.reading.variables import Vars
from etcd_component.inventory.schema.backup_fields import (
    BACKUP_FIELDS,
    RESTORE_FIELDS,
    TARGET_FIELDS,
)
from etcd_component.inventory.schema.entries import pop_required, read_by_name, read_fields
from etcd_component.inventory.stack_config import BuildContext
from etcd_component.inventory.values import Located, format_value
from etcd_component.inventory.values.references import is_unfilled
from etcd_component.model import Backup, BackupTarget, Restore, StoreKind
from etcd_component.model.backup import METADATA_URL
from etcd_component.model.errors import AlreadyReportedError, Diagnostics, InvalidValue
from etcd_component.shared.backups import backup_names, s3_endpoint
from etcd_component.shared.restore.kept_data import kept_name_in
from etcd_component.shared.restore.sources import LATEST
from etcd_component.ssh.workstation import paths
from etcd_component.text.words import join_words

_SECRETS: Final = {field.name for field in TARGET_FIELDS if field.type.is_secret}
_INSTANCE_NAME: Final = re.compile(r"[a-z0-9.-]+-\d+")

_OPTIONS: Final[Mapping[StoreKind, tuple[frozenset[str], frozenset[str]]]] = {
    "directory": (frozenset({"directory"}), frozenset()),
    "s3": (
        frozenset({"url", "bucket"}),
        frozenset(
            {"credentials", "prefix", "region", "style", "ca_cert", "storage_class", "lock_days"}
        ),
    ),
    "sftp": (
        frozenset({"host", "user", "directory", "private_key", "host_key"}),
        frozenset({"port"}),
    ),
}
"""The required and the optional fields of each kind of target, besides `kind` and `prune`."""
_CREDENTIALS: Final[Mapping[str, tuple[frozenset[str], frozenset[str]]]] = {
    "keys": (frozenset({"access_key", "secret_key"}), frozenset()),
    "instance_role": (frozenset(), frozenset({"metadata_url"})),
    "process": (frozenset({"credential_process"}), frozenset()),
}
"""The required and the optional fields of each source of S3 credentials."""


def read(
    cluster: str,
    settings: dict[str, Any],
    vars_: Vars,
    context: BuildContext,
    diagnostics: Diagnostics,
) -> None:
    """Replace the backup and the restore in `settings` with model objects.

    An entry that is turned off or cannot be read is removed.
    """
    if "etcd_backup" not in vars_:
        previous = context.previous.cluster(cluster)
        settings["backup"] = default_backup.choose(previous, adopts="adopt" in settings)
        settings["backup_is_default"] = True
    elif (backup := settings.pop("backup", False)) is not False:
        located = Located({} if backup is True else backup, vars_["etcd_backup"].location)
        with diagnostics.at(located.location):
            settings["backup"] = _read_backup(located, context, diagnostics)
    if "restore" in settings:
        located = Located(settings.pop("restore"), vars_["etcd_restore"].location)
        with diagnostics.at(located.location):
            settings["restore"] = _read_restore(
                located, context, settings.get("backup"), diagnostics
            )


def _read_backup(located: Located, context: BuildContext, diagnostics: Diagnostics) -> Backup:
    fields = read_fields(located, BACKUP_FIELDS, diagnostics)
    if "targets" in fields:
        targets = Located(fields["targets"], f"{located.location}.targets")
        fields["targets"] = read_by_name(targets, _read_target, diagnostics)
        if not targets.value:
            fix = "name one, or delete `targets` for the default"
            diagnostics.error(targets.location, "it has no target", fix)
    passphrase = fields.pop("passphrase", None)
    return Backup(
        key=context.age_key(passphrase or None),
        allows_plain=passphrase is False,
        has_unfilled_passphrase=is_unfilled(passphrase or ""),
        **fields,
    )


def _read_target(name: str, located: Located, diagnostics: Diagnostics) -> BackupTarget:
    fields = read_fields(located, TARGET_FIELDS, diagnostics)
    kind: StoreKind = pop_required("kind", located, fields, f"write kind: {join_words(_OPTIONS)}")
    required, optional = _OPTIONS[kind]
    present = located.value.keys() - {"kind", "prune"}
    if kind == "s3":
        needed, allowed = _CREDENTIALS[_credential_source(fields, present)]
        required, optional = required | needed, optional | allowed
    if foreign := sorted(present - required - optional):
        raise InvalidValue(f"a target of kind {kind} has no {join_words(foreign)}", "delete it")
    if missing := sorted(required - present):
        fix = "add it; `etcd-cluster help configuration/backups-and-targets` has each kind's fields"
        if _SECRETS.intersection(missing):
            fix += either(
                ". Secrets of an inventory file go into etcd:secrets"
                " (see `etcd-cluster help inventory/secrets`)",
                "",
            )
        if {"access_key", "secret_key"} <= {*missing}:
            fix += ". To use no keys, set credentials to instance_role or process"
        raise InvalidValue(f"a target of kind {kind} needs {join_words(missing)}", fix)
    if kind == "s3":
        _complete_s3(fields, located.location, diagnostics)
    secrets = {field: fields.pop(field) for field in sorted(_SECRETS & fields.keys())}
    options = dict(sorted(fields.items()))
    return BackupTarget(name, kind, MappingProxyType(options), MappingProxyType(secrets))


def _credential_source(fields: Mapping[str, Any], present: set[str]) -> str:
    """Return the value of `credentials`. Raises InvalidValue for fields of another source."""
    if "credentials" in present - fields.keys():
        raise AlreadyReportedError
    source: str = fields.get("credentials", "keys")
    for other, (required, optional) in _CREDENTIALS.items():
        if other != source and (unused := sorted(present & (required | optional))):
            where = either(", also from etcd:secrets", "") if other == "keys" else ""
            raise InvalidValue(
                f"a target with credentials: {source} does not use {join_words(unused)}",
                Text("delete that{where}, or set credentials to {other}", where=where, other=other),
            )
    return source


def _complete_s3(fields: dict[str, Any], location: str, diagnostics: Diagnostics) -> None:
    """Take the region from an endpoint of AWS, and check the fields against each other."""
    url, bucket = fields.get("url", ""), fields.get("bucket")
    if amazon := s3_endpoint.parse(url):
        # Refuse a host name that begins with a bucket. A VPC endpoint (`private`) is exempt: it
        # accepts any first label, so that label need not be a bucket.
        if amazon.bucket and not amazon.private:
            diagnostics.error(
                f"{location}.url",
                "it is the URL of a bucket, not of its server",
                f"write url: https://{amazon.server} and bucket: {amazon.bucket}",
            )
        # Leave out us-east-1, which the program on the nodes uses by default. Adding it would
        # change the settings that existing nodes have.
        if amazon.region not in {"", "us-east-1"}:
            fields.setdefault("region", amazon.region)
    if fields.get("credentials") == "keys":
        del fields["credentials"]
    elif fields.get("credentials") == "instance_role":
        fields.setdefault("metadata_url", METADATA_URL)
    if "://" in fields.get("prefix", ""):
        diagnostics.warn(
            f"{location}.prefix: it looks like a URL, but all of it becomes part of the objects'"
            f" names; write only the path inside bucket {bucket}, and move existing backups there"
        )


def _read_restore(
    located: Located, context: BuildContext, backup: Backup | None, diagnostics: Diagnostics
) -> Restore:
    fields = read_fields(located, RESTORE_FIELDS, diagnostics)
    if missing := sorted({"from", "number"} - located.value.keys()):
        fix = "write it like { from: latest, number: 1 }"
        raise InvalidValue(f"{join_words(missing)} is missing", fix)
    if not {"from", "number"} <= fields.keys():
        raise AlreadyReportedError
    source = fields.pop("from")
    own_keys = (context.age_key(fields.pop("passphrase", None)), fields.pop("identity", None))
    keys = tuple(key for key in (backup.key if backup else None, *own_keys) if key)
    restore = Restore(source=source, **fields)
    if source == LATEST or backup_names.NAME.fullmatch(source):
        if backup is None:
            fix = Text(
                "set {etcd_backup}, whose targets are searched, or give the path of a snapshot"
            )
            raise InvalidValue(f"{format_value(source)} is looked for in no target", fix)
        return replace(restore, backup=source, keys=keys)
    if (name := kept_name_in(source)) and not paths.is_file(context.resolve(source)):
        return replace(restore, kept=name)
    if _INSTANCE_NAME.fullmatch(source):
        return replace(restore, survivor=source)
    # The file may be deleted once the restore is done, so its existence is not checked here but in
    # `observe.restore.restore_file`.
    return replace(restore, file=str(context.resolve(source)), keys=keys)
