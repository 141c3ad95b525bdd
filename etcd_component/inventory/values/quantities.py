"""Readers of sizes and durations."""

import re
from fractions import Fraction
from types import MappingProxyType
from typing import Any, Final

from etcd_component.inventory.values import (
    Reader,
    as_integer,
    format_value,
    integer,
    refuse_leading_zero,
)
from etcd_component.model.errors import InvalidValue
from etcd_component.shared.space.quota import MAX_QUOTA
from etcd_component.text.input_text import trim

MAX_ELECTION_MS: Final = 50000
"""The longest election timeout that etcd accepts (`embed/config.go`)."""
TICKS_PER_ELECTION: Final = 5
"""The least number of heartbeats in an election timeout (`embed/config.go` of etcd)."""
MIN_SIZE: Final = 16 * 1024**2
MAX_SIZE: Final = MAX_QUOTA
"""Limits of the database's quota, in bytes."""

SECOND: Final = 10**9
DAY: Final = 86400 * SECOND
_MAX_DURATION: Final = 2**63 - 1
"""The longest duration in Go, in nanoseconds: 292 years."""
_UNITS: Final = MappingProxyType(
    {
        name: length
        for names, length in (
            ("ns nanosecond nanoseconds", 1),
            ("us \u00b5s \u03bcs microsecond microseconds", 10**3),
            ("ms msec millisecond milliseconds", 10**6),
            ("s sec secs second seconds", SECOND),
            ("m min mins minute minutes", 60 * SECOND),
            ("h hr hrs hour hours", 3600 * SECOND),
            ("d day days", DAY),
            ("w week weeks", 7 * DAY),
            ("y yr yrs year years", 365 * DAY),
        )
        for name in names.split()
    }
)
_INTERVALS: Final = MappingProxyType(
    {
        "hourly": "1h",
        "daily": "1d",
        "weekly": "1w",
        "never": "0",
        "off": "0",
        "false": "0",
        "no": "0",
        "disabled": "0",
    }
)
_NUMBER: Final = r"[0-9]{1,19}(?:\.[0-9]{1,9})?"
_PART: Final = re.compile(rf"({_NUMBER})\s?([^\W\d_]{{1,12}})\s?")
_GO_DURATION: Final = re.compile(r"(?:[0-9]{1,18}(?:ns|us|ms|s|m|h))+")
_SIZES: Final = MappingProxyType({"": 1, "KiB": 1024, "MiB": 1024**2, "GiB": 1024**3})


# --- sizes


def byte_count(value: Any) -> int:
    """Read bytes from a number, or from text with a binary unit: `8GiB`, `1.5 gib`, `512Mi`."""
    if (number := as_integer(value)) is not None and number >= 0:
        return number
    match = re.fullmatch(rf"(?i)({_NUMBER})\s?(?:([kmgt])(i?)b?|b|bytes)", trim(str(value)))
    if not match:
        refuse_leading_zero(value)
        raise InvalidValue(
            f"{format_value(value)} is not a size", 'write bytes, or a size such as "8GiB"'
        )
    amount, prefix = match[1], (match[2] or "").upper()
    power = " KMGT".index(prefix or " ")
    count = int(Fraction(amount) * 1024**power)
    if prefix and not match[3]:
        raise InvalidValue(
            f"{format_value(value)} is not a size with one meaning: it may count in 1000s"
            " or in 1024s",
            f'write "{amount}{prefix}iB", or {int(Fraction(amount) * 1000**power)} for 1000s',
        )
    return count


def size(value: Any) -> int:
    """Read the database's quota in bytes."""
    size_bytes = byte_count(value)
    if not MIN_SIZE <= size_bytes <= MAX_SIZE:
        limits = f"{size_text(MIN_SIZE)} and {size_text(MAX_SIZE)}"
        unit = "" if as_integer(value) is None else " bytes"
        raise InvalidValue(
            f"{format_value(value)}{unit} is not between {limits}", "use a size such as 8GiB"
        )
    return size_bytes


def size_text(size_bytes: int) -> str:
    """Format a size with the largest unit that divides it, such as `8GiB`."""
    unit = max((unit for unit in _SIZES if size_bytes % _SIZES[unit] == 0), key=_SIZES.__getitem__)
    return f"{size_bytes // _SIZES[unit]}{unit}"


# --- durations


def nanoseconds(value: str) -> int | None:
    """Parse a duration with units, such as `1h30m`, `1.5h` or `2 days`; None if invalid.

    A year has 365 days. `M` is refused, because it is a month for some programs and a minute for
    others.
    """
    text, total, at = " ".join(trim(value).split()), Fraction(), 0
    while match := _PART.match(text, at):
        if match[2] == "M" or match[2].lower() not in _UNITS:
            return None
        total += Fraction(match[1]) * _UNITS[match[2].lower()]
        at = match.end()
    return int(total) if 0 < at == len(text) and total <= _MAX_DURATION else None


def duration(value: Any, examples: str) -> int:
    """Read a duration with units, or 0, in nanoseconds. Errors suggest the `examples`."""
    length = 0 if as_integer(value) == 0 else nanoseconds(str(value))
    if length is not None:
        return length
    text, problem = trim(str(value)), f"{format_value(value)} is not a duration"
    for pattern, cause in (
        (_NUMBER, "it has no unit"),
        (rf"{_NUMBER}\s?M", "M may mean minutes or months"),
        (r"(?i)@?monthly|[0-9.]+\s?(mo|months?)", "months differ in length"),
        (r"[-0-9*/,]+( [-\w*/,]+){4}|[0-9]{1,2}(:[0-9]{2})+", "schedules are not supported"),
        (r"[0-9]+,[0-9]+\s?\w+", "a comma may mark decimals or thousands"),
        (r"-[0-9].*", "it is negative"),
    ):
        if re.fullmatch(pattern, text):
            problem += f": {cause}"
            break
    raise InvalidValue(problem, f"write one such as {examples}")


def retention(value: Any) -> str:
    """Read a duration into Go's syntax. As in etcd, a number without a unit is in hours."""
    if (hours := as_integer(value)) is not None and hours >= 0:
        value = f"{hours}h"
    text, length = trim(str(value)), duration(value, '"24h" or "90m"')
    if _GO_DURATION.fullmatch(text):
        return text
    return f"{length}ns" if length % SECOND else duration_text(length // SECOND)


def seconds(lowest: int, highest: int) -> Reader:
    """Return a reader of a duration in seconds, limits included."""

    def read(value: Any) -> int:
        length = duration(value, '"15m" or "24h"')
        if not lowest * SECOND <= length <= highest * SECOND:
            raise InvalidValue(
                f"{format_value(value)} is out of range",
                f"use {duration_text(lowest)} to {duration_text(highest)}",
            )
        return length // SECOND

    return read


def interval(lowest: int, highest: int) -> Reader:
    """Return a reader like `seconds` that also takes `hourly`, `daily`, `weekly` and `never`."""
    read_seconds = seconds(lowest, highest)

    def read(value: Any) -> Any:
        meant = _INTERVALS.get(trim(str(value)).lower().removeprefix("@"), value)
        return read_seconds(value if meant == "0" and lowest else meant)

    return read


def is_interval(value: str) -> bool:
    """Return whether a text is an interval, such as `daily` or `6h`. False for `never`."""
    return bool(nanoseconds(_INTERVALS.get(trim(value).lower().removeprefix("@"), value)))


def amount(lowest: int, highest: int, unit: str) -> Reader:
    """Return a reader of a whole number of `unit`, such as `ms` or `days`.

    It also accepts a duration that is a whole number of that unit.
    """
    read_integer = integer(lowest, highest, unit)

    def read(value: Any) -> Any:
        if isinstance(value, str) and re.fullmatch(r"[0-9][\w\s.]*[^\W\d_]", trim(value)):
            count, rest = divmod(duration(value, f'"{lowest or 1} {unit}"'), _UNITS[unit])
            if rest:
                problem = f"{format_value(value)} is not a whole number of {unit}"
                raise InvalidValue(problem, f"write {max(count + 1, lowest)}, or another number")
            value = count
        return read_integer(value)

    return read


def duration_text(seconds_: int) -> str:
    """Format a duration with the largest unit that divides it, such as `90m`."""
    for unit, length in (("h", 3600), ("m", 60)):
        if seconds_ and seconds_ % length == 0:
            return f"{seconds_ // length}{unit}"
    return f"{seconds_}s" if seconds_ else "0"
