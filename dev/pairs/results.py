"""The file of results, with a line for each run of a cell, and their summary."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, fields
from pathlib import Path

from dev.shards import by_commit

HARNESS = "the cell could not be run"
"""The cause for an error that is no violation of an invariant."""


@dataclass(frozen=True)
class Result:
    """Of one run of a cell."""

    cell: str
    causes: tuple[str, ...]
    """The invariants that were violated; empty if it passed."""
    details: str
    rounds: int
    """How many remedies were followed."""
    seconds: int
    commit: str = ""

    def __str__(self) -> str:
        verdict = f"FAILED {self.details}" if self.causes else "passed"
        return f"{self.cell} ({self.seconds} s, {self.rounds} rounds): {verdict}"


def append(file: Path, result: Result) -> None:
    """Add a line. Several runs may share the file."""
    with file.open("a") as lines:
        lines.write(json.dumps(asdict(result)) + "\n")


def read(file: Path) -> dict[str, Result]:
    """The last result of each cell; none without the file. Lines of another format are ignored."""
    lines = map(json.loads, file.read_text().splitlines() if file.exists() else ())
    names = {each.name for each in fields(Result)}
    return {
        each["cell"]: Result(**each | {"causes": tuple(each["causes"])})
        for each in lines
        if each.keys() == names
    }


def summary(names: Sequence[str], results: Mapping[str, Result]) -> Iterator[str]:
    """Lines with the counts of these cells, and with those that failed."""
    run = [results[name] for name in names if name in results]
    failed = [each for each in run if each.causes]
    yield from (f"failed: {each.cell}: {', '.join(dict.fromkeys(each.causes))}" for each in failed)
    yield (
        f"{len(names)} cells: {len(run) - len(failed)} passed, {len(failed)} failed,"
        f" {len(names) - len(run)} not run"
    )
    causes = Counter(cause for each in failed for cause in dict.fromkeys(each.causes))
    yield from (f"{count:5} {cause}" for cause, count in causes.most_common())
    yield from by_commit(each.commit for each in run if each.commit)
