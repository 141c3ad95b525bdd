"""The three dashboards: all clusters, one cluster, one instance."""

from __future__ import annotations

from etcd_component.monitoring.dashboards import panels
from etcd_component.monitoring.dashboards.shape import Board, Row

_AVAILABILITY = "Availability"
_MEMBERS = "Members"
_CAPACITY = "Capacity and expiry"
_LATENCY = "Latency"
_LOAD = "Load"
_DATA = "Data"
_ERRORS = "Errors"
_RESOURCES = "Resources"

OVERVIEW = Board(
    "etcd-clusters",
    "etcd: all clusters",
    (
        Row.of(
            _AVAILABILITY,
            [panels.MARGIN, panels.LEADERLESS, panels.ALERTS_OF_CLUSTERS, panels.DOWN],
        ),
        Row.of(_MEMBERS, [panels.MEMBERS], [panels.BLIND, panels.LAG, panels.DIFFERS]),
        Row.of(
            _CAPACITY,
            [
                panels.QUOTA.by_cluster("max"),
                panels.QUOTA_DAYS.by_cluster("min"),
                panels.CERTIFICATES.by_cluster("min"),
                panels.DISK.by_cluster("min"),
            ],
        ),
        Row.of(
            _LATENCY,
            [panels.FSYNC.by_cluster("max"), panels.PEER.by_cluster("max"), panels.LEADER_CHANGES],
        ),
        Row.of(
            _LOAD,
            [
                panels.READS.by_cluster("sum"),
                panels.WRITES.by_cluster("max"),
                panels.SIZE.by_cluster("max"),
            ],
        ),
    ),
    ("cls",),
)

CLUSTER = Board(
    "etcd-cluster",
    "etcd: one cluster",
    (
        Row.of(
            _AVAILABILITY,
            [panels.MARGIN, panels.VOTERS, panels.ALERTS, panels.DOWN],
            [panels.LEADERLESS, panels.BLIND, panels.ALARMS],
        ),
        Row.of(
            _MEMBERS,
            [panels.MEMBERS],
            [panels.LEADER, panels.PEERS, panels.LAG],
            [panels.AGE, panels.VERSIONS, panels.DIFFERS],
        ),
        Row.of(
            _CAPACITY,
            [panels.QUOTA, panels.QUOTA_DAYS, panels.FRAGMENTATION],
            [panels.CERTIFICATES, panels.DISK],
        ),
        Row.of(
            _LATENCY,
            [panels.FSYNC, panels.COMMIT, panels.APPLY],
            [panels.PEER, panels.LEADER_CHANGES],
        ),
        Row.of(
            _LOAD,
            [panels.READS, panels.WRITES, panels.REQUESTS],
            [panels.PROPOSALS, panels.WATCHERS, panels.LEASES, panels.TRAFFIC],
        ),
        Row.of(_DATA, [panels.SIZE, panels.KEYS, panels.REVISIONS]),
        Row.of(_ERRORS, [panels.LOGINS, panels.FORBIDDEN, panels.FAILED]),
        Row.of(_RESOURCES, [panels.MEMORY, panels.CPU, panels.FILES, panels.PEER_TRAFFIC]),
    ),
    ("cls",),
)

INSTANCE = Board(
    "etcd-instance",
    "etcd: one instance",
    (
        Row.of(
            _AVAILABILITY,
            [panels.DOWN, panels.BLIND, panels.LEADER, panels.ALERTS],
            [panels.PEERS, panels.LAG, panels.AGE, panels.ALARMS],
        ),
        Row.of(
            _CAPACITY,
            [panels.QUOTA, panels.QUOTA_DAYS, panels.FRAGMENTATION],
            [panels.DIFFERS, panels.CERTIFICATES, panels.DISK],
        ),
        Row.of(
            _LATENCY,
            [panels.FSYNC_QUANTILES, panels.COMMIT_QUANTILES, panels.EACH_PEER],
            [panels.APPLY, panels.PROPOSALS],
        ),
        Row.of(
            _LOAD,
            [panels.METHODS, panels.TRAFFIC],
            [panels.READS, panels.WRITES, panels.WATCHERS, panels.LEASES],
        ),
        Row.of(_DATA, [panels.SIZE, panels.KEYS, panels.REVISIONS]),
        Row.of(_ERRORS, [panels.LOGINS, panels.FORBIDDEN, panels.FAILED]),
        Row.of(
            _RESOURCES,
            [panels.MEMORY, panels.CPU, panels.FILES],
            [panels.GOROUTINES, panels.PEER_TRAFFIC],
        ),
    ),
    ("cls", "ins"),
)

BOARDS = (OVERVIEW, CLUSTER, INSTANCE)
