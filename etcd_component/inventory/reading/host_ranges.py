"""Ranges of hosts as in Ansible: `10.10.10.[10:12]`, `node[01:20:2]`, `db-[a:f]`."""

import itertools
import math
import re
import string
from collections.abc import Iterable, Sequence
from typing import Any, Final

_NUMBER: Final = "[0-9]{1,18}"
_RANGE: Final = re.compile(rf"\[({_NUMBER}|[a-zA-Z])?:({_NUMBER}|[a-zA-Z])(?::({_NUMBER}))?\]")


def count(key: Any) -> int:
    """Count the hosts on a line without listing them; 0 if a range is invalid."""
    return math.prod(len(_members(match)) for match in _RANGE.finditer(str(key)))


def expand(key: Any) -> list[Any]:
    """Return the hosts of a line; only the key itself if it has no valid range.

    The module `limits` bounds the size of the result.
    """
    if not isinstance(key, str) or "[" not in key or not count(key):
        return [key]
    ranges = [
        [str(member).zfill(_width(match)) for member in _members(match)]
        for match in _RANGE.finditer(key)
    ]
    return [_fill_ranges(key, members) for members in itertools.product(*ranges)]


def _width(match: re.Match[str]) -> int:
    """Return the number of digits if the range has leading zeros, else 0."""
    first = match[1] or "0"
    return len(first) if first.startswith("0") and len(first) > 1 else 0


def _members(match: re.Match[str]) -> Sequence[int | str]:
    """Return the members of a range in brackets; empty if the range is invalid."""
    first, last, step = match[1] or "0", match[2], int(match[3] or 1)
    if first.isdigit() != last.isdigit() or step < 1 or _width(match) not in {0, len(last)}:
        return ()
    if first.isdigit():
        return range(int(first), int(last) + 1, step)
    letters = string.ascii_letters
    return letters[letters.index(first) : letters.index(last) + 1 : step]


def _fill_ranges(key: str, members: Iterable[str]) -> str:
    """Return the key with each of its ranges replaced by one member."""
    remaining = iter(members)
    return _RANGE.sub(lambda _: next(remaining), key)
