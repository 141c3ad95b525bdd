"""A defragmentation under clients that write; of a large database also under Patroni."""

from functools import partial

from dev.bench.process import Failed
from dev.bench.site import Site
from dev.bench.table import Figures, figures_table
from dev.bench.turns import noted
from dev.bench.writing import rows_of, under_writes
from dev.clients.gateway import Access, fill
from dev.clients.patroni import CERTIFICATES, NUMBERS, VIP_CERTIFICATES, LeaderWatch, Pair

ROWS = (*rows_of("defragmentation", "defrag"), ("  longest gap before it", "defrag idle gap", "ms"))
_CLIENTS = {
    "pg-main": {"kind": "patroni", "prefix": "/pg/main/"},
    "vip-main": {"kind": "vip-manager", "prefix": "/pg/main/"},
}


def defragment(site: Site, access: Access) -> Figures:
    """Compact and defragment the running cluster. Raises Failed if a write is lost."""
    start = partial(site.stack.started_action, "defrag", "--compact")
    return under_writes("defrag", site, access, start)


def measure_defrag(site: Site, mib: int) -> str:
    """Three members with that much data, and a quarter more as history; returns a table.

    Raises Failed if Patroni's primary is demoted.
    """
    site.fresh(3)
    site.configure(3, None, etcd_clients=_CLIENTS, etcd_backup=False, etcd_defrag=False)
    site.prepare()
    access = site.access()
    fill(access, mib)
    fill(access, mib // 4)
    pair = _start_patroni(site)
    watch = LeaderWatch(pair)
    before = watch.start()
    try:
        figures = noted(defragment(site, access))
    finally:
        watch.stop()
    # PostgreSQL shares the disk, so a poll may get no answer. A demotion restarts it.
    pair.eventually("leader and replica", lambda: pair.is_replicating)
    (after,) = (each for each in pair.members() if each.role == "primary")
    seen = {
        (each.name, each.started, each.timeline)
        for each in (*watch.leaders, after)
        if each and each.started
    }
    if seen != {(before.name, before.started, before.timeline)}:
        raise Failed(f"Patroni's primary has changed: {seen}\n{pair.journals(100)}")
    rows = (*ROWS, ("Patroni's longest time without etcd", "silence", "s"))
    run = {**figures, "silence": watch.longest_silence}
    return figures_table(f"three members, {mib} MiB", rows, {"": [run]})


def _start_patroni(site: Site) -> Pair:
    site.lab.up_with_postgres(*NUMBERS)
    pair = Pair(site.lab)
    for name, at in (("pg-main", CERTIFICATES), ("vip-main", VIP_CERTIFICATES)):
        site.stack.client(name, site.directory / name, "--at", at)
    pair.install_patroni_files(site.directory / "pg-main")
    pair.install_vip_manager_files(site.directory / "vip-main")
    pair.start()
    return pair
