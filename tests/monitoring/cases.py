"""Faults of clusters, and the alerts that they cause: one cluster for each case.

Each function is a case, and its name is that of its cluster. It creates a healthy cluster, breaks
it, and returns all alerts that fire in the last minute. `spares` names alerts whose threshold is
nearly reached: this case tests that they stay silent.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from tests.monitoring.series import (
    QUOTA,
    Series,
    Value,
    always,
    growing,
    increments_at,
    since,
)


@dataclass(frozen=True)
class Firing:
    """An alert of an instance of the case's cluster."""

    alert: str
    seq: int
    summary: str
    labels: dict[str, str] = field(default_factory=dict)


Case = Callable[[Series, str], list[Firing]]

CASES: list[Case] = []
SPARED: dict[str, list[str]] = {}
"""For each alert, the cases in which its threshold is nearly reached."""


def case(*spares: str) -> Callable[[Case], Case]:
    def register(function: Case) -> Case:
        CASES.append(function)
        for alert in spares:
            SPARED.setdefault(alert, []).append(function.__name__)
        return function

    return register


def _no_tolerance(cls: str, seq: int) -> Firing:
    return Firing(
        "EtcdNoFailureTolerance", seq, f"{cls} tolerates no further failure: {cls}-{seq} is missing"
    )


def _down(cls: str, seq: int, ip: str) -> Firing:
    return Firing("EtcdServerDown", seq, f"{cls}-{seq} ({ip}) is down")


# ---- healthy clusters


@case()
def healthy(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    return []


@case("EtcdWalFsyncSlow", "EtcdBackendCommitSlow", "EtcdApplySlow", "EtcdNetworkPeerRTSlow")
def idle(s: Series, cls: str) -> list[Firing]:
    """No requests at all, so the latencies have no samples."""
    s.add_cluster(cls)
    for key, value in list(s.values.items()):
        if dict(key[1])["cls"] == cls and key[0].endswith(("_bucket", "_total")):
            s.values[key] = always(value(0) or 0)
    return []


@case("EtcdNoFailureTolerance", "EtcdQuorumLost")
def single_member(s: Series, cls: str) -> list[Firing]:
    """A single member never tolerates a failure, which is no reason for a permanent alert."""
    s.add_cluster(cls, 1)
    return []


@case("EtcdNoFailureTolerance")
def two_members(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls, 2)
    return []


@case("EtcdMemberUnmanaged", "EtcdVersionUnmanaged", "EtcdNodeMetricsMissing")
def unmanaged_cluster(s: Series, cls: str) -> list[Firing]:
    """A cluster without a stack and without node metrics."""
    s.add_cluster(cls, declared=False)
    for seq in (1, 2, 3):
        s.drop(cls, seq, "etcd_node_")
        del s.values[
            "up",
            tuple(
                sorted(
                    (
                        s.member(cls, seq)
                        | {"job": "etcd-node", "instance": f"{s.member(cls, seq)['ip']}:2379"}
                    ).items()
                )
            ),
        ]
    return []


# ---- members


@case("EtcdQuorumLost", "EtcdPeerDisconnected", "EtcdNodeMetricsMissing", "EtcdNoLeader")
def member_down(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.kill(cls, 3, 10)
    for seq in (1, 2):
        remote = {"Local": f"{cls}-id-{seq}", "Remote": f"{cls}-id-3"}
        s.put(cls, seq, "etcd_network_active_peers", since(10, 0, 1), **remote)
    return [_down(cls, 3, s.member(cls, 3)["ip"]), _no_tolerance(cls, 3)]


@case("EtcdNoFailureTolerance", "EtcdNodeMetricsMissing")
def node_down(s: Series, cls: str) -> list[Firing]:
    """One of five nodes is down."""
    s.add_cluster(cls, 5)
    s.kill(cls, 5, 10)
    s.put(cls, 5, "up", since(10, 0, 1), job="etcd-node")
    s.drop(cls, 5, "etcd_node_")
    return [_down(cls, 5, s.member(cls, 5)["ip"])]


@case("EtcdServerDown", "EtcdNoFailureTolerance")
def short_outage(s: Series, cls: str) -> list[Firing]:
    """Down for a moment, as in a rollout, and for longer some time before."""
    s.add_cluster(cls)
    s.put(cls, 3, "up", lambda minute: 0 if minute == 44 or 10 < minute < 20 else 1)
    return []


@case("EtcdNoFailureTolerance")
def quorum_lost(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    for seq in (2, 3):
        s.kill(cls, seq, 10)
    s.put(cls, 1, "etcd_server_has_leader", since(10, 0, 1))
    s.put(cls, 1, "etcd_server_is_leader", since(10, 0, 1))
    lost = f"{cls} has no quorum: {cls}-{{}} is missing (margin -1)"
    return [
        *(_down(cls, seq, s.member(cls, seq)["ip"]) for seq in (2, 3)),
        *(Firing("EtcdQuorumLost", seq, lost.format(seq)) for seq in (2, 3)),
        Firing("EtcdNoLeader", 1, f"{cls}-1 has no leader"),
    ]


@case("EtcdNotScraped")
def single_member_down(s: Series, cls: str) -> list[Firing]:
    """The only member is down, which is a loss of quorum."""
    s.add_cluster(cls, 1)
    s.kill(cls, 1, 10)
    return [
        _down(cls, 1, s.member(cls, 1)["ip"]),
        Firing("EtcdQuorumLost", 1, f"{cls} has no quorum: {cls}-1 is missing (margin -1)"),
    ]


@case()
def not_scraped(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.drop(cls, 3, "")
    return [
        Firing("EtcdNotScraped", 3, f"{cls}-3 is declared, but not scraped"),
        _no_tolerance(cls, 3),
    ]


@case()
def peer_disconnected(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    remote = {"Local": f"{cls}-id-2", "Remote": f"{cls}-id-3"}
    s.put(cls, 2, "etcd_network_active_peers", since(40, 0, 1), **remote)
    return [
        Firing(
            "EtcdPeerDisconnected",
            2,
            f"{cls}-2 is not connected to its peer {cls}-id-3, which is up",
            {"Remote": f"{cls}-id-3"},
        )
    ]


@case()
def member_missing(s: Series, cls: str) -> list[Firing]:
    """With etcd 3.5, only the node metrics have the number of members."""
    s.add_cluster(cls)
    for seq in (1, 2, 3):
        s.drop(cls, seq, "etcd_network_known_peers")
        s.put(cls, seq, "etcd_node_members", since(30, 2, 3))
    summary = f"{cls} has 2 members, fewer than declared (reported by {cls}-1)"
    return [Firing("EtcdMemberMissing", 1, summary)]


@case()
def member_unmanaged(s: Series, cls: str) -> list[Firing]:
    """Without node metrics, only the peers show the number of members."""
    s.add_cluster(cls)
    for seq in (1, 2, 3):
        s.drop(cls, seq, "etcd_node_members")
        remote = {"Local": f"{cls}-id-{seq}", "Remote": f"{cls}-id-4"}
        s.put(cls, seq, "etcd_network_known_peers", always(1), **remote)
        gone = remote | {"Remote": f"{cls}-id-5"}
        s.put(cls, seq, "etcd_network_known_peers", always(0), **gone)
    summary = f"{cls} has 4 members, more than declared (reported by {cls}-1)"
    return [Firing("EtcdMemberUnmanaged", 1, summary)]


@case("EtcdMemberMissing", "EtcdMemberUnmanaged")
def member_joining(s: Series, cls: str) -> list[Firing]:
    """The members differ from the inventory for a moment."""
    s.add_cluster(cls)
    for seq in (1, 2, 3):
        s.put(cls, seq, "etcd_node_members", since(43, 4, 3))
    return []


@case()
def learner_not_promoted(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.put(cls, 3, "etcd_server_is_learner", always(1))
    return [
        Firing("EtcdLearnerNotPromoted", 3, f"{cls}-3 is declared as a voter, but still a learner"),
        _no_tolerance(cls, 3),
    ]


@case("EtcdLearnerNotPromoted", "EtcdNoFailureTolerance")
def learner_down(s: Series, cls: str) -> list[Firing]:
    """A learner of the inventory is down, which does not affect the quorum."""
    s.add_cluster(cls, 4, learners=[4])
    s.kill(cls, 4, 20)
    return [_down(cls, 4, s.member(cls, 4)["ip"])]


@case("EtcdVersionUnmanaged")
def mixed_versions(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.drop(cls, 2, "etcd_server_version")
    s.put(cls, 2, "etcd_server_version", always(1), server_version="3.6.15")
    return [Firing("EtcdVersionSkew", 1, f"{cls} runs 2 versions of etcd")]


@case("EtcdVersionSkew")
def old_version(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls, version="3.5.35")
    summary = f"{cls}-{{}} runs etcd 3.5.35, not the declared version"
    return [
        Firing("EtcdVersionUnmanaged", seq, summary.format(seq), {"version": "3.5.35"})
        for seq in (1, 2, 3)
    ]


@case("EtcdRestartLoop", "EtcdLeaderChanges")
def restarted(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.put(cls, 2, "process_start_time_seconds", since(40, 2400, -86400))
    s.put(cls, 2, "etcd_server_leader_changes_seen_total", since(40, 1, 3))
    return [Firing("EtcdRestarted", 2, f"{cls}-2 restarted 4m 0s ago")]


@case("EtcdRestarted")
def restarted_earlier(s: Series, cls: str) -> list[Firing]:
    """Restarted a while ago."""
    s.add_cluster(cls)
    s.put(cls, 2, "process_start_time_seconds", since(30, 1800, -86400))
    return []


@case()
def restart_loop(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    starts = (20, 25, 30, 35, 40)
    s.put(
        *(cls, 2, "process_start_time_seconds"),
        lambda minute: max((60 * start for start in starts if start <= minute), default=-86400),
    )
    return [
        Firing("EtcdRestarted", 2, f"{cls}-2 restarted 4m 0s ago"),
        Firing("EtcdRestartLoop", 2, f"{cls}-2 restarted 5 times in 30 minutes"),
    ]


@case()
def crash_loop(s: Series, cls: str) -> list[Firing]:
    """etcd exits before it can be scraped; systemd counts the restarts."""
    s.add_cluster(cls, 5)
    s.kill(cls, 2, 5)
    s.put(cls, 2, "etcd_node_unit_restarts", growing(1, 0))
    return [
        _down(cls, 2, s.member(cls, 2)["ip"]),
        Firing("EtcdRestartLoop", 2, f"{cls}-2 restarted 30 times in 30 minutes"),
    ]


# ---- raft


@case()
def frequent_elections(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    for seq in (1, 2, 3):
        s.put(cls, seq, "etcd_server_leader_changes_seen_total", growing(1))
    summary = f"{cls}-{{}} saw 15 leader changes in 15 minutes"
    return [Firing("EtcdLeaderChanges", seq, summary.format(seq)) for seq in (1, 2, 3)]


@case("EtcdLeaderChanges")
def few_elections(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    for seq in (1, 2, 3):
        s.put(cls, seq, "etcd_server_leader_changes_seen_total", increments_at(35, 38, 41))
    return []


@case()
def proposals_fail(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.put(cls, 1, "etcd_server_proposals_failed_total", growing(2, 0))
    return [Firing("EtcdProposalsFailing", 1, f"10 proposals of {cls}-1 failed in 5 minutes")]


@case("EtcdProposalsFailing", "EtcdProposalsPending", "EtcdNetworkPeerRTSlow", "EtcdRaftLag")
def busy(s: Series, cls: str) -> list[Firing]:
    """A thousand writes a second, and a member that is scraped half a minute earlier."""
    s.add_cluster(cls)
    s.put(cls, 1, "etcd_server_proposals_failed_total", growing(1, 0))
    s.put(cls, 1, "etcd_server_proposals_pending", lambda minute: 500 if minute % 3 else 100)
    for seq, behind in ((1, 0), (2, 0), (3, 30_000)):
        for kind in ("committed", "applied"):
            metric = f"etcd_server_proposals_{kind}_total"
            s.put(cls, seq, metric, growing(60_000, 100_000 - behind))
    metric = "etcd_network_peer_round_trip_time_seconds"
    s.histogram(cls, 1, metric, 0.05, To=f"{cls}-id-2")
    return []


@case()
def proposals_pending(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.put(cls, 1, "etcd_server_proposals_pending", always(150))
    summary = f"{cls}-1 has had at least 150 pending proposals for 5 minutes"
    return [Firing("EtcdProposalsPending", 1, summary)]


@case()
def raft_lag(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.put(cls, 3, "etcd_server_proposals_applied_total", lambda minute: 1000 + 60 * min(minute, 10))
    return [Firing("EtcdRaftLag", 3, f"{cls}-3 is 2040 entries behind its cluster")]


@case()
def slow_peer(s: Series, cls: str) -> list[Firing]:
    """The connection to one of two peers is slow."""
    s.add_cluster(cls)
    metric = "etcd_network_peer_round_trip_time_seconds"
    s.histogram(cls, 1, metric, 0.2, To=f"{cls}-id-2")
    summary = f"The round trip from {cls}-1 to its slowest peer takes 246.4ms (p95)"
    return [Firing("EtcdNetworkPeerRTSlow", 1, summary)]


# ---- requests


@case("EtcdRequestsFailingMany")
def some_requests_fail(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.handled(cls, 1, "Put", "OK", 97)
    s.handled(cls, 1, "Put", "Unavailable", 3)
    summary = f"3.0 % of Put requests to {cls}-1 fail"
    return [Firing("EtcdRequestsFailing", 1, summary, {"grpc_method": "Put"})]


@case("EtcdRequestsFailing")
def many_requests_fail(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.handled(cls, 2, "Put", "ResourceExhausted", 60)
    summary = f"50.0 % of Put requests to {cls}-2 fail"
    return [Firing("EtcdRequestsFailingMany", 2, summary, {"grpc_method": "Put"})]


@case("EtcdRequestsFailing", "EtcdRequestsFailingMany", "EtcdRequestsSlow", "EtcdAuthFailures")
def usual_errors(s: Series, cls: str) -> list[Firing]:
    """Few failures, ended watches, client errors, and slow logins and defragmentations."""
    s.add_cluster(cls)
    s.handled(cls, 1, "Txn", "Unavailable", 1)
    s.handled(cls, 1, "Watch", "Unavailable", 100, "bidi_stream")
    s.handled(cls, 1, "Put", "NotFound", 100)
    s.handled(cls, 1, "Authenticate", "InvalidArgument", 2)
    metric = "grpc_server_handling_seconds"
    for method in ("Authenticate", "Defragment"):
        s.histogram(cls, 1, metric, 2, grpc_method=method, grpc_type="unary")
    s.histogram(cls, 1, metric, 0.06, grpc_method="Range", grpc_type="unary")
    s.histogram(cls, 1, metric, 2, grpc_method="Snapshot", grpc_type="server_stream")
    return []


@case()
def slow_requests(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    metric = "grpc_server_handling_seconds"
    s.histogram(cls, 1, metric, 0.3, grpc_method="Txn", grpc_type="unary")
    labels = {"grpc_method": "Txn"}
    return [Firing("EtcdRequestsSlow", 1, f"Txn requests to {cls}-1 take 509.4ms (p99)", labels)]


@case()
def basic_metrics(s: Series, cls: str) -> list[Firing]:
    """etcd 3.7 with `metrics: basic`."""
    s.add_cluster(cls)
    s.drop(cls, 1, "grpc_server_handling_seconds")
    metric = "etcd_server_request_duration_seconds"
    s.histogram(cls, 1, metric, 0.3, type="Range", success="true")
    s.histogram(cls, 1, metric, 2, type="Compaction", success="true")
    labels = {"grpc_method": "Range"}
    return [Firing("EtcdRequestsSlow", 1, f"Range requests to {cls}-1 take 509.4ms (p99)", labels)]


@case()
def logins_rejected(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.handled(cls, 1, "Authenticate", "InvalidArgument", 3)
    s.handled(cls, 1, "Range", "PermissionDenied", 2)
    summary = f"{cls}-1 rejected 10 logins or requests in 2 minutes"
    return [Firing("EtcdAuthFailures", 1, summary)]


# ---- the database

_SIZE, _IN_USE = "etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes"


def _quota_full(cls: str, seq: int, usage: str) -> Firing:
    summary = f"The database of {cls}-{seq} uses {usage} of its quota"
    return Firing("EtcdQuotaFull", seq, summary)


def _nospace(cls: str, seq: int, usage: str) -> Firing:
    summary = f"{cls}-{seq} is out of space ({usage} of its quota): {cls} refuses writes"
    return Firing("EtcdAlarmNospace", seq, summary)


def _sized(s: Series, cls: str, seq: int, usage: float) -> None:
    for metric in (_SIZE, _IN_USE):
        s.put(cls, seq, metric, always(usage * QUOTA))


@case("EtcdAlarmNospace", "EtcdQuotaFillsSoon")
def quota_nearly_full(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    _sized(s, cls, 2, 0.998)
    return [_quota_full(cls, 2, "99.8%")]


@case("EtcdQuotaFull", "EtcdQuotaFillsSoon")
def quota_sufficient(s: Series, cls: str) -> list[Firing]:
    """Usage below 90 %, a small database that grows, and a member without a quota."""
    s.add_cluster(cls)
    _sized(s, cls, 1, 0.899)
    for metric in (_SIZE, _IN_USE):
        s.put(cls, 2, metric, growing(QUOTA / 500, QUOTA / 10))
    s.put(cls, 3, "etcd_server_quota_backend_bytes", always(0))
    return []


@case()
def quota_fills_soon(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    for metric in (_SIZE, _IN_USE):
        s.put(cls, 1, metric, growing(QUOTA / 250, QUOTA / 2))
    summary = f"The database of {cls}-1 uses 67.6% of its quota and will be full within a day"
    return [Firing("EtcdQuotaFillsSoon", 1, summary)]


@case()
def quota_full(s: Series, cls: str) -> list[Firing]:
    """etcd 3.5 has no metric for alarms."""
    s.add_cluster(cls)
    _sized(s, cls, 1, 1)
    return [_quota_full(cls, 1, "100%"), _nospace(cls, 1, "100%")]


@case()
def nospace_alarm(s: Series, cls: str) -> list[Firing]:
    """Defragmented, but not disarmed. The member that raised the alarm has lost its metric."""
    s.add_cluster(cls)
    _sized(s, cls, 3, 0.1)
    for seq in (1, 3):
        which = {"server_id": f"{cls}-id-2", "alarm_type": "NOSPACE"}
        s.put(cls, seq, "etcd_debugging_server_alarms", always(2), **which)
    s.handled(cls, 3, "Put", "ResourceExhausted", 1)
    return [_nospace(cls, 3, "10%")]


@case("EtcdAlarmNospace", "EtcdAlarmCorrupt")
def alarm_disarmed(s: Series, cls: str) -> list[Firing]:
    """The metric of a NOSPACE alarm that was raised twice stays; another request was rejected."""
    s.add_cluster(cls)
    _sized(s, cls, 3, 0.1)
    which = {"server_id": f"{cls}-id-2", "alarm_type": "NOSPACE"}
    s.put(cls, 1, "etcd_debugging_server_alarms", since(30, 1, 2), **which)
    which["alarm_type"] = "CORRUPT"
    s.put(cls, 2, "etcd_debugging_server_alarms", since(30, 0, 1), **which)
    s.handled(cls, 3, "Put", "InvalidArgument", 1)
    return []


@case()
def corrupt_alarm(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    for seq in (1, 2, 3):
        which = {"server_id": f"{cls}-id-3", "alarm_type": "CORRUPT"}
        s.put(cls, seq, "etcd_debugging_server_alarms", always(1), **which)
    return [Firing("EtcdAlarmCorrupt", 3, f"{cls} reports corrupt data: check {cls}-3")]


@case()
def data_loss(s: Series, cls: str) -> list[Firing]:
    """With etcd 3.5, only its responses report corrupt data."""
    s.add_cluster(cls)
    s.handled(cls, 1, "Txn", "DataLoss", 10)
    labels = {"grpc_method": "Txn"}
    return [
        Firing("EtcdAlarmCorrupt", 1, f"{cls} reports corrupt data: check {cls}-1"),
        Firing("EtcdRequestsFailingMany", 1, f"100.0 % of Txn requests to {cls}-1 fail", labels),
    ]


@case()
def fragmented(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.put(cls, 1, _SIZE, always(1e9))
    s.put(cls, 1, _IN_USE, always(3e8))
    return [Firing("EtcdFragmentation", 1, f"70% of the database of {cls}-1 is free space")]


@case("EtcdFragmentation")
def small_database(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.put(cls, 1, _SIZE, always(1e8))
    s.put(cls, 1, _IN_USE, always(1e7))
    s.put(cls, 2, _SIZE, always(1e9))
    s.put(cls, 2, _IN_USE, always(6e8))
    return []


# ---- the disk

_FSYNC = "etcd_disk_wal_fsync_duration_seconds"
_COMMIT = "etcd_disk_backend_commit_duration_seconds"
_APPLY = "etcd_server_apply_duration_seconds"


@case("EtcdWalFsyncStalled", "EtcdBackendCommitSlow")
def slow_disk(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.histogram(cls, 1, _FSYNC, 0.3)
    s.histogram(cls, 1, _COMMIT, 0.2)
    s.histogram(cls, 2, _FSYNC, 0.03)
    s.histogram(cls, 2, _COMMIT, 0.3)
    s.histogram(cls, 3, _APPLY, 0.1, op="Put", success="true")
    return [
        Firing("EtcdWalFsyncSlow", 1, f"WAL fsync on {cls}-1 takes 499.2ms (p95)"),
        Firing("EtcdBackendCommitSlow", 2, f"Backend commits on {cls}-2 take 499.2ms (p95)"),
        Firing("EtcdApplySlow", 3, f"Applying an entry on {cls}-3 takes 246.4ms (p95)"),
    ]


@case("EtcdWalFsyncSlow", "EtcdApplySlow")
def stalled_disk(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.histogram(cls, 1, _FSYNC, 1)
    s.histogram(cls, 2, _FSYNC, 0.03)
    s.histogram(cls, 2, _APPLY, 0.05, op="Put", success="true")
    summary = f"WAL fsync on {cls}-1 takes 1.971s (p95)"
    return [Firing("EtcdWalFsyncStalled", 1, summary)]


_FREE = "etcd_node_data_free_bytes"


def _free(cls: str, seq: int, percent: str) -> str:
    return f"{percent} % of the data disk of {cls}-{seq} is free"


@case("EtcdDiskFull")
def disk_filling(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.put(cls, 1, _FREE, always(10e9))
    s.put(cls, 2, _FREE, growing(-2e8, 35e9))
    return [
        Firing("EtcdDiskFilling", 1, _free(cls, 1, "10")),
        Firing("EtcdDiskFilling", 2, _free(cls, 2, "26")),
    ]


@case("EtcdDiskFilling")
def disk_full(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    s.put(cls, 1, _FREE, always(3e9))
    return [Firing("EtcdDiskFull", 1, _free(cls, 1, "3.0"))]


# ---- node metrics


@case()
def node_metrics_missing(s: Series, cls: str) -> list[Firing]:
    """One exporter is down, and the metrics of another node are outdated."""
    s.add_cluster(cls)
    s.put(cls, 1, "up", always(0), job="etcd-node")
    s.drop(cls, 1, "etcd_node_")
    s.put(cls, 2, "etcd_node_written_timestamp_seconds", always(1200))
    summary = f"The node metrics of {cls}-{{}} are missing or outdated"
    return [Firing("EtcdNodeMetricsMissing", seq, summary.format(seq)) for seq in (1, 2)]


@case()
def certificates_expire(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    for seq, days in enumerate((20, 5, 7.5), 1):
        s.expires(cls, seq, days, certificate="server")
    s.expires(cls, 1, 50, certificate="ca", number="1")
    s.expires(cls, 1, 5000, certificate="ca", number="2")
    certificate = f"The certificate of {cls}-{{}} expires in {{}} days"
    return [
        Firing("EtcdCertificateExpires", 1, certificate.format(1, "20.0")),
        Firing("EtcdCertificateExpiresNow", 2, certificate.format(2, "5.0")),
        Firing("EtcdCertificateExpires", 3, certificate.format(3, "7.5")),
        Firing("EtcdCaExpires", 1, f"A CA trusted by {cls}-1 expires in 50.0 days"),
    ]


@case()
def clock_skew(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    for seq, skew in ((1, 3), (2, -3)):
        s.put(cls, seq, "etcd_node_time_seconds", growing(60, skew))
    s.put(cls, 3, "etcd_node_clock_synchronized", always(0))
    summary = f"The clock of {cls}-{{}} differs from the monitor's by 3.0 s"
    return [
        Firing("EtcdClockSkew", 1, summary.format(1)),
        Firing("EtcdClockSkew", 2, summary.format(2)),
        Firing("EtcdClockUnsynchronized", 3, f"The clock of {cls}-3 is not synchronized"),
    ]


def _membership(s: Series, cls: str, seq: int, state: str) -> None:
    s.drop(cls, seq, "etcd_node_membership")
    s.put(cls, seq, "etcd_node_membership", always(1), state=state)


def _membership_lost(cls: str, seq: int, state: str) -> Firing:
    summary = f"{cls}-{seq} is no longer a member: {state}"
    return Firing("EtcdMembershipLost", seq, summary, {"state": state})


@case()
def node_modified(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    _membership(s, cls, 1, "lost")
    _membership(s, cls, 2, "removed")
    s.put(cls, 1, "etcd_node_files_changed_by_hand", since(35, 1))
    s.put(cls, 1, "etcd_node_restart_pending", since(10, 1))
    pending = f"{cls}-1 needs a restart to apply its configuration"
    return [
        _membership_lost(cls, 1, "lost"),
        _membership_lost(cls, 2, "removed"),
        Firing("EtcdFilesModified", 1, f"Files of {cls}-1 were modified by hand"),
        Firing("EtcdRestartPending", 1, pending),
    ]


_TAKEN, _VERIFIED = (f"etcd_node_backup_{what}_timestamp_seconds" for what in ("taken", "verified"))


def _backups(s: Series, cls: str, taken: float, verified: float, *, up: bool) -> None:
    values = {_TAKEN: taken, _VERIFIED: verified, "etcd_node_backup_target_up": up}
    for metric, value in values.items():
        s.put(cls, 1, metric, always(value), target="offsite")
    s.put(cls, 1, "etcd_node_backup_interval_seconds", always(120))
    s.put(cls, 1, "etcd_node_backup_verify_interval_seconds", always(3600))


@case()
def backups_fail(s: Series, cls: str) -> list[Firing]:
    s.add_cluster(cls)
    _backups(s, cls, -100, -2 * 3600 - 86400, up=False)
    s.put(cls, 1, "etcd_node_backup_free_bytes", always(0))
    s.put(cls, 1, "etcd_node_backup_room_bytes", always(1e9), mount="/")
    s.put(cls, 1, "etcd_node_backup_planned_bytes", always(1e9 + 1), mount="/")
    outgrown = f"The backups of {cls}-1 will not fit on the disk /"
    target = {"target": "offsite"}
    verification = f"No recent backup in target offsite was verified by a restore, says {cls}-1"
    return [
        Firing("EtcdBackupOld", 1, f"{cls}-1 finds no recent backup in target offsite", target),
        Firing("EtcdBackupUnverified", 1, verification, target),
        Firing("EtcdBackupTargetDown", 1, f"{cls}-1 cannot back up to the target offsite", target),
        Firing("EtcdBackupSpaceLow", 1, f"{cls}-1 has too little free space to take a backup"),
        Firing("EtcdBackupsOutgrowDisk", 1, outgrown, {"mount": "/"}),
    ]


@case()
def backups_ahead(s: Series, cls: str) -> list[Firing]:
    """A date in the future does not count as recent."""
    s.add_cluster(cls)
    _backups(s, cls, 1e7, 1e7, up=True)
    target = {"target": "offsite"}
    verification = f"No recent backup in target offsite was verified by a restore, says {cls}-1"
    return [
        Firing("EtcdBackupOld", 1, f"{cls}-1 finds no recent backup in target offsite", target),
        Firing("EtcdBackupUnverified", 1, verification, target),
    ]


def _defrag_timer(s: Series, cls: str, seq: int, failures: Value, checked: Value) -> None:
    s.put(cls, seq, "etcd_node_defrag_failures", failures)
    s.put(cls, seq, "etcd_node_defrag_checked_timestamp_seconds", checked)


@case()
def defrag_fails(s: Series, cls: str) -> list[Firing]:
    """One timer fails and one has stopped. The third was postponed for a while."""
    s.add_cluster(cls)
    _defrag_timer(s, cls, 1, always(3), growing(60))
    _defrag_timer(s, cls, 2, always(0), always(-1800))
    _defrag_timer(s, cls, 3, since(20, 1), growing(60))
    summary = f"The timer of etcd_defrag does not get its work done on {cls}"
    return [Firing("EtcdDefragFailing", seq, f"{summary}-{seq}") for seq in (1, 2)]


@case(
    "EtcdDefragFailing",
    "EtcdCertificateExpires",
    "EtcdCertificateExpiresNow",
    "EtcdCaExpires",
    "EtcdClockSkew",
    "EtcdClockUnsynchronized",
    "EtcdMembershipLost",
    "EtcdFilesModified",
    "EtcdRestartPending",
    "EtcdDiskFilling",
    "EtcdBackupOld",
    "EtcdBackupUnverified",
    "EtcdBackupTargetDown",
    "EtcdBackupSpaceLow",
    "EtcdBackupsOutgrowDisk",
)
def within_limits(s: Series, cls: str) -> list[Firing]:
    """All node metrics are just within their limits, or exceeded them only for a moment."""
    s.add_cluster(cls)
    s.expires(cls, 1, 31, certificate="server")
    s.expires(cls, 1, 91, certificate="ca", number="1")
    s.put(cls, 1, "etcd_node_time_seconds", growing(60, 1))
    s.put(cls, 1, "etcd_node_clock_synchronized", since(35, 0, 1))
    _membership(s, cls, 1, "joining")
    s.put(cls, 1, "etcd_node_files_changed_by_hand", since(42, 1))
    s.put(cls, 1, "etcd_node_restart_pending", since(20, 1))
    s.put(cls, 1, _FREE, always(16e9))
    _backups(s, cls, 2640 - 2 * 120 - 1800, 2640 - 2 * 3600 - 86400, up=True)
    _defrag_timer(s, cls, 1, always(0), growing(60, -1800))
    s.put(cls, 1, "etcd_node_backup_free_bytes", always(4 * 5e7 + 128 * 1024**2))
    for bound in ("room", "planned"):
        s.put(cls, 1, f"etcd_node_backup_{bound}_bytes", always(1e9), mount="/")
    return []
