"""Comparing versions of etcd, and which releases have a known fault."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from etcd_component.etcd_api import minors

if TYPE_CHECKING:
    from collections.abc import Callable


def minor_of(version: str) -> str:
    """Return the minor version, such as 3.6 for 3.6.16, or "" if the text is not a version."""
    match = re.match(r"(\d+\.\d+)\.", version)
    return match[1] if match else ""


def is_older(first: str, second: str) -> bool:
    """Return whether the first version is older than the second. Accepts minor versions too."""
    return numbers(first) < numbers(second)


def numbers(version: str) -> list[int]:
    """Return the first three numbers of a version, for sorting releases."""
    return [int(number) for number in re.findall(r"\d+", version)[:3]]


def first_secure(minor: str) -> str:
    """Return the first release of a supported minor version without a known gap in its checks."""
    record = minors.SUPPORTED[minor]
    fixes = (
        record.skips_checks_in_nested_transactions_before,
        record.skips_checks_in_transaction_writes_before,
        record.skips_checks_under_alarm_before,
        record.reads_beyond_permission_before,
        record.leaks_watch_events_before,
        record.lists_members_without_login_before,
    )
    return max(fixes, key=numbers)


def has_security_gap(version: str) -> bool:
    """Return whether a release lets anybody do more than a login and its permissions allow."""
    return _is_before(version, lambda minor: first_secure(minor.name))


def skips_checks_in_nested_transactions(version: str) -> bool:
    """Return whether a transaction within a transaction may read and write any key.

    Source: CVE-2026-33343
    """
    return _is_before(version, lambda minor: minor.skips_checks_in_nested_transactions_before)


def skips_checks_in_transaction_writes(version: str) -> bool:
    """Return whether a write in a transaction may get the former value, or attach any lease."""
    return _is_before(version, lambda minor: minor.skips_checks_in_transaction_writes_before)


def skips_checks_under_alarm(version: str) -> bool:
    """Return whether a member stops checking the permissions of changes once an alarm is raised.

    Source: https://github.com/etcd-io/etcd/pull/22386
    """
    return _is_before(version, lambda minor: minor.skips_checks_under_alarm_before)


def leaks_watch_events(version: str) -> bool:
    """Return whether a user who may read one key can get the watch events of other keys.

    Source: GHSA-xg4h-6gfc-h4m8
    """
    return _is_before(version, lambda minor: minor.leaks_watch_events_before)


def lists_members_without_login(version: str) -> bool:
    """Return whether anybody can list members and renew leases, with authentication on."""
    return _is_before(version, lambda minor: minor.lists_members_without_login_before)


def lists_members_for_root_only(version: str) -> bool:
    """Return whether the member list needs the role root, with authentication on.

    Source: https://github.com/etcd-io/etcd/pull/21549
    """
    return _is_within(version, lambda minor: minor.lists_members_for_root_only)


def reports_status_to_root_only(version: str) -> bool:
    """Return whether the call `Status` needs the role root, with authentication on.

    Source: https://github.com/etcd-io/etcd/pull/21811
    """
    return _is_within(version, lambda minor: minor.reports_status_to_root_only)


def reads_beyond_permission(version: str) -> bool:
    """Return whether a user who may read one key can read all keys that sort after it.

    For a range end that is present but empty, etcd checks the permission for the first key alone,
    and then reads without an end. Source: `mkGteRange` in etcd's server.
    """
    return _is_before(version, lambda minor: minor.reads_beyond_permission_before)


def forgets_learner_in_update(version: str) -> bool:
    """Return whether `member update` lists a learner as a voter, although Raft does not.

    Source: https://github.com/etcd-io/etcd/pull/21736
    """
    return _is_before(version, lambda minor: minor.forgets_learner_in_update_before)


def defragments_unsafely(version: str) -> bool:
    """Return whether receiving a snapshot during a defragmentation can corrupt a member's data.

    Source: https://github.com/etcd-io/etcd/pull/20650
    """
    return _is_before(version, lambda minor: minor.defragments_unsafely_before)


def defragments_without_flush(version: str) -> bool:
    """Return whether a power cut after a defragmentation can bring back the old database file.

    Source: `defrag` in etcd's `backend/backend.go`, which does not sync the directory.
    """
    return _is_before(version, lambda minor: minor.defragments_without_flush_before)


def keeps_idle_handshakes(version: str) -> bool:
    """Return whether a TLS handshake has no time limit, so that idle ones can fill the memory.

    Source: CVE-2026-73500
    """
    return _is_before(version, lambda minor: minor.keeps_idle_handshakes_before)


def overlooks_silent_peer(version: str) -> bool:
    """Return whether the streams between members lack their timeouts for reads and writes.

    Source: https://github.com/etcd-io/etcd/pull/23079
    """
    return _is_before(version, lambda minor: minor.overlooks_silent_peer_before)


def alarm_names_corrupt_member(version: str) -> bool:
    """Return whether the alarm CORRUPT names the right member. Accepts a minor version too."""
    record = minors.record_or_newest(minor_of(version) or version)
    return not is_older(version, minors.OLDEST.name) and record.alarm_names_corrupt_member


def _is_before(version: str, fixed: Callable[[minors.Minor], str]) -> bool:
    """Return whether a release precedes the fix; False for a minor version without a record."""
    minor = minors.SUPPORTED.get(minor_of(version))
    return minor is not None and is_older(version, fixed(minor))


def _is_within(version: str, affected: Callable[[minors.Minor], tuple[str, str] | None]) -> bool:
    minor = minors.SUPPORTED.get(minor_of(version))
    span = affected(minor) if minor else None
    return span is not None and numbers(span[0]) <= numbers(version) <= numbers(span[1])
