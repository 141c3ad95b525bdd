"""A fleet of clusters of three: how time and state grow with the nodes of a stack."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Self

from dev.bench import machine
from dev.bench.site import CHANGE, SIZE, Site
from dev.bench.table import Columns, Figures, figures_table
from dev.bench.turns import in_turns

_IDLE_SECONDS = 10
_ROWS = (
    ("create, until RBAC is on", "create", "s"),
    ("  processor time on the nodes", "create nodes", "s"),
    ("  on the control machine", "create control", "s"),
    ("  written meanwhile", "create written", "MiB"),
    ("no change", "no change", "s"),
    ("  processor time on the nodes", "no change nodes", "s"),
    ("  on the control machine", "no change control", "s"),
    ("  written meanwhile", "no change written", "MiB"),
    ("one setting of one cluster changed", "change", "s"),
    ("state", "state", "KiB"),
    ("peak memory", "memory", "MiB"),
    ("load of the idle nodes", "idle", "cores"),
    ("nodes / first column", "nodes / first nodes", "x"),
    ("  the same for the create", "create / first create", "x"),
    ("  for no change", "no change / first no change", "x"),
    ("  for the changed setting", "change / first change", "x"),
    ("  for the state", "state / first state", "x"),
)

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


def measure_fleet(programs: Mapping[str, Site], plan: Plan, runs: int) -> str:
    """Measure each fleet `runs` times, in turn; returns a table.

    With several programs, only the largest stack is measured.
    """
    layouts = _layouts(programs, plan).items()
    return as_text(in_turns({title: partial(_measure, stacks) for title, stacks in layouts}, runs))


def _layouts(programs: Mapping[str, Site], plan: Plan) -> dict[str, _Stacks]:
    """The stacks of each column, by its title."""
    numbers = range(1, plan.sizes[-1] // SIZE + 1)
    if len(programs) > 1:
        return {name: {site: numbers} for name, site in programs.items()}
    (site,) = programs.values()
    layouts: dict[str, _Stacks] = {
        f"{count} nodes": {site: numbers[: count // SIZE]} for count in plan.sizes
    }
    if plan.split:
        stacks = {site.another(f"cluster-{number}"): [number] for number in numbers}
        layouts[f"{len(stacks)} stacks"] = stacks
    return layouts


def _measure(stacks: _Stacks) -> Figures:
    """The stacks are updated one after another."""
    first = next(iter(stacks))
    nodes = SIZE * sum(map(len, stacks.values()))
    for site, numbers in stacks.items():
        site.forget()
        site.configure_fleet(numbers, SIZE)
    first.fresh(nodes)
    runs = [site.costs_of_up("create") for site in stacks]
    state = sum(site.state_kib() for site in stacks)
    with first.restarting(0):
        runs += [site.costs_of_up("no change") for site in stacks]
    first.settle()
    idle = machine.busy_cores(_IDLE_SECONDS)
    first.configure_fleet(stacks[first], SIZE, {1: CHANGE})
    with first.restarting(SIZE):
        runs.append(first.costs_of_up("change"))
    sums = {name: sum(each.get(name, 0) for each in runs) for run in runs for name in run}
    memory = max(run[name] for run in runs for name in run if name.endswith("memory"))
    return {**sums, "memory": memory, "state": state, "idle": idle, "nodes": nodes}


def as_text(columns: Columns) -> str:
    """A column for each layout of stacks, which is compared with the first within each run."""
    first, *_ = columns.values()
    bases = [{f"first {name}": value for name, value in run.items()} for run in first]
    compared = {
        title: [{**run, **base} for run, base in zip(runs, bases, strict=True)]
        for title, runs in columns.items()
    }
    return figures_table("", _ROWS, compared)
