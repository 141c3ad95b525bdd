"""A defragmentation under clients that write; of a large database also under Patroni."""

import sys
import time

from dev.bench.process import Failed, measure
from dev.bench.site import Site
from dev.bench.table import spread, table
from dev.clients.gateway import Access, fill
from dev.clients.patroni import CERTIFICATES, NUMBERS, VIP_CERTIFICATES, LeaderWatch, Pair
from dev.clients.writer import Writer

ROWS = (
    ("defragmentation", "defrag", "s"),
    ("  longest gap between writes", "defrag_gap_ms", "ms"),
    ("  the same before it", "defrag_quiet_gap_ms", "ms"),
)
_QUIET_SECONDS = 1.5
_CLIENTS = {
    "pg-main": {"kind": "patroni", "prefix": "/pg/main/"},
    "vip-main": {"kind": "vip-manager", "prefix": "/pg/main/"},
}


def defragment(site: Site, access: Access) -> dict[str, float]:
    """Compact and defragment the running cluster. Raises Failed if a write is lost."""
    with Writer(access) as writer:
        time.sleep(_QUIET_SECONDS)
        start = time.monotonic()
        run = measure(site.stack.started_action("defrag", "--compact"))
        end = time.monotonic()
    print(run.output, file=sys.stderr)
    if missing := writer.lost():
        raise Failed(f"the defragmentation lost {len(missing)} acknowledged writes")
    return {
        "defrag": run.seconds,
        "defrag_gap_ms": 1000 * writer.longest_gap(start, end),
        "defrag_quiet_gap_ms": 1000 * writer.longest_gap(end=start),
    }


def measure_defrag(site: Site, mib: int) -> str:
    """Three members with that much data, and a quarter more as history; returns a table.

    Raises Failed if Patroni's primary is demoted.
    """
    site.fresh(3)
    site.configure(3, None, etcd_clients=_CLIENTS, etcd_backup=False, etcd_defrag=False)
    site.up()
    access = site.access()
    fill(access, mib)
    fill(access, mib // 4)
    pair = _start_patroni(site)
    watch = LeaderWatch(pair)
    before = watch.start()
    try:
        figures = defragment(site, access)
    finally:
        watch.stop()
    # PostgreSQL shares the disk, so a poll may get no answer. A demotion restarts it.
    pair.wait_until(lambda: pair.is_replicating, "leader and replica")
    (after,) = (each for each in pair.members() if each.role == "primary")
    seen = {
        (each.name, each.started, each.timeline)
        for each in (*watch.leaders, after)
        if each and each.started
    }
    if seen != {(before.name, before.started, before.timeline)}:
        raise Failed(f"Patroni's primary has changed: {seen}\n{pair.journals(100)}")
    rows = [
        *((title, [spread([figures[name]], unit)]) for title, name, unit in ROWS),
        ("Patroni's longest time without etcd", [spread([watch.longest_silence], "s")]),
        ("failovers", [str(len(seen) - 1)]),
    ]
    return table([f"three members, {mib} MiB", ""], rows)


def _start_patroni(site: Site) -> Pair:
    site.lab.up_with_postgres(*NUMBERS)
    pair = Pair(site.lab)
    for name, at in (("pg-main", CERTIFICATES), ("vip-main", VIP_CERTIFICATES)):
        site.stack.client(name, site.directory / name, "--at", at)
    pair.install_patroni_files(site.directory / "pg-main")
    pair.install_vip_manager_files(site.directory / "vip-main")
    pair.start()
    return pair
