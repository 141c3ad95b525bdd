"""Running a function in a child process, without waiting for that process to exit.

A thread that waits for a dead disk may not react to any signal, so its process cannot exit. In the
main process, such a thread would keep the SSH session open. In the child, it does no harm.
"""

from __future__ import annotations

import os
import pickle
from typing import TYPE_CHECKING, TypeVar, cast

from etcd_component.shared.io.output import refuse

if TYPE_CHECKING:
    from collections.abc import Callable

_T = TypeVar("_T")


def call(function: Callable[[], _T]) -> _T:
    """Call `function` in a child process and return its result. Its output is discarded.

    Raises what the function raises, or Refusal if the child dies.
    """
    reading, writing = os.pipe()
    if not os.fork():
        try:
            os.close(reading)
            _answer(function, writing)
        finally:
            os._exit(0)
    os.close(writing)
    with os.fdopen(reading, "rb") as stream:
        try:
            result = pickle.load(stream)  # noqa: S301 - from this program's own child
        except (EOFError, pickle.UnpicklingError):
            refuse("the agent was killed on the node; see `journalctl -e` for a lack of memory")
    if isinstance(result, Exception):
        raise result
    return cast("_T", result)


def _answer(function: Callable[[], object], descriptor: int) -> None:
    nothing = os.open(os.devnull, os.O_RDWR)
    for standard in range(3):
        os.dup2(nothing, standard)
    try:
        result = function()
    except Exception as error:  # noqa: BLE001 - the parent raises it
        result = error
    with os.fdopen(descriptor, "wb") as stream:
        pickle.dump(result, stream)
