"""Decodes dataclasses from the JSON that this program has made of them."""

from dataclasses import is_dataclass
from enum import Enum
from types import UnionType
from typing import Any, TypeVar, get_args, get_origin, get_type_hints

_T = TypeVar("_T")


def from_json(kind: type[_T], record: Any) -> _T:
    """Invert `asdict`. Unknown keys are ignored, and no value is validated."""
    hints = get_type_hints(kind)
    return kind(**{name: _decode(hints[name], record[name]) for name in hints if name in record})


def _decode(hint: Any, value: Any) -> Any:
    origin, arguments = get_origin(hint), get_args(hint)
    if origin is UnionType:
        return None if value is None else _decode(arguments[0], value)
    if origin is tuple:
        return tuple(_decode(arguments[0], item) for item in value)
    if origin is dict:
        return {key: _decode(arguments[1], item) for key, item in value.items()}
    if isinstance(hint, type) and issubclass(hint, Enum):
        return hint(value)
    return from_json(hint, value) if isinstance(hint, type) and is_dataclass(hint) else value
