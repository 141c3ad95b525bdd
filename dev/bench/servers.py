"""An update without a change: without Patroni, under it, and with its six servers in `hosts`."""

import time
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from dev.bench.process import Failed, measure
from dev.bench.site import SIZE, Site
from dev.bench.table import Figures, figures_table
from dev.bench.turns import noted, say
from dev.clients.patroni import LOOP_WAIT, Pair
from dev.clients.patroni_layouts import DIRECTORY

_PAIRS = ((20, 21), (22, 23), (24, 25))

_ROWS = (
    ("without Patroni", "unused", "s"),
    ("under Patroni, without `hosts`", "patroni", "s"),
    ("with six servers in `hosts`", "hosts", "s"),
    ("under Patroni / without", "patroni / unused", "x"),
    ("six servers / no `hosts`", "hosts / patroni", "x"),
)


def measure_servers(programs: Mapping[str, Site], runs: int) -> str:
    """Return a table. One program follows the other, and its three cases take turns."""
    columns = {}
    for name, site in programs.items():
        say(name)
        columns[name] = [*map(noted, _runs(site, runs))]
    return figures_table("no change of three members", _ROWS, columns)


def pause_before(run: int, runs: int, now: float) -> float:
    """Return the seconds to wait, so that the runs begin evenly spread over Patroni's cycle.

    An update that waits for a renewal of the leader keys ends at a fixed point of that cycle.
    Without a pause, the next one would take a multiple of `loop_wait`, whatever its work.
    """
    return (LOOP_WAIT * run / runs - now) % LOOP_WAIT


def _runs(site: Site, runs: int) -> Iterator[Figures]:
    """A second cluster declares the same clients, but no Patroni uses it."""
    site.fresh(2 * SIZE)
    pairs = [Pair(site.lab, numbers) for numbers in _PAIRS]
    unused = site.another("unused")
    unused.first_node = SIZE
    _declare(unused, pairs, "unused")
    _start_patroni(site, pairs)
    first, second = "hosts", "patroni"
    for run in range(runs):
        figures = {first: _under_patroni(site, pairs, run, runs)}
        with unused.restarting(0):
            figures["unused"] = unused.up().seconds
        _declare(site, pairs, second)
        yield figures | {second: _under_patroni(site, pairs, run, runs)}
        first, second = second, first


def _start_patroni(site: Site, pairs: Sequence[Pair]) -> None:
    site.lab.up_with_postgres(*(number for pair in pairs for number in pair.numbers))
    for pair in pairs:
        pair.configure((DIRECTORY, DIRECTORY))
    _declare(site, pairs, "hosts")
    with ThreadPoolExecutor() as pool:
        list(pool.map(Pair.start_patroni, pairs))
    site.prepare()  # The first update that sees Patroni run is not the usual one.


def _declare(site: Site, pairs: Sequence[Pair], case: str) -> None:
    clients = {
        f"pg-{number}": {"kind": "patroni", "prefix": f"/pg/scope{number}/"}
        | ({"hosts": pair.addresses} if case == "hosts" else {})
        for number, pair in enumerate(pairs, 1)
    }
    site.configure(SIZE, etcd_clients=clients)
    site.prepare()


def _under_patroni(site: Site, pairs: Sequence[Pair], run: int, runs: int) -> float:
    before = [(pair.leader, pair.reloads()) for pair in pairs]
    with site.restarting(0):
        site.settle()
        time.sleep(pause_before(run, runs, time.monotonic()))
        update = measure(site.start_up())
    if [(pair.leader, pair.reloads()) for pair in pairs] != before:
        raise Failed(f"an update without a change disturbed Patroni:\n{update.output}")
    # The closing words tell whether the update has waited for a renewal.
    say("\n".join(line for line in update.output.splitlines() if "PostgreSQL" in line))
    return update.seconds
