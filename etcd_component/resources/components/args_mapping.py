"""Typed arguments as plain dicts and lists."""

import dataclasses
from collections.abc import Mapping
from typing import Any, Final

_BY_NAME: Final = frozenset(
    {"roles", "users", "clients", "options", "archive_sha256", "backup.targets"}
)
"""The arguments whose keys are not fields. None does not mean "unset" there."""
PASSPHRASE: Final = "backup.passphrase"  # noqa: S105 - a place
"""In a dict, None stays at this place too: it is most likely a secret that is not configured."""


def as_mapping(args: Any, place: str = "") -> Any:
    """Arguments as nested dicts and lists, without what is unset. Outputs stay as they are.

    An Output may resolve to typed arguments in turn, so apply it to resolved values too, with
    their `place` among the arguments.
    """
    if dataclasses.is_dataclass(type(args)):
        fields = ((field.name, getattr(args, field.name)) for field in dataclasses.fields(args))
        args = {name.removesuffix("_"): value for name, value in fields if value is not None}
    if isinstance(args, Mapping):
        return {
            key: as_mapping(value, f"{place}.{key}".lstrip("."))
            for key, value in args.items()
            if value is not None or place in _BY_NAME or f"{place}.{key}" == PASSPHRASE
        }
    if isinstance(args, list | tuple):
        return [as_mapping(item, f"{place}[]") for item in args]
    return args
