"""At which revision restored data begins, and whether it fits the quota."""

from __future__ import annotations

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Remedy
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.space.quota import fits, propose_edit
from etcd_component.shared.values.sizes import MIB

_EPOCH = 1_735_689_600
"""2025-01-01, from which `first_revision` counts.

For 31 years from then, revisions have at most 14 digits. Clients in Lua print only that many digits
exactly.
"""
_PER_SECOND = 100_000
"""The revisions that `first_revision` counts for each second: more than a cluster can write."""
_MARGIN = 1_000_000
"""The revisions that the replaced cluster may still write before it stops."""
_BLIND_MARGIN = 1_000_000_000


def first_revision(now: int, highest_seen: int) -> int:
    """Return the revision and Raft index for restored data, above any that the cluster had.

    The previous members and the state may be gone, so the number is derived from the clock (`now`,
    in seconds since 1970), and grows faster than any cluster can write. In case a clock is or was
    wrong, the result also exceeds `highest_seen`, the highest number that is known.
    """
    by_clock = (now - _EPOCH) * _PER_SECOND
    if highest_seen >= by_clock:
        return highest_seen + _BLIND_MARGIN
    return max(by_clock, highest_seen + _MARGIN)


def find_quota_problem(name: str, size: int, quota: int) -> MachineFinding | None:
    """Return a finding if a database of `size` bytes leaves no room to write, else None.

    A quota of 0 means unknown.
    """
    if fits(size, quota):
        return None
    problem = Coded(
        "restore-over-quota",
        "{name} has {size:.1f} MiB and {etcd_quota} is {quota:g} MiB, so the restored cluster would"
        " refuse writes",
        name=name,
        size=size / MIB,
        quota=quota / MIB,
    )
    return MachineFinding(
        problem, Remedy("set {enough} or more in the same edit", enough=propose_edit(size))
    )
