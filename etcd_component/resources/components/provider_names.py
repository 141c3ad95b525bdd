"""Translate argument names between Python and Pulumi's other languages.

Fields are camelCase in the other languages. The map keys that users choose stay unchanged.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

import pulumi

from etcd_component.inventory.arguments.table import CLUSTER, MONITOR, Shape


def camel_case(name: str) -> str:
    """Convert a name such as `host_key` to `hostKey`."""
    return re.sub(r"_(.?)", lambda match: match[1].upper(), name)


def to_python_arguments(value: Any, shape: Shape | None, depth: int = 0) -> Any:
    """Return the inputs with their camelCase fields renamed to the Python names in `shape`.

    `depth` is the number of lists and maps around the objects of that shape. Values that do not
    match the shape are left for the validation to report.
    """
    if isinstance(value, pulumi.output.Unknown):
        return pulumi.Output.from_input(value)
    if isinstance(value, pulumi.Output):
        return value.apply(lambda known: to_python_arguments(known, shape, depth))
    if isinstance(value, list):
        return [to_python_arguments(item, shape, depth - 1) for item in value]
    if not isinstance(value, Mapping):
        return value
    if depth or shape is None:
        return {key: to_python_arguments(item, shape, depth - 1) for key, item in value.items()}
    result = dict(value)
    for name, argument in shape.arguments.items():
        if camel_case(name) in result:
            given = result.pop(camel_case(name))
            result[name] = to_python_arguments(given, argument.shape, len(argument.containers))
    return result


def _names(shape: Shape) -> Iterator[str]:
    for name, argument in shape.arguments.items():
        yield name
        if argument.shape:
            yield from _names(argument.shape)


_NAMES: Final = "|".join({*_names(CLUSTER), *_names(MONITOR)})
# Matches an argument's name, except inside a path or a quoted value.
_ARGUMENT: Final = re.compile(
    rf"""(?<![\w/"'-])({_NAMES})(?![\w/-])(=(?:True|False|(?=["'\d])))?"""
)


def in_schema_terms(text: str) -> str:
    """Rewrite a message with the schema's names: `rm_data=True` becomes `rmData: true`."""
    return _ARGUMENT.sub(
        lambda match: camel_case(match[1]) + (match[2] or "").replace("=", ": ").lower(), text
    )
