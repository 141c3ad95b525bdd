"""A backup and a restore of a large database, under clients that write."""

import os
from functools import partial

from dev.bench.site import SIZE, Site
from dev.bench.table import figures_table
from dev.bench.turns import noted
from dev.bench.writing import rows_of, under_writes
from dev.clients.gateway import fill
from dev.driver.run import Run

_ROWS = (
    *rows_of("backup, verified by a restore", "backup"),
    ("  longest gap before it", "backup idle gap", "ms"),
    *rows_of("`pulumi up` with a restore", "restore"),
)


def measure_backup(site: Site, mib: int) -> str:
    """Back up and restore a cluster of three with a database of that size; returns a table."""
    site.fresh(SIZE)
    # By default, only the timer's first backup of the day would be verified.
    site.configure(SIZE, etcd_backup={"verify_every": "1s"})
    site.prepare()
    access = site.access()
    site.settle()  # The timer's first backup is quicker while the database is empty.
    fill(access, mib)
    command = site.lab.exec_command(site.lab.address(0), ["etcd-node", "backup"])
    start = partial(Run, command, site.directory, os.environ, "")
    backup = noted(under_writes("backup", site, access, start))
    site.configure(SIZE)
    site.prepare()
    site.configure(SIZE, etcd_restore={"from": "latest", "number": 1})
    restore = under_writes("restore", site, access, site.start_up, may_lose=True)
    return figures_table(f"three members, {mib} MiB", _ROWS, {"": [{**backup, **restore}]})
