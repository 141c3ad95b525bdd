"""A minor upgrade of a running cluster, under clients that write."""

import time
from typing import Any

from dev.bench.process import Failed
from dev.bench.site import Site
from dev.clients.gateway import Access
from dev.clients.writer import Writer
from dev.lab.releases import beside_default

TO = beside_default(1)


def upgrade(site: Site, size: int, access: Access, settings: dict[str, Any]) -> dict[str, float]:
    """Upgrade the running cluster, which has these settings, to `TO`."""
    site.configure(size, **settings, etcd_version=TO)
    before = site.started()
    with Writer(access) as writer:
        start = time.monotonic()
        run = site.up()
        end = time.monotonic()
    if set(site.started()) & set(before):
        raise Failed("the upgrade did not restart every member")
    if missing := writer.lost():
        raise Failed(f"the upgrade lost {len(missing)} acknowledged writes")
    return {
        "upgrade": run.seconds,
        "upgrade_gap_ms": 1000 * writer.longest_gap(start, end),
        "upgrade_failed": writer.failed,
    }
