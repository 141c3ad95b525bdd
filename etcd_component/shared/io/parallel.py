"""Querying several members in parallel; each thread uses the connections of one member."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

_In = TypeVar("_In")
_Out = TypeVar("_Out")
MOST_AT_ONCE = 8
"""The limit of parallel calls, including SSH logins.

sshd drops some connections once ten are not authenticated yet (MaxStartups).
"""


def for_each(function: Callable[[_In], _Out], items: Iterable[_In]) -> list[_Out]:
    """Call the function on all items in parallel, and return the results in order.

    Raises the exception of the first item that has one.
    """
    listed = list(items)
    with ThreadPoolExecutor(min(len(listed), MOST_AT_ONCE) or 1) as pool:
        return list(pool.map(function, listed))
