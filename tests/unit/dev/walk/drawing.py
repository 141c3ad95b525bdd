"""Draws walks with the model alone."""

from dataclasses import replace
from random import Random

from dev.lab.naming import Naming
from dev.walk.model import SERVERS
from dev.walk.steps import Step, Walk

ADDRESSES = {
    node: Naming("walk", "10.10.9").address(10 + node) for node in (*range(-1, 5), *SERVERS)
}


def walked(seed, count, extras=None, *, patroni=False):
    """Yield the cluster before each step, the step and its plan."""
    random = Random(seed)
    walk = Walk.begin(seed, random, watchable=True)
    cluster = (walk.with_patroni() if patroni else walk).cluster
    for _ in range(count):
        step = Step.draw(cluster, random, extras)
        plan = step.plan(cluster)
        assert plan
        yield cluster, step, plan
        if not plan.refused:
            is_new = plan.loses_state or plan.destroys
            cluster = replace(plan.after, before=None if is_new else replace(cluster, before=None))
