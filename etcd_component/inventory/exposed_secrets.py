"""Finds the secrets that an update would write to the state in plain text.

Only the values that are declared as secrets, such as passwords and private keys, stay encrypted.
Any other value may become part of a command line, a file, a preview or an output.
"""

from collections.abc import Container, Iterator, Mapping
from typing import Any, Final

from etcd_component.debug_log.errors import expecting
from etcd_component.inventory.arguments.table import SHAPES
from etcd_component.inventory.arguments.tree import UNKNOWN
from etcd_component.inventory.schema.declarations import Declaration
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import KEYS, NAMESPACE, OBJECTS, GetSetting
from etcd_component.inventory.stack_secrets import path_text
from etcd_component.model.errors import InvalidValue
from etcd_component.state.records.stack import StackRecord

_ARGUMENTS: Final = [each for shape in SHAPES for each in shape.arguments.values()]
_DECLARED: Final[Mapping[str, Declaration]] = {
    name: each.declaration for each in _ARGUMENTS for name in (each.name, each.declaration.name)
}
"""The declarations by their names, both as arguments and in an inventory."""
_ENCRYPTED: Final = frozenset(
    {"access_key", *(name for name, each in _DECLARED.items() if each.type.is_secret)}
)
"""The declared secrets, and the access key of S3, which is stored only beside its secret key."""
_PUBLIC: Final = frozenset({"ca_cert", "etcd_ca_cert", "host_key", "bastion_host_key"})
"""What a machine shows to anybody who connects. It often comes from one secret with its key."""
_NESTED: Final = frozenset({"", *(each.name for each in _ARGUMENTS if each.shape)})
"""The arguments that consist of other arguments; the empty name stands for all of them."""


def is_exposed(name: str, value: Any, previous: StackRecord) -> bool:
    """Return whether a secret value of this argument or parameter would become visible.

    A value that the state shows already does not count, and neither does a boolean.
    """
    if name in _ENCRYPTED or name in _PUBLIC:
        return False
    if isinstance(value, Mapping):
        return any(is_exposed(str(key), item, previous) for key, item in value.items())
    if isinstance(value, list):
        return any(is_exposed(name, item, previous) for item in value)
    if value is UNKNOWN:
        # Only the update can compare the value, but the state of a new stack cannot have it.
        return name not in _NESTED and not previous.instances
    if value is None or value == "" or isinstance(value, bool):
        return False
    return not any(form in previous.visible_text for form in _stored_forms(name, value))


def _stored_forms(name: str, value: Any) -> Iterator[Any]:
    """Yield a value as it is written, and as it is parsed: a quota is stored in bytes."""
    yield value
    if name in _DECLARED:
        with expecting(InvalidValue):
            yield _DECLARED[name].type.read(value)


def in_settings(
    get: GetSetting,
    written: Mapping[str, Any],
    previous: StackRecord,
    secret_keys: Container[str] = (),
) -> tuple[str, ...]:
    """Return the paths of the stack's secret settings that would become visible.

    `written` are the settings in the stack file, where an encrypted value is `{secure: TEXT}`.
    `secret_keys` are those that Pulumi marks as secret, wherever they come from. It marks a whole
    object for one secret in it, so only the file counts for objects.
    """
    marked = {key: {"secure": ""} for key in KEYS if key in secret_keys and key not in OBJECTS}
    return tuple(
        path_text(f"{NAMESPACE}:{key}", *path)
        for key, node in {**written, **marked}.items()
        if key in KEYS
        for path, value in _encrypted(node, get(key))
        if any(is_exposed(*each, previous) for each in _used_parts(key, path, value))
    )


def _encrypted(node: Any, value: Any) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield the path and the decrypted value of each encrypted part of a setting."""
    if isinstance(node, Mapping) and node.keys() == {"secure"}:
        yield (), value
    elif isinstance(node, Mapping) and isinstance(value, Mapping):
        values = {str(key): item for key, item in value.items()}
        for key, child in node.items():
            for path, found in _encrypted(child, values.get(str(key))):
                yield (str(key), *path), found
    elif isinstance(node, list) and isinstance(value, list):
        # Name the whole list, because its items have no names.
        pairs = zip(node, value, strict=False)
        if items := [found for pair in pairs for _, found in _encrypted(*pair)]:
            yield (), items


def _used_parts(key: str, path: tuple[str, ...], value: Any) -> Iterator[tuple[str, Any]]:
    """Yield the name and the value of a part of a setting, except variables of other programs."""
    if key != "inventory" or any(name in PARAMETERS for name in path):
        yield (key, *path)[-1], value
    elif isinstance(value, Mapping):
        for name, child in value.items():
            yield from _used_parts(key, (*path, str(name)), child)
