"""The adoption of three members that Pigsty has installed, and then their rolling restart."""

from dev.bench.site import CHANGE, SIZE, Site
from dev.bench.table import Figures, figures_table
from dev.bench.turns import in_turns
from dev.bench.writing import rows_of, under_writes
from dev.lab.releases import DEFAULT
from dev.nodes import foreign

ROWS = (
    *rows_of("adoption from Pigsty", "adopt"),
    ("  adoption / the next rolling restart", "adopt / restart", "x"),
)


def adopt(site: Site) -> Figures:
    """Measure both on new machines, with clients that have only the former credentials."""
    site.forget()
    site.fresh(SIZE)
    former = foreign.pigsty(site.lab, SIZE, version=DEFAULT)
    figures: dict[str, float] = {}
    with site.with_ca(former.ca_cert, former.ca_key):
        for name, settings in (("adopt", {}), ("restart", CHANGE)):
            site.configure(SIZE, None, etcd_adopt=former.cluster_id, **settings)
            with site.restarting(SIZE):
                figures |= under_writes(name, site, former.client(), site.start_up_with_preview)
    return figures


def measure_adoption(site: Site, runs: int) -> str:
    """A table of these measurements alone."""
    return figures_table("", ROWS, in_turns({"three members": lambda: adopt(site)}, runs))
