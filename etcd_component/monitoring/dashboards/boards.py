"""The layout of the three dashboards: for all clusters, for one cluster, and for one instance."""

from etcd_component.monitoring.dashboards import panels
from etcd_component.monitoring.dashboards.shape import Board

OVERVIEW = Board(
    "etcd-clusters",
    "etcd: all clusters",
    {
        "Availability": [[panels.MARGIN, panels.HAS_LEADER, panels.ALERTS_OF_CLUSTERS, panels.UP]],
        "Members": [[panels.MEMBERS], [panels.SEES_LEADER, panels.LAG, panels.DIFFERS]],
        "Capacity and expiry": [
            [
                panels.QUOTA.by_cluster("max"),
                panels.QUOTA_DAYS.by_cluster("min"),
                panels.CERTIFICATES.by_cluster("min"),
                panels.DISK.by_cluster("min"),
            ]
        ],
        "Latency": [
            [panels.FSYNC.by_cluster("max"), panels.PEER.by_cluster("max"), panels.LEADER_CHANGES]
        ],
        "Load": [
            [
                panels.READS.by_cluster("sum"),
                panels.WRITES.by_cluster("max"),
                panels.SIZE.by_cluster("max"),
            ]
        ],
    },
    ("cls",),
)

CLUSTER = Board(
    "etcd-cluster",
    "etcd: one cluster",
    {
        "Availability": [
            [panels.MARGIN, panels.VOTERS, panels.ALERTS, panels.UP],
            [panels.HAS_LEADER, panels.SEES_LEADER, panels.ALARMS],
        ],
        "Members": [
            [panels.MEMBERS],
            [panels.LEADER, panels.PEERS, panels.LAG],
            [panels.AGE, panels.VERSIONS, panels.DIFFERS],
        ],
        "Capacity and expiry": [
            [panels.QUOTA, panels.QUOTA_DAYS, panels.FRAGMENTATION],
            [panels.CERTIFICATES, panels.DISK],
        ],
        "Latency": [
            [panels.FSYNC, panels.COMMIT, panels.APPLY],
            [panels.PEER, panels.LEADER_CHANGES],
        ],
        "Load": [
            [panels.READS, panels.WRITES, panels.REQUESTS],
            [panels.PROPOSALS, panels.WATCHERS, panels.LEASES, panels.TRAFFIC],
        ],
        "Data": [[panels.SIZE, panels.KEYS, panels.REVISIONS]],
        "Errors": [[panels.LOGINS, panels.FORBIDDEN, panels.FAILED]],
        "Resources": [[panels.MEMORY, panels.CPU, panels.FILES, panels.PEER_TRAFFIC]],
    },
    ("cls",),
)

INSTANCE = Board(
    "etcd-instance",
    "etcd: one instance",
    {
        "Availability": [
            [panels.UP, panels.SEES_LEADER, panels.LEADER, panels.ALERTS],
            [panels.PEERS, panels.LAG, panels.AGE, panels.ALARMS],
        ],
        "Capacity and expiry": [
            [panels.QUOTA, panels.QUOTA_DAYS, panels.FRAGMENTATION],
            [panels.DIFFERS, panels.CERTIFICATES, panels.DISK],
        ],
        "Latency": [
            [panels.FSYNC_QUANTILES, panels.COMMIT_QUANTILES, panels.EACH_PEER],
            [panels.APPLY, panels.PROPOSALS],
        ],
        "Load": [
            [panels.METHODS, panels.TRAFFIC],
            [panels.READS, panels.WRITES, panels.WATCHERS, panels.LEASES],
        ],
        "Data": [[panels.SIZE, panels.KEYS, panels.REVISIONS]],
        "Errors": [[panels.LOGINS, panels.FORBIDDEN, panels.FAILED]],
        "Resources": [
            [panels.MEMORY, panels.CPU, panels.FILES],
            [panels.GOROUTINES, panels.PEER_TRAFFIC],
        ],
    },
    ("cls", "ins"),
)

BOARDS = (OVERVIEW, CLUSTER, INSTANCE)
