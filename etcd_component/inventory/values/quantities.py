"""Readers of sizes and durations."""

import re
from types import MappingProxyType
from typing import Any, Final

from etcd_component.inventory.values import (
    Reader,
    shown,
    whole,
)
from etcd_component.model.errors import InvalidValue

MAX_ELECTION_MS: Final = 50000
"""The limit of etcd (`embed/config.go`)."""
TICKS_PER_ELECTION: Final = 5
"""The least number of heartbeats in an election timeout (`embed/config.go` of etcd)."""
_DURATION_NS: Final = MappingProxyType(
    {"ns": 1, "us": 10**3, "ms": 10**6, "s": 10**9, "m": 60 * 10**9, "h": 3600 * 10**9}
)
_SIZES: Final = MappingProxyType({"": 1, "KiB": 1024, "MiB": 1024**2, "GiB": 1024**3})
MIN_SIZE: Final = 16 * 1024**2
MAX_SIZE: Final = 100 * 1024**3
"""Limits of the database's quota, in bytes."""


def size(value: Any) -> int:
    """A size in bytes, from a number of bytes or from text with KiB, MiB or GiB."""
    text_ = str(value).strip()
    unit = next((unit for unit in _SIZES if unit and text_.endswith(unit)), "")
    number = whole(text_.removesuffix(unit).strip() if unit else value)
    if number is None or number < 0:
        raise InvalidValue(f"{shown(value)} is not a size", 'write bytes, or a size such as "8GiB"')
    size_bytes = number * _SIZES[unit]
    if not MIN_SIZE <= size_bytes <= MAX_SIZE:
        limits = f"{size_text(MIN_SIZE)} and {size_text(MAX_SIZE)}"
        raise InvalidValue(f"{shown(value)} is not between {limits}", "use a size such as 8GiB")
    return size_bytes


def size_text(size_bytes: int) -> str:
    """A size as text with the largest unit that divides it: `8GiB`."""
    unit = max((unit for unit in _SIZES if size_bytes % _SIZES[unit] == 0), key=_SIZES.__getitem__)
    return f"{size_bytes // _SIZES[unit]}{unit}"


def nanoseconds(value: str) -> int | None:
    """A duration in Go's syntax, such as `1h30m`, in nanoseconds; None if it is invalid."""
    parts = re.findall(r"([0-9]{1,18})(ns|us|ms|s|m|h)", value)
    if not parts or "".join(number + unit for number, unit in parts) != value:
        return None
    return sum(int(number) * _DURATION_NS[unit] for number, unit in parts)


def retention(value: Any) -> str:
    """A duration in Go's syntax. As in etcd, a number without a unit is in hours."""
    hours = whole(value)
    if hours is not None and hours >= 0:
        return f"{hours}h"
    if isinstance(value, str) and nanoseconds(value.strip()) is not None:
        return value.strip()
    raise InvalidValue(f"{shown(value)} is not a duration", 'write one such as "24h" or "90m"')


def seconds(lowest: int, highest: int) -> Reader:
    """A duration in Go's syntax, in seconds; limits included."""

    def read(value: Any) -> int:
        length = 0 if whole(value) == 0 else nanoseconds(str(value).strip())
        if length is None:
            fix = 'write one such as "15m" or "24h"'
            raise InvalidValue(f"{shown(value)} is not a duration", fix)
        if not lowest * 10**9 <= length <= highest * 10**9:
            raise InvalidValue(
                f"{shown(value)} is out of range",
                f"use {duration_text(lowest)} to {duration_text(highest)}",
            )
        return length // 10**9

    return read


def duration_text(seconds_: int) -> str:
    """A duration with the largest unit that divides it: `90m`."""
    for unit, length in (("h", 3600), ("m", 60)):
        if seconds_ and seconds_ % length == 0:
            return f"{seconds_ // length}{unit}"
    return f"{seconds_}s" if seconds_ else "0"
