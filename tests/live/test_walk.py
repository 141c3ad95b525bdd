"""A short random walk with a fixed seed, and saved ones; `dev/walk/run` looks for more."""

from __future__ import annotations

from pathlib import Path

import pytest

from dev.lab import Lab
from dev.walk.session import Result, explore, repeat
from dev.walk.steps import Walk

pytestmark = [
    pytest.mark.slow,
    pytest.mark.default_election_timeout,
]

SEED, STEPS = 221, 4
"""A cluster of release 0.2, a join, lost writes, an advised repair, and a refused `--replace`."""
SAVED = sorted((Path(__file__).parent / "walks").glob("*.json"))


def assert_no_violation(result: Result) -> None:
    assert result.violation is None, f"{result.violation}\nsee {result.directory}"


def test_short_random_walk_violates_no_invariant(nodes: Lab) -> None:
    steps = iter(range(STEPS))
    assert_no_violation(explore(nodes, SEED, lambda: next(steps, None) is not None))


@pytest.mark.timeout(1800)
@pytest.mark.parametrize("file", SAVED, ids=lambda file: file.stem)
def test_saved_walk_violates_no_invariant(file: Path, nodes: Lab) -> None:
    walk = Walk.read(file)
    result = repeat(nodes, walk)
    assert_no_violation(result)
    assert result.tally.acts.keys() >= {kind for step in walk.steps for kind in step.acts}
    assert bool(result.tally.rows) == walk.patroni
