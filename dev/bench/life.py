"""The life of a cluster: its changes under clients that write, and creates near and far."""

import time
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from dev.bench import adoption, bare, defrag
from dev.bench.site import CHANGE, SIZE, SIZES, Site
from dev.bench.table import Columns, Figures, figures_table
from dev.bench.turns import in_turns, noted
from dev.bench.writing import rows_of, under_writes
from dev.clients.gateway import Access
from dev.lab.releases import DEFAULT, PREVIOUS
from etcd_component.etcd_api.versions import minor_of

_ROUND_TRIP_MS = 40
_CONNECTED_SECONDS = 5
"""etcd only changes members that have been connected for so long."""

_ROWS = (
    ("preview of an empty stack", "preview", "s"),
    ("create", "create", "s"),
    ("  the same with plain ssh", "bare", "s"),
    ("  create / plain ssh", "create / bare", "x"),
    (f"create, {_ROUND_TRIP_MS} ms away", "far create", "s"),
    ("  far / near", "far create / create", "x"),
    ("an update without a change", "no change", "s"),
    ("the status", "status", "s"),
    *rows_of(f"minor upgrade, {minor_of(PREVIOUS)} to {minor_of(DEFAULT)}", "upgrade"),
    *rows_of("one setting changed", "change"),
    ("  writes acknowledged", "change writes", ""),
    ("  longest gap before it", "change idle gap", "ms"),
    ("  peak memory", "change memory", "MiB"),
    ("the same without clients", "quiet change", "s"),
    *rows_of("three grow to five", "grow"),
    *rows_of("five shrink to three", "shrink"),
    *rows_of("a dead machine is replaced", "replace"),
    *defrag.ROWS,
    ("destroy", "destroy", "s"),
    *adoption.ROWS,
)

_LEGEND = """\
Medians (minimum-maximum). A ratio is taken within each run. No acknowledged write was lost.
Each update and the destroy include their preview.
away         the round trip of SSH alone; the nodes are close to each other and to the archive
plain ssh    one ssh to each machine in parallel, with a script that downloads etcd, writes the
             same files, starts etcd and enables RBAC, without any checks
gap          across six clients that write continuously
attempts     writes with an error or a timeout; each was repeated on the next member
peak memory  of pulumi and its child processes"""


def measure_life(programs: Mapping[str, Site], sizes: Sequence[int], runs: int) -> Columns:
    """Return a column for each size and program.

    A comparison of programs omits the steps that early releases lack.
    """
    is_whole = len(programs) == 1
    measurements = {
        f"{SIZES[size]}, {name}": partial(_measure, site, size, is_whole=is_whole)
        for size in sizes
        for name, site in programs.items()
    }
    return in_turns(measurements, runs)


def as_text(columns: Columns) -> str:
    """Return the table and its legend."""
    return f"{figures_table('members', _ROWS, columns)}\n\n{_LEGEND}"


def _measure(site: Site, size: int, *, is_whole: bool) -> Figures:
    steps = map(noted, _steps(site, size, is_whole=is_whole))
    return {name: value for figures in steps for name, value in figures.items()}


def _steps(site: Site, size: int, *, is_whole: bool) -> Iterator[Figures]:
    site.start_over(size)
    yield {"preview": site.pulumi("preview").seconds}
    # The upgrade comes first, so that all other steps have the recommended release.
    site.configure(size, etcd_version=PREVIOUS)
    site.prepare()
    access = site.access()
    for name, settings in (("upgrade", {}), ("change", CHANGE)):
        site.configure(size, None, **settings)
        with site.restarting(size):
            yield under_writes(name, site, access, site.start_up_with_preview)
    if size == SIZE:
        site.lab.up(5)
        yield _change_members("grow", site, access, 5, {})
        yield _change_members("shrink", site, access, SIZE, {})
    if size == SIZE and is_whole:
        # The clients log in at the first member, and read what they wrote at the last.
        site.lab.kill(site.lab.address(1))
        yield _change_members("replace", site, access, SIZE, {2: {"etcd_lost": True}, 4: {}})
    if is_whole:
        yield defrag.defragment(site, access)
    yield {"destroy": site.pulumi("destroy", "--yes").seconds}
    yield {"bare": bare.put_cluster(site, size)}
    yield {"create": _create(site, size)}
    with site.restarting(0):
        yield {"no change": site.up_with_preview().seconds}
    if is_whole:
        yield {"status": site.command("status").seconds}
    site.configure(size, None, **CHANGE)
    with site.restarting(size):
        yield {"quiet change": site.up_with_preview().seconds}
    with site.lab.delayed_ssh(_ROUND_TRIP_MS):
        yield {"far create": _create(site, size)}
    if size == SIZE and is_whole:
        yield adoption.adopt(site)


def _change_members(
    name: str, site: Site, access: Access, size: int, hosts: Mapping[int, Mapping[str, Any]]
) -> Figures:
    time.sleep(_CONNECTED_SECONDS)
    site.configure(size, hosts, **CHANGE)
    return under_writes(name, site, access, site.start_up_with_preview)


def _create(site: Site, size: int) -> float:
    """Create the stack with an empty state on new machines, and return the seconds."""
    site.start_over(size)
    return site.up_with_preview().seconds
