"""Typed arguments as plain dicts and lists."""

import dataclasses
from collections.abc import Mapping
from typing import Any


def as_mapping(args: Any) -> Any:
    """Arguments as nested dicts and lists, without what is unset. Outputs stay as they are.

    An Output may resolve to typed arguments in turn, so apply it to resolved values too.
    """
    if dataclasses.is_dataclass(type(args)):
        fields = ((field.name, getattr(args, field.name)) for field in dataclasses.fields(args))
        args = {name.removesuffix("_"): value for name, value in fields}
    if isinstance(args, Mapping):
        return {key: as_mapping(value) for key, value in args.items() if value is not None}
    return [as_mapping(item) for item in args] if isinstance(args, list | tuple) else args
