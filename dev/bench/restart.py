"""A rolling restart, under clients that write."""

import time

from dev.bench.process import Failed
from dev.bench.site import CHANGE, Site
from dev.clients.gateway import Access
from dev.clients.writer import Writer

_QUIET_SECONDS = 1.5


def rolling_restart(site: Site, size: int, access: Access) -> dict[str, float]:
    """Give the running cluster the settings of `CHANGE`."""
    before = site.started()
    site.configure(size, None, **CHANGE)
    with Writer(access) as writer:
        time.sleep(_QUIET_SECONDS)
        start = time.monotonic()
        run = site.up()
        end = time.monotonic()
    if set(site.started()) & set(before):
        raise Failed("the changed setting did not restart every member")
    return {
        "change": run.seconds,
        "memory": run.peak_mib,
        "gap_ms": 1000 * writer.longest_gap(start, end),
        "quiet_gap_ms": 1000 * writer.longest_gap(end=start),
        "writes": len(writer.acknowledged),
        "failed": writer.failed,
        "lost": len(writer.lost()),
    }
