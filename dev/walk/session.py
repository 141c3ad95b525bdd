"""Run a walk, repeat it, and shorten it."""

from __future__ import annotations

import json
import shutil
import tempfile
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random

from dev.lab import Lab, monitor
from dev.walk.invariants import Violation
from dev.walk.model import Cluster
from dev.walk.shrink import shrink
from dev.walk.site import Site
from dev.walk.steps import Step, Walk
from dev.walk.story import story
from dev.walk.walker import Tally, Walker

Choose = Callable[[Cluster], Step | None]
"""The next step for a cluster; None ends the walk."""


@dataclass(frozen=True)
class Result:
    """The steps that were taken, and what ended them early."""

    walk: Walk
    violation: Violation | None
    directory: Path
    """With the walk as a file and as text; after a violation also with logs and histories."""
    tally: Tally


def say(line: str) -> None:
    """Print a line at once."""
    print(f"{time.strftime('%H:%M:%S')} {line}", flush=True)


def go(lab: Lab, walk: Walk, choose: Choose) -> Result:
    """Begin as `walk` does, and take the chosen steps until one violates an invariant."""
    directory = Path(tempfile.mkdtemp(prefix=f"etcd-walk-{walk.seed}-"))
    site = Site(lab, directory, patroni=walk.patroni)
    walker = Walker(site, walk.cluster, say)
    steps: list[Step] = []
    violation = None
    say(f"create {walk.size} members with {walk.version}, {walk.fault or 'no fault'}")
    try:
        if walk.release:
            say(f"    with release {walk.release}")
            walker.continue_release(walk.release, walk.fault)
        elif walk.adopted:
            say("    with Pigsty")
            walker.adopt_pigsty(walk.fault)
        else:
            walker.create(walk.fault)
        while step := choose(walker.cluster):
            steps.append(step)
            say(f"{len(steps):3} {json.dumps(step.as_json())}")
            walker.take(step)
        walker.end()
    except (Violation, AssertionError) as caught:
        if isinstance(caught, Violation):
            violation = caught
        else:
            violation = Violation("assertion", str(caught))
        site.save_logs()
    finally:
        site.close()
        walk = replace(walk, steps=tuple(steps))
        walk.write(directory / "walk.json")
        (directory / "walk.txt").write_text(story(walk, site.addresses))
    say(str(walker.tally))
    return Result(walk, violation, directory, walker.tally)


def explore(
    lab: Lab,
    seed: int,
    more: Callable[[], bool],
    *,
    everything: bool = False,
    patroni: bool = False,
) -> Result:
    """Draw one step after another, as long as `more` returns True.

    With `everything` also adoptions, defragmentations and full databases.
    """
    random = Random(seed)  # noqa: S311 - no secret
    walk = Walk.begin(seed, random, watchable=monitor.is_enabled(lab.naming))
    extras = Random(f"adoptions {seed}") if everything else None  # noqa: S311 - no secret
    if extras:
        walk = walk.perhaps_adopted(extras)
    if patroni:
        walk = walk.with_patroni()
    return go(lab, walk, lambda cluster: Step.draw(cluster, random, extras) if more() else None)


def repeat(lab: Lab, walk: Walk) -> Result:
    """Take the steps of a walk again."""
    steps = iter(walk.steps)
    return go(lab, replace(walk, steps=()), lambda _: next(steps, None))


def shortest(lab: Lab, result: Result, seconds: float) -> Result:
    """Repeat a failed walk with fewer steps, as long as it fails in the same way."""
    deadline = time.monotonic() + seconds
    best = result

    def fails(steps: Sequence[Step]) -> bool:
        nonlocal best
        if time.monotonic() > deadline:
            return False
        say(f"again with {len(steps)} of {len(best.walk.steps)} steps")
        shorter = repeat(lab, replace(result.walk, steps=tuple(steps)))
        expected, actual = result.violation, shorter.violation
        if actual is None or expected is None or actual.invariant != expected.invariant:
            shutil.rmtree(shorter.directory)
            return False
        best = shorter
        return True

    shrink(result.walk.steps, fails)
    return best
