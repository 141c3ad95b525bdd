"""One record for each supported minor version of etcd.

"A new minor version of etcd" in docs/contributing/recipes.md has the steps for another record, and
the list of what to test again.
"""

from __future__ import annotations

from typing import NamedTuple


class Minor(NamedTuple):
    """What differs between minor versions.

    No field has a default, so the author of a new record must look up every value. The valid keys
    of each version's configuration file are not here but in `data/options/NAME.json`, because no
    node needs them.
    """

    name: str
    upgrade_floor: str | None
    """The oldest release of the previous minor version from which etcd's guide allows an upgrade.

    None only in the oldest record.
    """
    tested_release: str
    """The release that the integration tests build from `dev/lab/etcd`."""
    refused_before: dict[str, str]
    """The minimum releases in ascending order, each with the reason why older ones are refused."""
    adoptable_from: str
    """The oldest release whose running clusters can be adopted: the first with `/readyz`.

    Before a member restarts, the health check queries that endpoint on the other members. This
    limit also keeps a rollback from reaching a release before 3.5.7. According to etcd's changelog,
    a crash can leave members of such releases with different data, or unable to start.

    Source: https://github.com/etcd-io/etcd/pull/17039
    """

    # Each field NAME_before is the first release without the fault that the function NAME in
    # `versions` describes. It is the release .0 if this minor version never had the fault.
    skips_checks_in_nested_transactions_before: str
    skips_checks_in_transaction_writes_before: str
    skips_checks_under_alarm_before: str
    leaks_watch_events_before: str
    reads_beyond_permission_before: str
    forgets_learner_in_update_before: str
    defragments_unsafely_before: str
    defragments_without_flush_before: str
    lists_members_without_login_before: str
    keeps_idle_handshakes_before: str
    overlooks_silent_peer_before: str

    # Each field has the first and the last release with the fault that the function of the same
    # name in `versions` describes; None if no release is affected.
    lists_members_for_root_only: tuple[str, str] | None
    reports_status_to_root_only: tuple[str, str] | None

    feature_gates: tuple[str, ...]
    """The feature gates in etcd's `server/features`."""
    snapshot_count: int
    """etcd's own default: `DefaultSnapshotCount` in `server/etcdserver/server.go`."""
    defrag_at_start_key: str
    """The key of the configuration file that makes etcd defragment while it starts."""
    starts_from_snap_file: bool
    """Whether a start reads a `.snap` file: `recoverSnapshot` in `etcdserver/bootstrap.go`."""
    learner_traps_patroni: bool
    """Whether a learner refuses a login with FailedPrecondition instead of Unavailable.

    After FailedPrecondition, Patroni keeps using the learner. After Unavailable, Patroni tries the
    next member.
    """
    advertises_urls_without_host: bool
    """Whether etcd starts with a client URL like `unixs:///PATH`: `checkHostURLs` in `embed`."""
    has_api_v2: bool
    """Whether `enable-v2` has an effect."""
    v2_stages: tuple[str, ...]
    """The values of `v2-deprecation` that have their effect: `parse` in `etcdmain/config.go`."""
    alarm_names_corrupt_member: bool
    """Whether the alarm CORRUPT names the member that differs from the majority.

    Otherwise it names any member that differs from the leader, which may be the corrupt one.
    """
    upgrade_meets_old_entries: bool
    """Whether this version may be unable to read entries that it finds in the WAL after an upgrade.

    `agent/upgrade/old_entries.py` says which entries those are.
    """

    @property
    def first_supported(self) -> str:
        """The oldest release that is not refused."""
        return next(reversed(self.refused_before), f"{self.name}.0")


def index_by_name(*records: Minor) -> dict[str, Minor]:
    """Return the records by name. Raises ValueError for a release of the wrong version.

    The check catches values that were left unchanged when a record was copied from another one.
    """
    problems = [
        f"In the record of etcd {record.name}, set {field} to a release of {record.name}."
        for record in records
        for field, release in _own_releases(record)
        if not _is_release_of(record.name, release)
    ]
    problems += [
        f"In the record of etcd {record.name}, set upgrade_floor to the oldest release of"
        f" {previous.name} that etcd's upgrade guide allows."
        for previous, record in zip(records, records[1:])
        if not _is_release_of(previous.name, record.upgrade_floor)
    ]
    if problems:
        raise ValueError("\n".join(problems))
    return {record.name: record for record in records}


def _own_releases(record: Minor) -> list[tuple[str, object]]:
    """Return each value that must be a release of this minor version, with its field's name."""
    found: list[tuple[str, object]] = []
    for field, value in record._asdict().items():
        if field == "refused_before" or field.endswith("_root_only"):
            found += [(field, release) for release in value or ()]
        elif field.endswith(("_release", "_from", "_before")):
            found.append((field, value))
    return found


def _is_release_of(name: str, value: object) -> bool:
    minor, _, patch = str(value).rpartition(".")
    return minor == name and patch.isdigit()


SUPPORTED = index_by_name(
    Minor(
        name="3.5",
        upgrade_floor=None,
        tested_release="3.5.35",
        refused_before={
            "3.5.3": "3.5.0 to 3.5.2 can corrupt their data when a member crashes under load",
            "3.5.26": "before 3.5.26, an upgrade to 3.6 can restore removed members",
        },
        adoptable_from="3.5.11",
        skips_checks_in_nested_transactions_before="3.5.28",
        skips_checks_in_transaction_writes_before="3.5.30",
        skips_checks_under_alarm_before="3.5.36",
        leaks_watch_events_before="3.5.33",
        reads_beyond_permission_before="3.5.37",
        forgets_learner_in_update_before="3.5.31",
        defragments_unsafely_before="3.5.23",
        defragments_without_flush_before="3.5.37",
        lists_members_without_login_before="3.5.28",
        keeps_idle_handshakes_before="3.5.33",
        overlooks_silent_peer_before="3.5.37",
        lists_members_for_root_only=("3.5.28", "3.5.28"),
        reports_status_to_root_only=("3.5.28", "3.5.31"),
        feature_gates=(),
        snapshot_count=100000,
        defrag_at_start_key="experimental-bootstrap-defrag-threshold-megabytes",
        starts_from_snap_file=True,
        learner_traps_patroni=False,
        advertises_urls_without_host=False,
        has_api_v2=True,
        v2_stages=("not-yet", "write-only", "write-only-skip-check"),
        alarm_names_corrupt_member=False,
        upgrade_meets_old_entries=False,
    ),
    Minor(
        name="3.6",
        upgrade_floor="3.5.32",
        tested_release="3.6.16",
        refused_before={},
        adoptable_from="3.6.0",
        skips_checks_in_nested_transactions_before="3.6.9",
        skips_checks_in_transaction_writes_before="3.6.11",
        skips_checks_under_alarm_before="3.6.0",
        leaks_watch_events_before="3.6.14",
        reads_beyond_permission_before="3.6.18",
        forgets_learner_in_update_before="3.6.12",
        defragments_unsafely_before="3.6.5",
        defragments_without_flush_before="3.6.18",
        lists_members_without_login_before="3.6.9",
        keeps_idle_handshakes_before="3.6.14",
        overlooks_silent_peer_before="3.6.18",
        lists_members_for_root_only=("3.6.9", "3.6.9"),
        reports_status_to_root_only=("3.6.0", "3.6.11"),
        feature_gates=(
            "CompactHashCheck",
            "InitialCorruptCheck",
            "LeaseCheckpoint",
            "LeaseCheckpointPersist",
            "SetMemberLocalAddr",
            "StopGRPCServiceOnDefrag",
            "TxnModeWriteWithSharedBuffer",
        ),
        snapshot_count=10000,
        defrag_at_start_key="bootstrap-defrag-threshold-megabytes",
        starts_from_snap_file=True,
        learner_traps_patroni=True,
        advertises_urls_without_host=False,
        has_api_v2=False,
        v2_stages=("write-only", "write-only-skip-check"),
        alarm_names_corrupt_member=True,
        upgrade_meets_old_entries=False,
    ),
    Minor(
        name="3.7",
        upgrade_floor="3.6.11",
        tested_release="3.7.5",
        refused_before={},
        adoptable_from="3.7.0",
        skips_checks_in_nested_transactions_before="3.7.0",
        skips_checks_in_transaction_writes_before="3.7.0",
        skips_checks_under_alarm_before="3.7.0",
        leaks_watch_events_before="3.7.1",
        # 3.7.5 has the fix too, but no release of 3.7 is affected: its decoder drops an empty range
        # end.
        reads_beyond_permission_before="3.7.0",
        forgets_learner_in_update_before="3.7.0",
        defragments_unsafely_before="3.7.0",
        defragments_without_flush_before="3.7.5",
        lists_members_without_login_before="3.7.0",
        keeps_idle_handshakes_before="3.7.1",
        overlooks_silent_peer_before="3.7.5",
        lists_members_for_root_only=None,
        reports_status_to_root_only=None,
        feature_gates=(
            "CompactHashCheck",
            "FastLeaseKeepAlive",
            "InitialCorruptCheck",
            "LeaseCheckpoint",
            "LeaseCheckpointPersist",
            "PriorityRequest",
            "SetMemberLocalAddr",
            "StopGRPCServiceOnDefrag",
            "TxnModeWriteWithSharedBuffer",
        ),
        snapshot_count=10000,
        defrag_at_start_key="bootstrap-defrag-threshold-megabytes",
        starts_from_snap_file=False,
        learner_traps_patroni=True,
        advertises_urls_without_host=True,
        has_api_v2=False,
        v2_stages=("write-only",),
        alarm_names_corrupt_member=True,
        upgrade_meets_old_entries=True,
    ),
)
"""The records by name, oldest first."""

OLDEST, *_, NEWEST = SUPPORTED.values()

DEFAULT = SUPPORTED["3.7"]
"""The minor version of new clusters.

Its newest release with a checksum is the default of `etcd_version`, and `init` writes it. That
release must have no known vulnerability.
"""


def record_or_newest(name: str) -> Minor:
    """Return the record of a minor version, or the newest record if it has none.

    An unknown version is assumed to behave like the newest. The releases in the record then do not
    apply, so check `SUPPORTED` before using them.
    """
    return SUPPORTED.get(name, NEWEST)


def plain_key(key: str) -> str:
    """Return a configuration key without `experimental-`, which later versions of etcd drop."""
    return key.removeprefix("experimental-")
