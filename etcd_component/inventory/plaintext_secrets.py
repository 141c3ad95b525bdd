"""Warnings about secrets that a stack file holds in plain text."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from etcd_component.advice.text import Text
from etcd_component.inventory.schema import access_fields, backup_fields
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import SETTINGS
from etcd_component.inventory.stack_secrets import path_text
from etcd_component.inventory.values.age_keys import is_declined

DECLARED: Final = tuple(
    declaration
    for declaration in (
        *PARAMETERS.values(),
        *access_fields.PASSWORD_FIELDS,
        *backup_fields.BACKUP_FIELDS,
        *backup_fields.TARGET_FIELDS,
        *backup_fields.RESTORE_FIELDS,
    )
    if declaration.type.is_secret
)
"""All secrets that an inventory may have."""
_KEYS = tuple(setting.name for setting in SETTINGS if setting.type.is_secret)
_FIELDS = frozenset(declaration.name for declaration in DECLARED)


def plaintext_warnings(settings: Mapping[str, Any]) -> list[str]:
    """Return a warning for each unencrypted secret in the stack file, without its value.

    `settings` come from `stack_file.settings`, where an encrypted value is a mapping.
    """
    paths = [key for key in _KEYS if isinstance(settings.get(key), str | int) and settings[key]]
    for key in ("inventory", "secrets"):
        paths += _secret_paths(settings.get(key), key)
    return [
        Text(
            "etcd:{path} is in plain text in the stack file; encrypt it with"
            " {pulumi:config set --secret {flag}'etcd:{path}'}, which prompts for the value."
            " Change the value if others have seen the file",
            path=path,
            flag="--path " if "." in path else "",
        )
        for path in paths
    ]


def _secret_paths(value: Any, path: str) -> Iterator[str]:
    """Yield the paths of the plain secrets in an object, for `pulumi config set --path`."""
    if not isinstance(value, Mapping):
        return
    for name, child in value.items():
        child_path = path_text(path, name)
        if name in _FIELDS and isinstance(child, str | int) and child:
            if name == "passphrase" and is_declined(child):
                continue
            yield child_path
        yield from _secret_paths(child, child_path)
