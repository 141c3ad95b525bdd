"""What `hosts` cost an update without a change: six servers with a real Patroni, against none."""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager

from dev.bench.members import SIZE
from dev.bench.process import Failed
from dev.bench.site import Site
from dev.bench.table import spread, table
from dev.clients.patroni import Pair
from dev.clients.patroni_layouts import DIRECTORY

_PAIRS = ((20, 21), (22, 23), (24, 25))

ROWS = (
    ("no change, six servers in `hosts`", "with_hosts", "s"),
    ("  the same clients without `hosts`", "without_hosts", "s"),
    ("  six servers / none", "hosts_ratio", "x"),
)


def servers(site: Site) -> dict[str, float]:
    """Measure once, on new machines. Leaves an empty state."""
    with _running_pairs(site) as pairs:
        return _measure(site, pairs)


def measure_servers(site: Site, runs: int) -> str:
    """Measure `runs` times on the same machines, and return a table."""
    with _running_pairs(site) as pairs:
        figures = [_measure(site, pairs) for _ in range(runs)]
    rows = [(title, [spread([run[name] for run in figures], unit)]) for title, name, unit in ROWS]
    return table(["", "three members"], rows)


@contextmanager
def _running_pairs(site: Site) -> Iterator[list[Pair]]:
    site.forget()
    site.fresh(SIZE)
    pairs = [Pair(site.lab, numbers) for numbers in _PAIRS]
    with ExitStack() as removing:
        for pair in pairs:
            site.lab.up_with_postgres(*pair.numbers)
            for number in pair.numbers:
                removing.callback(site.lab.remove, number)
            pair.configure((DIRECTORY, DIRECTORY))
        _declare(site, pairs, has_hosts=True)
        for pair in pairs:
            pair.start_patroni()
        yield pairs
    site.forget()


def _declare(site: Site, pairs: Sequence[Pair], *, has_hosts: bool) -> None:
    clients = {
        f"pg-{number}": {"kind": "patroni", "prefix": f"/pg/scope{number}/"}
        | ({"hosts": pair.addresses} if has_hosts else {})
        for number, pair in enumerate(pairs, 1)
    }
    site.configure(SIZE, etcd_clients=clients)
    site.up()


def _measure(site: Site, pairs: Sequence[Pair]) -> dict[str, float]:
    """Patroni runs in both cases, so that its load and its keys are not counted as a cost."""
    figures = {}
    for name, has_hosts in (("with_hosts", True), ("without_hosts", False)):
        _declare(site, pairs, has_hosts=has_hosts)
        before = [pair.reloads() for pair in pairs]
        figures[name] = site.up_without_change().seconds
        if [pair.reloads() for pair in pairs] != before:
            raise Failed("an update without a change reloaded Patroni")
    return figures | {"hosts_ratio": figures["with_hosts"] / figures["without_hosts"]}
