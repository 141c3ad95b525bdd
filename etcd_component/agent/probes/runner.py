"""Running probes in parallel, so that a hanging or failing probe does not affect the others."""

from __future__ import annotations

import functools
import threading
import time
from typing import TYPE_CHECKING, TypeVar

from etcd_component.shared.diagnosis import readings

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

_T = TypeVar("_T")


def gather(
    probes: Mapping[str, Callable[[], _T]],
    seconds: float,
    shorter: Mapping[str, float] | None = None,
) -> tuple[dict[str, _T], tuple[readings.Unknown, ...]]:
    """Run the probes in parallel. Return their results by name, and why others are missing.

    Each probe has `seconds`, unless `shorter` gives it a lower limit. A late probe keeps running
    until the program ends, so it must change nothing.
    """
    results: dict[str, _T] = {}
    errors: dict[str, readings.Unknown] = {}

    def attempt(name: str) -> None:
        try:
            results[name] = probes[name]()
        except Exception as error:  # noqa: BLE001 - not even a bug may cost the other results
            errors[name] = readings.Unknown(name, f"{type(error).__name__}: {error}"[:200])

    # Use daemon threads, so that a hanging probe cannot block the exit. Python would wait for the
    # threads of a pool.
    threads = [threading.Thread(target=attempt, args=(name,), daemon=True) for name in probes]
    begun, limits = time.monotonic(), {**dict.fromkeys(probes, seconds), **(shorter or {})}
    for thread in threads:
        thread.start()
    for name, thread in zip(probes, threads):
        thread.join(max(begun + limits[name] - time.monotonic(), 0))
    ready = {name: results[name] for name in probes if name in results}
    missing = (name for name in probes if name not in ready)
    return ready, tuple(
        errors.get(name)
        or readings.Unknown(name, f"no answer within {limits[name]:g} s", timed_out=True)
        for name in missing
    )


def once(function: Callable[[], _T]) -> Callable[[], _T]:
    """Return a wrapper that calls `function` once, so that several probes share its result.

    Only the probes that call the wrapper wait for it.
    """
    lock, cached = threading.Lock(), functools.cache(function)

    def shared() -> _T:
        with lock:
            return cached()

    return shared
