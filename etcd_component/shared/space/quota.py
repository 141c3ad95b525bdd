"""Whether a database fits into the quota that a member would start with. Sizes are in bytes.

One member over its quota raises NOSPACE, and the whole cluster refuses writes.
"""

from __future__ import annotations

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Edit, Remedy
from etcd_component.shared.values.sizes import MIB

MAX_QUOTA = 100 * 1024**3
"""The highest value of `etcd_quota`."""


def fits(size: int, quota: int) -> bool:
    """Return whether a database leaves room to write. A quota of 0 is unknown, and always fits."""
    return not quota or size + MIB <= quota


def propose_edit(size: int) -> Edit:
    """Return the edit of `etcd_quota` that leaves a database of `size` bytes room to grow."""
    return Edit("etcd_quota", f"{size * 5 // 4 // MIB + 2}MiB")


def lowering_objection(name: str, size: int, present: int, desired: int) -> str:
    """Return why the quota of `name` must not change to `desired`, or "" if it may.

    An unchanged or higher quota is accepted even if the database does not fit, because a full
    cluster must be able to replace a member.
    """
    if desired >= present or fits(size, desired):
        return ""
    return Coded(
        "quota-below-database",
        "the database of {name} has {size:.1f} MiB and {etcd_quota} is {desired:g} MiB, so the"
        " cluster would refuse writes. {fix}",
        name=name,
        size=size / MIB,
        desired=desired / MIB,
        fix=Remedy(
            "Set {enough} or more; for less, first shrink the database with {etcd-cluster:defrag"
            " --compact}",
            enough=propose_edit(size),
        ),
    )
