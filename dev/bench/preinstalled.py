"""A create with only the work of Pigsty: three members, etcd preinstalled, no backups."""

from collections.abc import Mapping
from functools import partial

from dev.bench.site import SIZE, Site
from dev.bench.table import Columns, Figures, figures_table
from dev.bench.turns import in_turns
from dev.lab.releases import DEFAULT, architecture

_INSTALL = (
    "curl -fsS {url} | tar -xzf - -C /usr/local/bin --no-same-owner --strip-components=1"
    " --wildcards '*/etcd' '*/etcdctl' '*/etcdutl'"
)
_OPTIONAL_SERVICES = ("etcd_backup", "etcd_defrag")
_FIGURES = (
    ("create", "create"),
    ("processor time on the nodes", "create nodes"),
    ("on the control machine", "create control"),
)


def measure_preinstalled(programs: Mapping[str, Site], runs: int) -> str:
    """Return a table with a column for each program."""
    measurements = {name: partial(_measure, site) for name, site in programs.items()}
    return as_text(in_turns(measurements, runs))


def as_text(columns: Columns) -> str:
    """Return the table. Several columns are also compared with the first, within each run."""
    first, first_runs = next(iter(columns.items()))
    compared = {
        title: [
            {**run, **{f"{name} share": 100 * run[name] / base[name] for _, name in _FIGURES}}
            for run, base in zip(runs, first_runs, strict=True)
        ]
        for title, runs in columns.items()
    }
    rows = []
    for title, name in _FIGURES:
        rows.append((title, name, "s"))
        if len(columns) > 1:
            rows.append((f"  in percent of {first}", f"{name} share", ""))
    return figures_table("etcd preinstalled, no backups", rows, compared)


def prepare(site: Site) -> None:
    """Begin with an empty state, and new machines that have etcd's programs."""
    site.omitted = _OPTIONAL_SERVICES
    site.start_over(SIZE, etcd_install="preinstalled")
    url = site.lab.archive_url.format(version=DEFAULT, arch=architecture())
    for position in range(SIZE):
        site.lab.exec(site.lab.address(position), "sh", "-c", _INSTALL.format(url=url))


def _measure(site: Site) -> Figures:
    prepare(site)
    return site.costs_of_up("create")
