"""The structure of arguments: their names, their nesting, and which of them are not known yet."""

import enum
import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from etcd_component.advice.terms import argument_name
from etcd_component.inventory.arguments.table import (
    CLUSTER,
    MONITOR,
    NODE,
    SERVER,
    SSH,
    Argument,
    Container,
    Shape,
)
from etcd_component.inventory.schema.value_types import CERTIFICATE_NAMES
from etcd_component.inventory.values import as_list, kind, leaves
from etcd_component.model.errors import Diagnostics, redact_key
from etcd_component.text.suggestions import closest
from etcd_component.text.yaml_nodes import Verbatim


class UnknownArgument(enum.Enum):
    """The type of `UNKNOWN`."""

    VALUE = "unknown"


UNKNOWN: Final = UnknownArgument.VALUE
"""The stand-in for an output of a resource that has yet to be created or updated."""

_OWN: Final = frozenset(shape.name for shape in (CLUSTER, NODE, SSH, MONITOR))
"""The argument classes whose structure `TreeReader` checks.

The other classes are checked later, by the code that also reads an inventory.
"""


@dataclass(slots=True)
class TreeReader:
    """Copies arguments, omitting unset ones, and reports errors in their structure."""

    diagnostics: Diagnostics
    offline: bool
    """Whether the program runs under Pulumi's test mocks.

    Mocks give None for an undefined output, so None then counts as UNKNOWN for inputs.
    """
    unknown: list[str] = field(default_factory=list)
    """The paths of the inputs that are UNKNOWN."""
    empty: list[str] = field(default_factory=list)
    """The paths of the entries that are None, such as `clients.app`."""
    is_usable: bool = True
    """False if an argument has the wrong structure, or is UNKNOWN where that is not allowed.

    The load then stops early, because further validation would report false errors.
    """

    def read(self, shape: Shape, given: Any, place: str = "") -> Any:
        """Return the arguments of one class as a dict. Report UNKNOWN where it is not allowed."""
        is_own = shape.name in _OWN
        if not isinstance(given, Mapping):
            if is_own or given is UNKNOWN:
                self._refuse(given, place or "args", f"{shape.name} or a dict")
            return given
        result = {}
        for key, value in given.items():
            argument = shape.arguments.get(str(key).removesuffix("_"))
            here = f"{place}.{key if argument else redact_key(key, value)}".lstrip(".")
            if argument is None and is_own:
                self.diagnostics.error(here, "unknown argument", _hint(str(key), shape))
            elif argument is None:
                result[key] = value
            elif value is not None:
                result[argument.name] = self._read_argument(argument, value, here)
            elif self.offline and argument.is_input and argument.shape is not SERVER:
                result[argument.name] = UNKNOWN
        for name, argument in shape.arguments.items():
            if is_own and argument.is_required and name not in result:
                fix = f"set it, such as {name}={argument.declaration.example!r}"
                self.diagnostics.error(f"{place}.{name}".lstrip("."), "it is missing", fix)
        return result

    def _read_argument(self, argument: Argument, value: Any, place: str) -> Any:
        if argument.shape is SERVER:
            return self._read_servers(value, place)
        if value is UNKNOWN and argument.is_input:
            self.unknown.append(place)
            return value
        if argument.declaration.type is CERTIFICATE_NAMES and isinstance(value, list):
            items = [UNKNOWN if item is None and self.offline else item for item in value]
            if UNKNOWN in items:
                self.unknown.append(place)
                return [
                    item if item is UNKNOWN else self._read_plain_value(item, place)
                    for item in items
                ]
        if argument.shape:
            return self._read_entries(argument.shape, argument.containers, value, place)
        return self._read_plain_value(value, place)

    def _read_servers(self, hosts: Any, place: str) -> list[Any]:
        """Return a client's `hosts` as a list, with UNKNOWN for each host not fully known.

        These hosts are not added to `unknown`, because nothing in the cluster depends on them.
        """
        missing = (UNKNOWN, None) if self.offline else (UNKNOWN,)

        def read(item: Any, here: str) -> Any:
            if any(each.value in missing for each in leaves(item, here)):
                return UNKNOWN
            return self._read_plain_value(item, here)

        items = as_list(hosts) if isinstance(hosts, str | list | tuple) else [hosts]
        return [read(item, f"{place}[{index}]") for index, item in enumerate(items)]

    def _read_entries(
        self, shape: Shape, containers: tuple[Container, ...], value: Any, place: str
    ) -> Any:
        if not containers:
            return self.read(shape, value, place)
        outer, inner = containers[0], containers[1:]
        if outer == "map" and isinstance(value, Mapping):
            keys = self._keys_with_values(value, place)
            return {
                key: self._read_entries(shape, inner, value[key], f"{place}.{key}") for key in keys
            }
        if outer == "list" and isinstance(value, Mapping) and "permission" in value:
            value = [value]
        if outer == "list" and isinstance(value, list | tuple):
            return [
                self._read_entries(shape, inner, entry, f"{place}[{index}]")
                for index, entry in enumerate(value)
            ]
        if shape.name in _OWN or value is UNKNOWN:
            self._refuse(value, place, f"a {outer} of {shape.name}")
        return value

    def _read_plain_value(self, value: Any, place: str) -> Any:
        if value is UNKNOWN:
            self._refuse(value, place, "a plain value")
        if isinstance(value, Mapping):
            keys = self._keys_with_values(value, place)
            return {key: self._read_plain_value(value[key], f"{place}.{key}") for key in keys}
        if isinstance(value, list | tuple):
            return [
                self._read_plain_value(item, f"{place}[{index}]")
                for index, item in enumerate(value)
            ]
        if isinstance(value, float) and value.is_integer():
            return int(value)  # Pulumi passes integers as floats, so convert them back.
        if isinstance(value, str) and ("{{" in value or "{%" in value):
            return Verbatim(value)
        return os.fspath(value) if isinstance(value, os.PathLike) else value

    def _keys_with_values(self, entries: Mapping[Any, Any], place: str) -> list[Any]:
        self.empty += [f"{place}.{key}" for key, entry in entries.items() if entry is None]
        return [key for key, entry in entries.items() if entry is not None]

    def _refuse(self, value: Any, place: str, expected: str) -> None:
        self.is_usable = False
        if value is UNKNOWN:
            self.diagnostics.error(
                place,
                "it is an output that is not known yet, but it decides what the update does",
                f"pass {expected}; `etcd-cluster help configuration/arguments` lists what may be"
                " unknown",
            )
        else:
            self.diagnostics.error(place, f"it is {kind(value)}", f"pass {expected}")


def _hint(key: str, shape: Shape) -> str:
    """Suggest a fix for an argument that is misspelt, misplaced, or named as in an inventory."""
    name = argument_name(key).replace(".", "_")
    bare = name.removeprefix("ssh_")
    for candidate in (name, f"ssh_{name}", bare if shape is SSH else ""):
        if candidate in shape.arguments:
            return f"did you mean {candidate}?"
    if bare in SSH.arguments:
        return f"did you mean ssh.{bare}?"
    for other in (NODE, CLUSTER):
        if name in other.arguments:
            return f"it is an argument of {other.name}"
    if suggestion := closest(name, shape.arguments):
        return f"did you mean {suggestion}?"
    return f"delete it; `etcd-cluster help configuration` lists the arguments of {shape.name}"
