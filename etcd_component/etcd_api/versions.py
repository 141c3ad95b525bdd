"""Comparing versions of etcd."""

from __future__ import annotations

import re

LEARNER_UPDATE_FIXED = ("3.5.31", "3.6.12")
"""The first releases in which a learner can get another peer URL."""

EMPTY_RANGE_END_FIXED = {"3.5": "3.5.37", "3.6": "3.6.18", "3.7": "3.7.0"}
"""By minor version, the first release without the fault of `reads_beyond_permission`.

3.7.5 has the same correction, but the decoder of 3.7 has always dropped an empty range end.
"""


def minor_of(version: str) -> str:
    """The minor version, such as 3.6 for 3.6.16; empty if this is not a version."""
    match = re.match(r"(\d+\.\d+)\.", version)
    return match[1] if match else ""


def older(first: str, second: str) -> bool:
    """Whether the first version is older than the second. Accepts minor versions too."""
    return numbers(first) < numbers(second)


def numbers(version: str) -> list[int]:
    """The first three numbers of a version, for sorting releases."""
    return [int(number) for number in re.findall(r"\d+", version)[:3]]


def lists_members_without_login(version: str) -> bool:
    """Whether a release lists members and renews leases for anybody, with authentication on."""
    return _is_before_fix(version, "3.5.28", "3.6.9")


def lists_members_for_root_only(version: str) -> bool:
    """Whether the member list needs the role root, with authentication on.

    Source: https://github.com/etcd-io/etcd/pull/21549
    """
    return version in {"3.5.28", "3.6.9"}


def reports_status_to_root_only(version: str) -> bool:
    """Whether the call `Status` needs the role root, with authentication on.

    Source: https://github.com/etcd-io/etcd/pull/21811
    """
    return _is_before_fix(version, "3.5.32", "3.6.12") and not older(version, "3.5.28")


def reads_beyond_permission(version: str) -> bool:
    """Whether a user who may read one key can read all keys that sort after it.

    For a range end that is present but empty, etcd checks the permission for the first key alone,
    and then reads without an end. Source: `mkGteRange` in etcd's server.
    """
    return _is_before_fix(version, *EMPTY_RANGE_END_FIXED.values())


def forgets_learner_in_update(version: str) -> bool:
    """Whether `member update` lists a learner as a voter, which Raft does not make it.

    Source: https://github.com/etcd-io/etcd/pull/21736
    """
    return _is_before_fix(version, *LEARNER_UPDATE_FIXED)


def defragments_unsafely(version: str) -> bool:
    """Whether a member can corrupt its data if it receives a snapshot while it defragments.

    Source: https://github.com/etcd-io/etcd/pull/20650
    """
    return _is_before_fix(version, "3.5.23", "3.6.5")


def _is_before_fix(version: str, *fixed: str) -> bool:
    """`fixed` has the first good release of each minor version that had the behaviour."""
    return any(minor_of(version) == minor_of(each) and older(version, each) for each in fixed)
