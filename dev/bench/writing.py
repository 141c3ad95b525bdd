"""Measure a command under clients that write."""

import time
from collections.abc import Callable

from dev.bench.process import Failed, measure
from dev.bench.site import Site
from dev.bench.table import Figures, Row
from dev.clients.gateway import Access
from dev.clients.writer import Writer
from dev.driver.run import Run

_QUIET_SECONDS = 1.5


def under_writes(
    name: str, site: Site, access: Access, start: Callable[[], Run], *, may_lose: bool = False
) -> Figures:
    """Return the seconds of a command as `name`, and further figures that begin with that name.

    Raises Failed if an acknowledged write is lost, unless that is allowed.
    """
    site.settle()
    with Writer(access) as writer:
        time.sleep(_QUIET_SECONDS)
        began = time.monotonic()
        run = measure(start())
    if not may_lose and (missing := writer.lost()):
        raise Failed(f"the step `{name}` lost {len(missing)} acknowledged writes")
    return {
        name: run.seconds,
        f"{name} gap": 1000 * writer.longest_gap(began, began + run.seconds),
        f"{name} idle gap": 1000 * writer.longest_gap(began - _QUIET_SECONDS, began),
        f"{name} writes": len(writer.acknowledged),
        f"{name} failed": writer.failed,
        f"{name} memory": run.peak_mib,
    }


def rows_of(title: str, name: str) -> tuple[Row, ...]:
    """Return the usual rows for the figures of `under_writes`."""
    return (
        (title, name, "s"),
        ("  longest gap between writes", f"{name} gap", "ms"),
        ("  attempts that failed", f"{name} failed", ""),
    )
