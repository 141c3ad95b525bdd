"""Whether a database fits into a quota, however it comes to run with it. Sizes are in bytes.

One member over its quota raises NOSPACE, and the whole cluster refuses writes.
"""

from __future__ import annotations

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Edit, Remedy
from etcd_component.shared.values.sizes import MIB


def fits(size: int, quota: int) -> bool:
    """Whether a database leaves room to write. Quota 0 is unknown."""
    return not quota or size + MIB <= quota


def enough_for(size: int) -> Edit:
    """The edit that leaves a database room to grow."""
    return Edit("etcd_quota", f"{size * 5 // 4 // MIB + 2}MiB")


def lowering_objection(name: str, size: int, present: int, desired: int) -> str:
    """Why the database of `name` must not go from one quota to another; empty if it may.

    A quota that is not lowered is never the cause: a full cluster must be able to replace a member.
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
            enough=enough_for(size),
        ),
    )
