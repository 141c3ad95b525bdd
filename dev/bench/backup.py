"""A backup and a restore of a large database, under clients that write."""

import time

from dev.bench.site import Site
from dev.bench.table import spread, table
from dev.clients.gateway import fill
from dev.clients.writer import Writer

_QUIET_SECONDS = 3


def measure_backup(site: Site, mib: int) -> str:
    """Back up and restore a cluster of three with a database of that size; returns a table."""
    site.fresh(3)
    site.configure(3, None, etcd_backup=True)
    site.up()
    access = site.access()
    fill(access, mib)
    with Writer(access) as writer:
        time.sleep(_QUIET_SECONDS)
        start = time.monotonic()
        site.lab.exec(site.lab.nodes()[0].number, "etcd-node", "backup")
        end = time.monotonic()
    figures = {
        ("backup, verified by a restore", "s"): end - start,
        ("  longest gap between writes before it", "ms"): 1000 * writer.longest_gap(end=start),
        ("  longest gap between writes during it", "ms"): 1000 * writer.longest_gap(start, end),
    }
    restore = {"etcd_restore": {"from": "latest", "number": 1}}
    site.configure(3, None, etcd_backup=True, **restore)
    with Writer(access) as writer:
        start = time.monotonic()
        run = site.up()
        end = time.monotonic()
    figures["`pulumi up` with a restore", "s"] = run.seconds
    figures["  longest gap between writes during it", "s"] = writer.longest_gap(start, end)
    rows = [(name, [spread([value], unit)]) for (name, unit), value in figures.items()]
    return table([f"three members, {mib} MiB", ""], rows)
