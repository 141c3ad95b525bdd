"""The keys of etcd's configuration file that fields of the model set.

A field declares its key with `field(metadata=etcd_key(...))`. The inventory's parameter, the
rendered file, and the code that takes over (adopts) a running cluster all read the key from there.

A new field would add its key to every member's file, and so restart all members when this package
is upgraded. Declare a new parameter with `Parameter.from_option` instead, which needs no field.
"""

import dataclasses
from dataclasses import dataclass
from typing import Any, Final

_METADATA: Final = "etcd_key"


@dataclass(frozen=True, slots=True)
class EtcdKey:
    """A key of etcd's configuration file."""

    name: str
    etcd_default: str | None = None
    """The value that etcd uses if the key is unset, as an adoption shows it; None if it varies."""


def etcd_key(name: str, *, etcd_default: str | None = None) -> dict[str, EtcdKey]:
    """Return the metadata of a field that sets this key."""
    return {_METADATA: EtcdKey(name, etcd_default)}


def keys_of(model: type) -> dict[str, EtcdKey]:
    """Return the keys that a dataclass declares, by the names of their fields."""
    fields = dataclasses.fields(model)
    return {each.name: each.metadata[_METADATA] for each in fields if _METADATA in each.metadata}


def key_of(model: type, field: str) -> str:
    """Return the name of the key that a field of a dataclass sets."""
    return keys_of(model)[field].name


def entries(source: object, *fields: str) -> dict[str, Any]:
    """Return the values of these fields by their etcd keys, in the given order."""
    return {key_of(type(source), field): getattr(source, field) for field in fields}
