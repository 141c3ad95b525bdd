"""A fleet of clusters of three: how time and state grow with the nodes of a stack."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Self

from dev.bench import bare
from dev.bench.process import Failed, Measured
from dev.bench.site import CHANGE, Site
from dev.bench.table import spread, table

SIZE = 3
"""Nodes of each cluster."""

_ROWS = (
    ("create, until RBAC is on", "create", "s"),
    ("  the same with plain ssh", "bare", "s"),
    ("no change, first after the create", "no change", "s"),
    ("  written meanwhile", "no change written", "MiB"),
    ("no change, once more", "no change again", "s"),
    ("  written meanwhile", "no change again written", "MiB"),
    ("one setting of one cluster changed", "change", "s"),
    ("state", "state", "KiB"),
    ("written while it was created", "create written", "MiB"),
    ("peak memory", "memory", "MiB"),
)
_RATIOS = (
    ("create / plain ssh", "create", "bare"),
    ("no change / plain ssh", "no change", "bare"),
    ("no change, first / once more", "no change", "no change again"),
)
_GROWTH = (
    ("nodes / first column", "nodes"),
    ("  the same for the create", "create"),
    ("  for plain ssh", "bare"),
    ("  for no change", "no change"),
    ("  for the changed setting", "change"),
    ("  for the state", "state"),
)

Figures = Mapping[str, float]
_Stacks = Mapping[Site, Sequence[int]]
"""Stacks with the numbers of their clusters."""


@dataclass(frozen=True, slots=True)
class Plan:
    """Which fleets are measured."""

    sizes: Sequence[int]
    """The numbers of nodes in one stack, in ascending order."""
    split: bool
    """Whether the largest fleet is also measured with a stack per cluster."""

    @classmethod
    def parse(cls, text: str) -> Self:
        """One number gives some sizes up to it, and a list exactly its own. Raises ValueError."""
        words = [word.strip() for word in text.split(",")]
        for word in words:
            if not word.isdecimal() or int(word) < SIZE or int(word) % SIZE:
                raise ValueError(f"a fleet of clusters of {SIZE} cannot have {word or 0} nodes")
        if len(words) > 1:
            return cls(sorted({*map(int, words)}), split=False)
        nodes = int(text)
        sizes = {SIZE, *(nodes // part // SIZE * SIZE for part in (4, 2, 1))} - {0}
        return cls(sorted(sizes), split=nodes > SIZE)


def fleet(site: Site, plan: Plan, runs: int, say: Callable[[str], None], release: str = "") -> str:
    """Measure each fleet `runs` times, in turn; returns a table.

    With a `release` or a commit, only the largest stack is measured, with both programs.
    """
    layouts = _layouts(site, plan, release)
    for first, *_ in layouts.values():
        first.configure(1)
        first.pulumi("preview")  # warms up the caches
    figures: dict[str, list[Figures]] = {title: [] for title in layouts}
    for run in range(1, runs + 1):
        for title, stacks in layouts.items():
            say(f"run {run} of {runs}, {title}")
            figures[title].append(_measure(stacks))
        if run < runs:
            say(as_text(figures))  # A later failure must not cost these results.
    return as_text(figures)


def _layouts(site: Site, plan: Plan, release: str) -> dict[str, _Stacks]:
    """The stacks of each column, by its title."""
    numbers = range(1, plan.sizes[-1] // SIZE + 1)
    if release:
        released = site.another("released", release)
        return {f"one stack, {release}": {released: numbers}, "one stack": {site: numbers}}
    layouts: dict[str, _Stacks] = {
        f"{count} nodes": {site: numbers[: count // SIZE]} for count in plan.sizes
    }
    if plan.split:
        stacks = {site.another(f"cluster-{number}"): [number] for number in numbers}
        layouts[f"{len(stacks)} stacks"] = stacks
    return layouts


def _measure(stacks: _Stacks) -> Figures:
    """Plain ssh creates all clusters at once. The stacks are updated one after another."""
    first = next(iter(stacks))
    nodes = SIZE * sum(map(len, stacks.values()))
    inventory: dict[str, Any] = {}
    for site, numbers in stacks.items():
        site.forget()
        inventory |= site.configure_fleet(numbers, SIZE)
    first.fresh(nodes)
    plain_ssh = bare.put_cluster(first, inventory)
    first.fresh(nodes)
    runs: dict[str, list[Measured]] = {"create": [site.up() for site in stacks]}
    state = sum(site.state_kib() for site in stacks)
    before = first.started()
    for name in ("no change", "no change again"):
        runs[name] = [site.up_without_change() for site in stacks]
    first.configure_fleet(stacks[first], SIZE, {1: CHANGE})
    runs["change"] = [first.up()]
    kept = set(first.started()) & set(before)
    if len(kept) != nodes - SIZE:
        raise Failed(f"a change of {SIZE} members left {len(kept)} of {nodes} as they were")
    return {
        **{name: sum(run.seconds for run in each) for name, each in runs.items()},
        **{f"{name} written": sum(run.written_mib for run in each) for name, each in runs.items()},
        "memory": max(run.peak_mib for each in runs.values() for run in each),
        "state": state,
        "bare": plain_ssh,
        "nodes": nodes,
    }


def as_text(figures: Mapping[str, Sequence[Figures]]) -> str:
    """A column for each layout of stacks, with medians. A ratio is taken within each run."""
    columns = list(figures.values())
    rows = [
        (title, [spread([run[name] for run in runs], unit) for runs in columns])
        for title, name, unit in _ROWS
    ]
    rows += [
        (title, [_ratio(runs, name, runs, base) for runs in columns])
        for title, name, base in _RATIOS
    ]
    rows += [
        (title, [_ratio(runs, name, columns[0], name) for runs in columns])
        for title, name in _GROWTH
    ]
    return table(["", *figures], rows)


def _ratio(runs: Sequence[Figures], name: str, base_runs: Sequence[Figures], base: str) -> str:
    pairs = zip(runs, base_runs, strict=True)
    return spread([run[name] / base_run[base] for run, base_run in pairs], "x")
