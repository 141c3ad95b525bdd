"""Add, remove and replace members while clients write."""

import time
from collections.abc import Sequence
from typing import Any

from dev.bench.process import Failed
from dev.bench.site import Site
from dev.clients.gateway import Access
from dev.clients.writer import Writer

SIZE = 3
"""Members of the measured cluster."""

_SETTLED_SECONDS = 6
"""etcd only changes members that have been connected for five seconds."""


def members(
    site: Site,
    access: Access,
    settings: dict[str, Any],
    steps: Sequence[str] = ("grow", "shrink", "replace"),
) -> dict[str, float]:
    """Grow the running cluster of three, shrink it, and replace a dead machine."""
    site.lab.up(5)
    # The clients log in at the first and read what they wrote at the last.
    replaced = {2: {"etcd_lost": True}, 4: {}}
    figures: dict[str, float] = {}
    for name in steps:
        size, hosts = {"grow": (5, None), "shrink": (3, None), "replace": (3, replaced)}[name]
        time.sleep(_SETTLED_SECONDS)
        if name == "replace":
            site.lab.kill(site.lab.nodes()[1].number)
        site.configure(size, hosts, **settings)
        with Writer(access) as writer:
            start = time.monotonic()
            figures[name] = site.up().seconds
            figures[f"{name}_gap_ms"] = 1000 * writer.longest_gap(start, time.monotonic())
        figures[f"{name}_failed"] = writer.failed
        if missing := writer.lost():
            raise Failed(f"the step {name} lost {len(missing)} acknowledged writes")
    return figures
