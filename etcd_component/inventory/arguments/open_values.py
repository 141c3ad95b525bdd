"""Converts the configuration that a preview has checked into the one that it registers.

For inputs that Pulumi does not know yet, the checks before an update (the review) assume the values
of the last update. That lets the review query the machines, and keeps made-up values out of its
report. The resources must get placeholders instead. Otherwise a saved plan
(`pulumi preview --save-plan`) would require the update to use the old values.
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
