"""Mappings with declared fields, such as a client or a backup target."""

from collections.abc import Callable, Mapping
from typing import Any, TypeVar

from etcd_component.inventory import values
from etcd_component.inventory.values import Located, Reader, rbac
from etcd_component.model.errors import Diagnostics, InvalidValue
from etcd_component.model.suggestions import hint
from etcd_component.model.words import join_words

_Entry = TypeVar("_Entry")


def read_by_name(
    located: Located,
    read: Callable[[str, Located, Diagnostics], _Entry | None],
    diagnostics: Diagnostics,
    read_name: Reader = rbac.entry_name,
) -> tuple[_Entry, ...]:
    """The valid entries of a mapping, sorted by name."""
    entries: dict[str, _Entry] = {}
    for key, value in located.value.items():
        location = f"{located.location}.{key}"
        with diagnostics.at(location):
            name = read_name(key)
            if entry := read(name, Located(values.plain(value), location), diagnostics):
                entries[name] = entry
    return tuple(entries[name] for name in sorted(entries))


def read_fields(
    located: Located, readers: Mapping[str, Reader], diagnostics: Diagnostics
) -> dict[str, Any] | None:
    """The valid fields of an entry; None if there are unknown ones.

    Raises InvalidValue if the entry is not a mapping.
    """
    values.any_mapping(f"write a mapping with {join_words(readers)}")(located.value)
    fields: dict[str, Any] = {}
    all_known = True
    for field, value in located.value.items():
        with diagnostics.at(f"{located.location}.{field}"):
            if field not in readers:
                all_known = False
                fix = hint(field, readers, f"the fields are {join_words(readers)}")
                raise InvalidValue("unknown field", fix)
            fields[field] = readers[field](values.plain(value))
    return fields if all_known else None
