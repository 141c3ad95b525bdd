"""This checkout beside a release in one run: the operations that people wait for most often."""

from collections.abc import Callable, Mapping, Sequence

from dev.bench import bare
from dev.bench.client import Access
from dev.bench.members import SIZE, members
from dev.bench.restart import rolling_restart
from dev.bench.site import CHANGE, Site
from dev.bench.table import spread, table

Figures = Mapping[str, float]

_ROWS = (
    ("create with plain ssh", "bare", "s"),
    ("create", "create", "s"),
    ("no change", "no change", "s"),
    ("rolling restart", "change", "s"),
    ("  longest gap between writes", "gap_ms", "ms"),
    ("  the same before it", "quiet_gap_ms", "ms"),
    ("  acknowledged writes lost", "lost", ""),
    ("three grow to five", "grow", "s"),
    ("five shrink to three", "shrink", "s"),
    ("state", "state", "KiB"),
)
_RATIOS = (
    ("create / plain ssh", "create", "bare"),
    ("no change / plain ssh", "no change", "bare"),
    ("gap / gap before it", "gap_ms", "quiet_gap_ms"),
    ("grow / create", "grow", "create"),
    ("shrink / create", "shrink", "create"),
)


def compare(site: Site, release: str, runs: int, say: Callable[[str], None]) -> str:
    """Measure both programs in turn, so that a busy minute hits both; returns a table."""
    sites = {release: site.another("released", release), "this checkout": site}
    figures: dict[str, list[Figures]] = {name: [] for name in sites}
    for each in sites.values():
        each.omitted = ("etcd_defrag",)  # No release has it, and both do the same work.
        each.configure(1)
        each.pulumi("preview")  # warms up the caches
    for run in range(1, runs + 1):
        for name, each in sites.items():
            say(f"run {run} of {runs}, {name}")
            figures[name].append(_measure(each))
    return as_text(figures)


def _measure(site: Site) -> Figures:
    site.forget()
    inventory = site.configure(SIZE)
    site.fresh(SIZE)
    figures = {"bare": bare.put_cluster(site, inventory)}
    site.fresh(SIZE)
    figures["create"] = site.up().seconds
    figures["no change"] = site.up_without_change().seconds
    figures["state"] = site.state_kib()
    access = Access.of(site.directory, site.outputs())
    figures |= rolling_restart(site, SIZE, access)
    return figures | members(site, access, CHANGE, ("grow", "shrink"))


def as_text(figures: Mapping[str, Sequence[Figures]]) -> str:
    """A column for each program. A ratio is taken within each run."""
    columns = figures.values()
    rows = [
        (title, [spread([run[name] for run in runs], unit) for runs in columns])
        for title, name, unit in _ROWS
    ]
    rows += [
        (title, [spread([run[name] / run[base] for run in runs], "x") for runs in columns])
        for title, name, base in _RATIOS
    ]
    return table(["three members", *figures], rows)
