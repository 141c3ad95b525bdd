"""A create and a rolling change of three members, with each SSH transport and without clients."""

from collections.abc import Mapping
from functools import partial

from dev.bench import bare
from dev.bench.site import CHANGE, SIZE, Site
from dev.bench.table import Columns, Figures, figures_table
from dev.bench.turns import in_turns
from etcd_component.model.login import Transport

_BASELINE = "plain ssh"
_ROWS = (
    ("create with plain ssh", "bare", "s"),
    ("create", "create", "s"),
    ("  create / plain ssh", "create / bare", "x"),
    ("  processor time on the nodes", "create nodes", "s"),
    ("  on the control machine", "create control", "s"),
    ("rolling change", "change", "s"),
    ("  processor time on the nodes", "change nodes", "s"),
    ("  on the control machine", "change control", "s"),
    ("state", "state", "KiB"),
)


def measure_transports(programs: Mapping[str, Site], runs: int) -> str:
    """Return a table with a column for each program and each transport that it has."""
    *_, checkout = programs.values()
    measurements = {}
    for transport in Transport:
        measurements[f"{_BASELINE}, {transport}"] = partial(_baseline, checkout)
        for name, site in programs.items():
            if site.has_openssh or transport is Transport.BUILTIN:
                measurements[f"{name}, {transport}"] = partial(_measure, site, transport)
    return as_text(in_turns(measurements, runs))


def as_text(columns: Columns) -> str:
    """Return the table. All columns share the mean baseline of a run, and so its noise."""
    baselines = {title: runs for title, runs in columns.items() if title.startswith(_BASELINE)}
    means = [
        sum(each["bare"] for each in run) / len(run)
        for run in zip(*baselines.values(), strict=True)
    ]
    compared = {
        title: [{**run, "bare": mean} for run, mean in zip(runs, means, strict=True)]
        for title, runs in columns.items()
        if title not in baselines
    }
    return figures_table("three members", _ROWS, compared)


def _baseline(site: Site) -> Figures:
    return {"bare": bare.put_cluster(site, SIZE)}


def _measure(site: Site, transport: Transport) -> Figures:
    site.transport = transport
    site.start_over(SIZE)
    create, state = site.costs_of_up("create"), site.state_kib()
    site.configure(SIZE, None, **CHANGE)
    with site.restarting(SIZE):
        return {**create, "state": state, **site.costs_of_up("change")}
