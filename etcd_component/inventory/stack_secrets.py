"""Merges the stack setting `etcd:secrets` into the groups of an inventory file.

Pulumi encrypts values only in the stack's own file, so the secrets of a separate inventory file are
kept in this setting. Its keys are the names of clusters. Below each, a secret has the same path as
below the cluster's `vars`.
"""

from collections.abc import Iterator, Mapping, Sequence
from copy import copy
from dataclasses import replace
from typing import Any, Final

from etcd_component.advice.text import Text
from etcd_component.inventory import values
from etcd_component.inventory.building.builder import ClusterBuilder
from etcd_component.inventory.building.default_backup import TrueWithSecrets, find_chosen
from etcd_component.inventory.reading.groups import Group
from etcd_component.inventory.schema import access_fields, backup_fields, parameters
from etcd_component.inventory.schema.declarations import Declaration
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.values import Located
from etcd_component.inventory.values.age_keys import is_declined
from etcd_component.model.errors import ConfigurationError, Diagnostics, InvalidValue, redact_key
from etcd_component.state.records.stack import StackRecord
from etcd_component.text.suggestions import hint
from etcd_component.text.words import join_words
from etcd_component.text.yaml_nodes import Verbatim

_Path = tuple[str, ...]
_Shape = Mapping[str, "_Shape | Declaration"]
_ANY: Final = "*"
"""The key in `_SHAPE` that matches any name of a user, client or backup destination."""
_SETTING: Final = "etcd:secrets"
_PASSPHRASE: Final = ("etcd_backup", "passphrase")
_KEEP_PASSPHRASE: Final = Text(
    "add it there, or set {etcd_backup:false}. Keep the passphrase while any backup needs it"
)


def _secrets(declarations: Sequence[Declaration], *more: str) -> dict[str, Declaration]:
    return {each.name: each for each in declarations if each.type.is_secret or each.name in more}


_SHAPE: Final[_Shape] = {
    **_secrets([*PARAMETERS.values()]),
    "etcd_users": {_ANY: _secrets(access_fields.PASSWORD_FIELDS)},
    "etcd_clients": {_ANY: _secrets(access_fields.PASSWORD_FIELDS)},
    "etcd_backup": {
        **_secrets(backup_fields.BACKUP_FIELDS),
        "targets": {_ANY: _secrets(backup_fields.TARGET_FIELDS, "access_key")},
    },
    "etcd_restore": _secrets(backup_fields.RESTORE_FIELDS),
}


def path_text(start: str, *names: object) -> str:
    """Format a path for `pulumi config set --path`. Keys with a dot are put in brackets."""
    return start + "".join(f'["{name}"]' if "." in str(name) else f".{name}" for name in names)


def warn_of_plain_text(groups: Sequence[Group], diagnostics: Diagnostics) -> None:
    """Warn of each plain-text secret in the files of an inventory, without its value."""
    for group in groups:
        # Do not warn of root's password, because Pigsty's own playbooks read it from the same file.
        for name in (_SHAPE.keys() & group.vars.keys()) - {"etcd_root_password"}:
            located = group.vars[name]
            for path, value in _plain_secrets(located.value, _SHAPE[name]):
                if (name, *path) == _PASSPHRASE and is_declined(value):
                    continue
                setting = path_text(_SETTING, _cluster_name(group), name, *path)
                diagnostics.warn(
                    Text(
                        "{place} is a secret in plain text; delete it there, and set it with"
                        " {pulumi:config set --secret --path '{setting}'}. Change the value if"
                        " others have seen the file",
                        place=".".join((located.location, *path)),
                        setting=setting,
                    )
                )


def with_advice_on_braces(
    errors: Sequence[ConfigurationError], groups: Sequence[Group]
) -> list[ConfigurationError]:
    """Return the errors, with the command that sets each secret that was refused as Jinja."""
    fixes = {
        ".".join((group.vars[name].location, *path)): Text(
            "set the secret itself with {pulumi:config set --secret --path '{setting}'}, which"
            " overrides this value and keeps any braces",
            setting=path_text(_SETTING, _cluster_name(group), name, *path),
        )
        for group in groups
        for name in _SHAPE.keys() & group.vars.keys()
        for path, value in _written_secrets(group.vars[name].value, _SHAPE[name], ())
        if values.looks_like_jinja(value)
    }
    return [replace(each, fix=fixes.get(each.location, each.fix)) for each in errors]


def _written_secrets(
    value: Any, shape: "_Shape | Declaration", path: _Path
) -> Iterator[tuple[_Path, Any]]:
    if isinstance(shape, Declaration):
        if shape.type.is_secret and isinstance(value, str | int):
            yield path, value
    elif isinstance(value, Mapping):
        for key, child in value.items():
            if inner := shape.get(_ANY) or shape.get(key):
                yield from _written_secrets(child, inner, (*path, str(key)))


def _plain_secrets(value: Any, shape: "_Shape | Declaration") -> list[tuple[_Path, Any]]:
    return [each for each in _written_secrets(value, shape, ()) if not _is_for_ansible(each[1])]


def _is_for_ansible(value: Any) -> bool:
    try:
        values.require_plain(value)
    except InvalidValue:
        return True
    return False


def apply(
    secrets: Located, groups: Sequence[Group], previous: StackRecord, diagnostics: Diagnostics
) -> list[Group]:
    """Return the groups with these secrets, which replace the inventory's values.

    A secret whose cluster or entry is not in the inventory is an error. Otherwise a misspelt name
    could leave backups without their passphrase. Those of backups that are turned off may stay,
    because the stored backups need them.
    """
    names = [_cluster_name(group) for group in groups]
    for name in secrets.value.keys() - set(names) if groups else ():
        if _is_set(name, secrets.value[name]):
            start = f"begin its path with the name of a cluster, such as {names[0]}"
            fix = hint(
                name,
                names,
                Text("{start}, or {removal}", start=start, removal=_removal_advice((name,))),
            )
            location = path_text(secrets.location, redact_key(name, secrets.value[name]))
            diagnostics.error(location, "the inventory has no such cluster", fix)
    result = []
    for name, group in zip(names, groups, strict=True):
        written = {key: located.value for key, located in group.vars.items()}
        own = secrets.value.get(name)
        is_from_state = "etcd_backup" not in written and find_chosen(previous.cluster(name))
        is_off = _backup_fields(written.get("etcd_backup", True)) is False
        if (is_from_state or is_off) and isinstance(own, Mapping):
            # If the backups come from the state, so do these secrets. An error would hold up a
            # recovery.
            own = {key: value for key, value in own.items() if key != "etcd_backup"}
        merged = _Merger(secrets.location, diagnostics).merge(written, own, _SHAPE, (name,))
        vars_ = dict(group.vars)
        for key in _SHAPE.keys() & merged.keys():
            is_own = key not in written or merged[key] is not written[key]
            if is_own and isinstance(_SHAPE[key], Declaration):
                vars_[key] = Located(merged[key], path_text(secrets.location, name, key))
            elif is_own:
                vars_[key] = replace(vars_[key], value=merged[key])
        result.append(replace(group, vars=vars_))
    _warn_of_replaced(secrets.location, groups, result, diagnostics)
    return result


def _warn_of_replaced(
    start: str, before: Sequence[Group], after: Sequence[Group], diagnostics: Diagnostics
) -> None:
    """Warn of each secret in the inventory that `etcd:secrets` overrides in every cluster."""
    replaced, kept = {}, set()
    for old, new in zip(before, after, strict=True):
        for name in _SHAPE.keys() & old.vars.keys():
            now = dict(_plain_secrets(new.vars[name].value, _SHAPE[name]))
            for path, value in _plain_secrets(old.vars[name].value, _SHAPE[name]):
                location = ".".join((old.vars[name].location, *path))
                replaced[location] = path_text(start, _cluster_name(old), name, *path)
                if now.get(path) == value:
                    kept.add(location)
    for location in replaced.keys() - kept:
        diagnostics.warn(
            f"{location} has no effect: {replaced[location]} replaces it. Keep only one of them"
        )


def check_site(
    site: Located, own: Located, clusters: Sequence[ClusterBuilder], diagnostics: Diagnostics
) -> None:
    """Report each secret of the site file that is lost because the stack sets `secrets` too.

    The site file (`ETCD_SITE`) holds defaults for several stacks, and the stack's `secrets`
    replaces its whole mapping. Losing a secret is a warning. Losing the backup passphrase is an
    error if backups would be unencrypted, unless the last update left them unencrypted too.
    """
    by_name = {cluster.name: cluster for cluster in clusters}
    shape = dict.fromkeys(by_name, _SHAPE)
    for path in _paths_with_values(site.value, shape) - _paths_with_values(own.value, shape):
        cluster, location = by_name[path[0]], path_text(site.location, *path)
        if not _has_entry_for(cluster, path[1:]):
            continue
        reason = f"{own.location} replaces all secrets of the site file"
        command = Text(
            "{pulumi:config set --secret --path '{key}'}", key=path_text(_SETTING, *path)
        )
        fix = Text("it with {command}", command=command)
        if path[1:] == _PASSPHRASE and cluster.settings.backup_is_default:
            fix = Text("{etcd_backup} to true, and its passphrase with {command}", command=command)
        if path[1:] == _PASSPHRASE and _loses_encryption(cluster, site):
            before = cluster.previous.declared.get("backup")
            if cluster.previous.available and (not before or before.get("recipients")):
                problem = f"{reason}, so backups would not be encrypted"
                diagnostics.error(location, problem, "set " + fix)
                continue
            reason += ", so backups are not encrypted"
        diagnostics.warn(
            Text(
                "{location} has no effect: {reason}. Set {fix}",
                location=location,
                reason=reason,
                fix=fix,
            )
        )


def _loses_encryption(cluster: ClusterBuilder, site: Located) -> bool:
    """Return whether backups are unencrypted only because they lack the site file's passphrase."""
    backup = cluster.settings.backup
    if not backup or backup.is_encrypted or backup.allows_plain:
        return False
    return not is_declined(site.value[cluster.name]["etcd_backup"]["passphrase"])


def _has_entry_for(cluster: ClusterBuilder, path: _Path) -> bool:
    """Return whether the inventory has the user, target or other entry that owns a secret."""
    entry = {name: located.value for name, located in cluster.group.vars.items()}
    entry["etcd_backup"] = _backup_fields(entry.get("etcd_backup", bool(cluster.settings.backup)))
    for key in path[:-1]:
        if not isinstance(child := entry.get(key), Mapping):
            return False
        entry = dict(child)
    return True


def _paths_with_values(value: Any, shape: "_Shape | Declaration") -> set[_Path]:
    if isinstance(shape, Declaration):
        return set() if value is None else {()}
    return {
        (key, *path)
        for key, child in (value.items() if isinstance(value, Mapping) else ())
        if (inner := shape.get(_ANY) or shape.get(key))
        for path in _paths_with_values(child, inner)
    }


class _Merger:
    """Puts secrets into copies of the inventory's mappings, which clusters may share."""

    def __init__(self, location: str, diagnostics: Diagnostics) -> None:
        self._location, self._diagnostics = location, diagnostics

    def merge(self, written: Mapping[Any, Any], secrets: Any, shape: _Shape, path: _Path) -> Any:
        """Return `written` with the valid `secrets` merged in, and report the invalid ones."""
        result = copy(written) if isinstance(written, TrueWithSecrets) else dict(written)
        if not _is_set(path[-1], secrets):
            return result
        with self._diagnostics.at(path_text(self._location, *path)):
            for key, value in values.any_mapping(_removal_advice(path))(secrets).items():
                if _is_set(key, value):
                    name = redact_key(key, value, shape)
                    with self._diagnostics.at(path_text(self._location, *path, name)):
                        result[key] = self._merge_child(written, value, shape, (*path, key))
                elif value is None and _ANY not in shape:
                    location = path_text(self._location, *path, redact_key(key, value, shape))
                    self._diagnostics.warn(
                        f"{location} has no value, so it is ignored. Write a secret in quotes if it"
                        " has a comma, or begins with # or &"
                    )
        return result

    def _merge_child(
        self, written: Mapping[Any, Any], secret: Any, shape: _Shape, path: _Path
    ) -> Any:
        """Return the new value of the last key of `path`. Raises InvalidValue."""
        key = path[-1]
        if not (inner := shape.get(_ANY) or shape.get(key)):
            fix = hint(key, shape, f"only {join_words(shape)} can be set here")
            raise InvalidValue("it is not a secret", fix)
        if isinstance(inner, Declaration):
            inner.type.read(secret if isinstance(secret, str) else values.require_plain(secret))
            return Verbatim(secret) if isinstance(secret, str) else secret
        entry = written.get(key)
        if inner is _SHAPE["etcd_backup"] and entry is not None:
            entry = _backup_fields(entry)
        if not isinstance(entry, Mapping):
            fix = hint(key, map(str, written), "") if _ANY in shape and key not in written else ""
            if inner is _SHAPE["etcd_backup"]:
                fix = _KEEP_PASSPHRASE
            raise InvalidValue(
                f"the inventory has no {'.'.join(path[1:])} for this cluster",
                fix or "add it there, or " + _removal_advice(path),
            )
        return self.merge(entry, secret, inner, path)


def _backup_fields(value: Any) -> Any:
    """Return `etcd_backup` as a mapping, also for `true` and for an interval.

    Return False if backups are off, and None if the value is invalid.
    """
    try:
        fields = parameters.read(PARAMETERS["etcd_backup"], value)
    except InvalidValue:
        return None
    return TrueWithSecrets() if fields is True else fields


def _is_set(key: str, value: Any) -> bool:
    """Return whether an entry of `etcd:secrets` sets anything.

    An empty mapping counts as unset, because `pulumi config rm --path` leaves such mappings behind.
    A key such as `passphrase:x` is a secret that lacks the space after its colon. It counts as set
    even without a value, so that the mistake is reported.
    """
    if isinstance(value, Mapping):
        return any(_is_set(*entry) for entry in value.items())
    return value is not None or any(joint in str(key) for joint in ":= ")


def _removal_advice(path: _Path) -> str:
    return Text(
        "delete it with {pulumi:config rm --path '{key}'}",
        key=path_text(_SETTING, *path),
    )


def _cluster_name(group: Group) -> str:
    """Return the name of a group's cluster, or the default if the name is unset or invalid.

    An invalid name is reported when the cluster is built.
    """
    parameter = PARAMETERS["etcd_cluster"]
    written = group.vars[parameter.name].value if parameter.name in group.vars else None
    try:
        return str(parameters.read(parameter, written))
    except InvalidValue:
        return str(parameter.default)
