"""Reads mappings that have declared fields, such as a client or a backup target."""

from collections.abc import Callable, Iterable
from typing import Any, TypeVar

from etcd_component.inventory import values
from etcd_component.inventory.schema.declarations import Declaration, readers
from etcd_component.inventory.values import Located, Reader, rbac
from etcd_component.inventory.values.characters import read_naming_pasted
from etcd_component.model.errors import AlreadyReportedError, Diagnostics, InvalidValue, redact_key
from etcd_component.text.suggestions import hint
from etcd_component.text.words import join_words

_Entry = TypeVar("_Entry")


def read_by_name(
    located: Located,
    read: Callable[[str, Located, Diagnostics], _Entry],
    diagnostics: Diagnostics,
    read_name: Reader = rbac.entry_name,
) -> tuple[_Entry, ...]:
    """Return the valid entries of a mapping, sorted by name, and report the others."""
    entries: dict[str, _Entry] = {}
    for key, value in located.value.items():
        location = f"{located.location}.{key}"
        with diagnostics.at(location):
            name = read_naming_pasted(read_name, key)
            entries[name] = read(name, Located(values.require_plain(value), location), diagnostics)
    return tuple(entries[name] for name in sorted(entries))


def read_fields(
    located: Located, declarations: Iterable[Declaration], diagnostics: Diagnostics
) -> dict[str, Any]:
    """Return the valid fields of an entry, and report the others.

    Raises InvalidValue if the entry is not a mapping, AlreadyReportedError for unknown fields.
    """
    known = readers(declarations)
    values.any_mapping(f"write a mapping with {join_words(known)}")(located.value)
    fields: dict[str, Any] = {}
    for field, value in located.value.items():
        with diagnostics.at(f"{located.location}.{redact_key(field, value, known)}"):
            if field not in known:
                fix = hint(field, known, f"the fields are {join_words(known)}")
                raise InvalidValue("unknown field", fix)
            fields[field] = known[field](values.require_plain(value))
    if located.value.keys() - known.keys():
        raise AlreadyReportedError
    return fields


def pop_required(field: str, located: Located, fields: dict[str, Any], fix: str) -> Any:
    """Remove and return a required field of the result of `read_fields`.

    Raises InvalidValue if the field is missing, AlreadyReportedError if it is invalid.
    """
    if field not in located.value:
        raise InvalidValue(f"{field} is missing", fix)
    if field not in fields:
        raise AlreadyReportedError
    return fields.pop(field)
