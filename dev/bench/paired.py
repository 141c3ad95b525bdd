"""A comparison of this checkout with another commit in one run, for the most awaited operations."""

from collections.abc import Callable, Mapping, Sequence

from dev.bench import bare, distance, ratios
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
    *distance.ROWS,
    *ratios.ROWS,
)


def compare(site: Site, release: str, runs: int, say: Callable[[str], None]) -> str:
    """Measure both programs in turn, so that a busy minute hits both; returns a table."""
    sites = {release: site.another("released", release), "this checkout": site}
    figures: dict[str, list[Figures]] = {name: [] for name in sites}
    has_defrag = (sites[release].stack.project.program / "etcd_component/agent/defrag").is_dir()
    for each in sites.values():
        each.omitted = () if has_defrag else ("etcd_defrag",)  # Both must do the same work.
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
    access = site.access()
    figures |= rolling_restart(site, SIZE, access)
    figures |= members(site, access, CHANGE, ("grow", "shrink"))
    return figures | distance.create_from_afar(site)


def as_text(figures: Mapping[str, Sequence[Figures]]) -> str:
    """A column for each program. A ratio is taken within each run."""
    columns = [[ratios.added_to(run) for run in runs] for runs in figures.values()]
    rows = [
        (title, [spread([run[name] for run in runs], unit) for runs in columns])
        for title, name, unit in _ROWS
    ]
    return table(["three members", *figures], rows)
