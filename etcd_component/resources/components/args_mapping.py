"""Convert a component's typed arguments to plain dicts and lists."""

import dataclasses
from collections.abc import Mapping
from typing import Any, Final

_BY_NAME: Final = frozenset(
    {"roles", "users", "clients", "options", "archive_sha256", "backup.targets"}
)
"""The arguments whose keys the user chooses. A value of None is kept in these maps."""


def as_mapping(args: Any, place: str = "") -> Any:
    """Convert arguments to nested dicts and lists, omitting unset fields and keeping Outputs.

    An Output may itself resolve to typed arguments. Call this function again on the resolved value,
    with the Output's path among the arguments as `place`.
    """
    if dataclasses.is_dataclass(type(args)):
        fields = ((field.name, getattr(args, field.name)) for field in dataclasses.fields(args))
        args = {name.removesuffix("_"): value for name, value in fields if value is not None}
    if isinstance(args, Mapping):
        return {
            key: as_mapping(value, f"{place}.{key}".lstrip("."))
            for key, value in args.items()
            if value is not None or place in _BY_NAME
        }
    if isinstance(args, list | tuple):
        return [as_mapping(item, f"{place}[]") for item in args]
    return args
