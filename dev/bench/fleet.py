"""A fleet of clusters of three: how time and state grow with the nodes of a stack."""

from collections.abc import Callable, Mapping, Sequence

from dev.bench.process import Failed, Measured
from dev.bench.site import CHANGE, Site
from dev.bench.table import spread, table

SIZE = 3
"""Nodes of each cluster."""

_ROWS = (
    ("create, until RBAC is on", "create", "s"),
    ("no change", "no change", "s"),
    ("one setting of one cluster changed", "change", "s"),
    ("state", "state", "KiB"),
    ("written while it was created", "written", "MiB"),
    ("peak memory", "memory", "MiB"),
)

Figures = dict[str, float]


def steps(nodes: int) -> list[int]:
    """The numbers of nodes to measure, up to `nodes`. All are multiples of `SIZE`.

    Raises ValueError if `nodes` is not.
    """
    if nodes < SIZE or nodes % SIZE:
        raise ValueError(f"a fleet of clusters of {SIZE} cannot have {nodes} nodes")
    return sorted({SIZE, *(nodes // part // SIZE * SIZE for part in (4, 2, 1))} - {0})


def fleet(site: Site, nodes: int, say: Callable[[str], None], release: str = "") -> str:
    """Measure fleets of increasing size in one stack, and the largest with a stack per cluster.

    With a `release` or a commit, only the largest stack is measured, with both programs.
    """
    numbers = range(1, nodes // SIZE + 1)
    if release:
        layouts = {f"one stack, {release}": {site.another("released", release): numbers}}
    else:
        layouts = {
            f"{count} nodes": {site.another(f"nodes-{count}"): numbers[: count // SIZE]}
            for count in steps(nodes)[:-1]
        }
    layouts["one stack" if release else f"{nodes} nodes"] = {site: numbers}
    if len(numbers) > 1 and not release:
        layouts[f"{len(numbers)} stacks"] = {
            site.another(f"cluster-{number}"): range(number, number + 1) for number in numbers
        }
    figures = {}
    for title, stacks in layouts.items():
        say(title)
        figures[title] = _measure(stacks)
    return as_text(figures, with_ratio=bool(release))


def _measure(stacks: Mapping[Site, Sequence[int]]) -> Figures:
    """`stacks` have the numbers of their clusters. One is updated after another."""
    first = next(iter(stacks))
    nodes = SIZE * sum(map(len, stacks.values()))
    first.configure_fleet([1], SIZE)
    first.fresh(nodes)
    first.pulumi("preview")  # warms up the caches
    for site, numbers in stacks.items():
        site.configure_fleet(numbers, SIZE)
    runs: dict[str, list[Measured]] = {"create": [site.up() for site in stacks]}
    state = sum(site.state_kib() for site in stacks)
    before = first.started()
    runs["no change"] = [site.up_without_change() for site in stacks]
    first.configure_fleet(stacks[first], SIZE, {1: CHANGE})
    runs["change"] = [first.up()]
    kept = set(first.started()) & set(before)
    if len(kept) != nodes - SIZE:
        raise Failed(f"a change of {SIZE} members left {len(kept)} of {nodes} as they were")
    return {
        **{name: sum(run.seconds for run in each) for name, each in runs.items()},
        "written": sum(run.written_mib for run in runs["create"]),
        "memory": max(run.peak_mib for each in runs.values() for run in each),
        "state": state,
    }


def as_text(figures: Mapping[str, Mapping[str, float]], *, with_ratio: bool = False) -> str:
    """A column for each layout of stacks; `with_ratio` adds the second divided by the first."""
    cells = [
        (title, [spread([figure[name]], unit) for figure in figures.values()])
        for title, name, unit in _ROWS
    ]
    if not with_ratio:
        return table(["", *figures], cells)
    base, own = figures.values()
    for (_, name, _), (_, row) in zip(_ROWS, cells, strict=True):
        row.append(spread([own[name] / base[name]] if base[name] else [], "x"))
    return table(["", *figures, "ratio"], cells)
