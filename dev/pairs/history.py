"""What must be true of the acknowledged writes of a cell. Pure."""

from __future__ import annotations

import itertools
from collections.abc import Collection, Sequence

from dev.clients.writes import Write, lost
from dev.walk.invariants import Violation

ONE_CLUSTER = "never two clusters"
NO_LOSS = "no acknowledged write is lost"


def require_one_cluster(writes: Sequence[Write], *, may_be_replaced: bool) -> None:
    """No cluster takes a write after its successor has; without a request, it has no successor."""
    turns = [cluster for cluster, _ in itertools.groupby(write.cluster for write in writes)]
    if len(turns) > (len(set(turns)) if may_be_replaced else 1):
        raise Violation(ONE_CLUSTER, f"writes were taken by {', '.join(map(hex, turns[:6]))}")


def require_kept(
    writes: Sequence[Write], cluster: int, keys: Collection[str], inherited: Collection[str]
) -> None:
    """A cluster has every write that it has acknowledged, and the `inherited` keys of others."""
    required = {write.key for write in writes if write.cluster == cluster}.union(inherited)
    if missing := lost(required, keys):
        raise Violation(
            NO_LOSS, f"{len(missing)} of {len(required)} keys are missing: {missing[:5]}"
        )
