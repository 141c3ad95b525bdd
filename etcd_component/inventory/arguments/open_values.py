"""Converts the configuration that a preview has reviewed into the one that it registers.

The review assumes the last values of unknown inputs, so that it can query the machines and reports
nothing that is made up. The resources must not assume these values, or a saved plan would require
the update to use them.
"""

from dataclasses import fields, is_dataclass, replace
from typing import Any, TypeVar, cast

_T = TypeVar("_T")


def merge_placeholders(reviewed: _T, assumed: Any, opened: Any) -> _T:
    """Return `reviewed`, with each part taken from `opened` where that differs from `assumed`.

    `assumed` was loaded with recorded values, and `opened` with placeholders in their place.
    `reviewed` is `assumed` with the review's findings applied.
    """
    if assumed == opened:
        return reviewed
    all_three: tuple[Any, Any, Any] = reviewed, assumed, opened
    merged = opened
    if all(map(is_dataclass, all_three)):
        names = (each.name for each in fields(opened) if each.init)
        parts = {
            name: merge_placeholders(*(getattr(each, name) for each in all_three)) for name in names
        }
        merged = replace(opened, **parts)
    elif all(isinstance(each, tuple) for each in all_three) and len({*map(len, all_three)}) == 1:
        merged = tuple(map(merge_placeholders, *all_three))
    return cast("_T", merged)
