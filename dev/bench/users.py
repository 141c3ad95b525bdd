"""Many users: how time, memory and the state grow with ten times as many."""

import resource
from collections.abc import Mapping
from functools import partial
from typing import Any

from dev.bench.process import measure
from dev.bench.site import Site
from dev.bench.table import Columns, Figures, figures_table
from dev.bench.turns import in_turns

FACTOR = 10
_MEMBERS = 1
"""Further members would add costs that do not depend on the users, and so flatter the ratios."""
_UPDATES = ("create", "no change", "restore")
_COSTS = (("", "", "s"), ("  processor time", " processor", "s"), ("  memory", " memory", "MiB"))


def measure_users(programs: Mapping[str, Site], users: int, runs: int) -> str:
    """Return a table for a tenth of the users and for all, each with a role of its own."""
    measurements = {
        f"{name}, {count}" if len(programs) > 1 else str(count): partial(_measure, site, count)
        for name, site in programs.items()
        for count in (users // FACTOR, users)
    }
    return as_text(in_turns(measurements, runs))


def as_text(columns: Columns) -> str:
    """Return the table. Each second column is compared with the one before, within each run."""
    titles, compared = [*columns], dict(columns)
    for few, many in zip(titles[::2], titles[1::2], strict=True):
        compared[many] = [_compare(*pair) for pair in zip(columns[many], columns[few], strict=True)]
    rows = []
    for update in _UPDATES:
        for title, suffix, unit in _COSTS:
            name = update + suffix
            rows += [(title or update, name, unit), ("    growth", f"{name} growth", "x")]
    rows += [("state", "state", "KiB"), ("  for each further user", "state per user", "KiB")]
    return figures_table("users with a role each", rows, compared)


def _compare(many: Figures, few: Figures) -> Figures:
    growth = {f"{name} growth": many[name] / value for name, value in few.items() if value}
    each = (many["state"] - few["state"]) / (many["users"] - few["users"])
    return {**many, **growth, "state per user": each}


def _measure(site: Site, count: int) -> Figures:
    roles = {f"app{n}": [{"permission": "readwrite", "prefix": f"/app{n}/"}] for n in range(count)}
    access: dict[str, Any] = {
        "etcd_roles": roles,
        "etcd_users": {name: {"roles": [name]} for name in roles},
        "etcd_backup": True,
    }
    site.start_over(_MEMBERS, **access)
    figures = {**_costs(site, "create"), "state": site.state_kib(), "users": count}
    with site.restarting(0):
        figures |= _costs(site, "no change")
    site.lab.exec(site.lab.address(0), "etcd-node", "backup")
    site.configure(_MEMBERS, None, **access, etcd_restore={"from": "latest", "number": 1})
    return figures | _costs(site, "restore")


def _costs(site: Site, name: str) -> dict[str, float]:
    """Measure an update. The processor time is that of Pulumi, the program and the plugins."""
    site.settle()
    before = _children_seconds()
    run = measure(site.start_up())
    processor = _children_seconds() - before
    return {name: run.seconds, f"{name} processor": processor, f"{name} memory": run.peak_mib}


def _children_seconds() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime
