"""The adoption of three members that Pigsty has installed, and then their rolling restart."""

import time

from dev.bench.process import Failed
from dev.bench.site import CHANGE, Site
from dev.bench.table import spread, table
from dev.clients.writer import Writer
from dev.nodes import foreign

SIZE = 3
ROWS = (
    ("adoption from Pigsty", "adopt", "s"),
    ("  longest gap between writes", "adopt_gap_ms", "ms"),
    ("  acknowledged writes lost", "adopt_lost", ""),
    ("  in percent of the next row", "adopt_percent", ""),
    ("rolling restart after it", "restart", "s"),
    ("  longest gap between writes", "restart_gap_ms", "ms"),
    ("  acknowledged writes lost", "restart_lost", ""),
)


def adoption(site: Site) -> dict[str, float]:
    """Measure both on new machines, with clients that have only the former credentials."""
    site.fresh(SIZE)
    former = foreign.pigsty(site.lab, SIZE)
    figures: dict[str, float] = {}
    with site.with_ca(former.ca_cert, former.ca_key):
        for name, settings in (("adopt", {}), ("restart", CHANGE)):
            site.configure(SIZE, None, etcd_adopt=former.cluster_id, **settings)
            before = site.started()
            with Writer(former.client()) as writer:
                start = time.monotonic()
                figures[name] = site.up().seconds
                end = time.monotonic()
            if set(site.started()) & set(before):
                raise Failed(f"not every member was restarted ({name})")
            figures[f"{name}_gap_ms"] = 1000 * writer.longest_gap(start, end)
            figures[f"{name}_lost"] = len(writer.lost())
        site.pulumi("destroy", "--yes", "--skip-preview")
    return {**figures, "adopt_percent": 100 * figures["adopt"] / figures["restart"]}


def measure_adoption(site: Site, runs: int) -> str:
    """A table of these measurements alone."""
    measured = [adoption(site) for _ in range(runs)]
    rows = [(title, [spread([run[name] for run in measured], unit)]) for title, name, unit in ROWS]
    return table(["", "three nodes"], rows)
