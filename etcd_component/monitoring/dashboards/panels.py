"""The panels of all dashboards, by subject.

The order is that of an investigation: availability, members, capacity, and only then latency, load
and resources.
"""

from __future__ import annotations

from etcd_component.monitoring.dashboards.shape import Colour, Kind, Needs, Panel, Query, Unit

_YES = ("no", "yes")


def _panel(
    title: str,
    description: str,
    unit: Unit,
    expr: str,
    legend: str = "{{ins}}",
    value_names: tuple[str, ...] = (),
) -> Panel:
    return Panel(title, description, unit, (Query(expr, legend, value_names=value_names),))


_ZERO = "sum by (cls, ins) (etcd_up{$selector} == 1) * 0"


def _or_zero(rule: str) -> str:
    """A latency, or 0 while there are no requests to measure."""
    # Neither side has a metric name: VictoriaMetrics would show two series for one member.
    return f"max by (cls, ins) ({rule}{{$selector}}) or {_ZERO}"


# ---- Availability

MARGIN = _panel(
    "Failure tolerance",
    "Voters that may still fail. At 0, one more failure stops all writes. Below 0 there is no"
    " quorum. A cluster with one member is always at 0.",
    Unit.COUNT,
    "etcd:cls:quorum_margin{$selector}",
    "{{cls}}",
).replace(
    kind=Kind.STAT,
    thresholds=((0, Colour.WARNING), (1, Colour.OK)),
    base_colour=Colour.CRITICAL,
)

VOTERS = Panel(
    "Voters",
    "Voters up must not fall below the quorum. Fewer than declared: a voter is missing.",
    Unit.COUNT,
    (
        Query("etcd:cls:voters_declared{$selector}", "declared"),
        Query("etcd:cls:voters_up{$selector}", "up"),
        Query("etcd:cls:quorum{$selector}", "quorum"),
    ),
)

LEADERLESS = _panel(
    "Clusters without a leader",
    "1: the cluster has no leader, so writes fail. Normal for a moment after a leader was lost; if"
    " it lasts, there is no quorum.",
    Unit.COUNT,
    "sum by (cls) (etcd_server_is_leader{$selector}) < bool 1"
    " or count by (cls) (etcd_up{$selector}) > bool 0",
    "{{cls}}",
    value_names=("has a leader", "no leader"),
).replace(kind=Kind.STAT, thresholds=((1, Colour.CRITICAL),))

# INFO alerts, such as a restart, do not endanger a cluster.
_FIRING = 'ALERTS{alertstate="firing",severity=~"CRIT|WARN",$selector}'

ALERTS_OF_CLUSTERS = _panel(
    "Firing alerts",
    "Alerts of severity CRIT and WARN. Each has a runbook section in docs/alerts.md.",
    Unit.COUNT,
    f"count by (cls) ({_FIRING}) or sum by (cls) (etcd_up{{$selector}}) * 0",
    "{{cls}}",
).replace(kind=Kind.STAT, thresholds=((1, Colour.CRITICAL),))

ALERTS = _panel(
    "Firing alerts",
    "Alerts of severity CRIT and WARN. Each has a runbook section in docs/alerts.md.",
    Unit.COUNT,
    f"count by (cls, alertname, ins) ({_FIRING})"
    " or on (cls)"
    ' label_replace(sum by (cls) (etcd_up{$selector}) * 0, "alertname", "none", "", "")',
    "{{alertname}} {{ins}}",
).replace(kind=Kind.STAT, thresholds=((1, Colour.CRITICAL),))

ALARMS = _panel(
    "etcd alarms",
    "NOSPACE: the quota is used up, and only reads and deletes work. CORRUPT: the members' data"
    " differ. Exported by etcd 3.6 and newer.",
    Unit.COUNT,
    "sum by (cls, alarm_type) (etcd_debugging_server_alarms{$selector})"
    " or on (cls)"
    ' label_replace(sum by (cls) (etcd_up{$selector}) * 0, "alarm_type", "none", "", "")',
    "{{alarm_type}}",
).replace(kind=Kind.STAT, thresholds=((1, Colour.CRITICAL),))

# ---- Members

DOWN = _panel(
    "Members down",
    "1: the metrics of the member cannot be scraped.",
    Unit.COUNT,
    "1 - etcd_up{$selector}",
    value_names=("up", "down"),
).replace(kind=Kind.TIMELINE, thresholds=((1, Colour.CRITICAL),))

LEADER = _panel(
    "Leader",
    "1: the member is the leader. Leadership moves when the leader restarts, is too slow, or loses"
    " its network.",
    Unit.COUNT,
    "etcd_server_is_leader{$selector}",
    value_names=("follower", "leader"),
).replace(kind=Kind.TIMELINE, thresholds=((1, Colour.OK),), base_colour=Colour.NEUTRAL)

BLIND = _panel(
    "Members without a leader",
    "1: the member sees no leader and serves no requests. Its network is partitioned, or the"
    " cluster has no quorum.",
    Unit.COUNT,
    "1 - etcd_server_has_leader{$selector}",
    value_names=("sees a leader", "no leader"),
).replace(kind=Kind.TIMELINE, thresholds=((1, Colour.CRITICAL),))

PEERS = _panel(
    "Connected peers",
    "Normally the number of members less one. A member with fewer is partitioned, or a peer is"
    " down.",
    Unit.COUNT,
    "sum by (ins) (etcd_network_active_peers{$selector})",
).replace(needs=Needs.PEERS)

LAG = _panel(
    "Replication lag (entries)",
    "Committed entries that the member has not applied: the minimum of the last five minutes."
    " Members are scraped at different moments, so under load it is rarely 0. A line that rises and"
    " stays up is a member that cannot keep up.",
    Unit.COUNT,
    "min_over_time(etcd:ins:raft_lag{$selector}[5m])",
)

VERSIONS = _panel(
    "Members by version",
    "One line, except during an upgrade or downgrade.",
    Unit.COUNT,
    "count by (server_version) (etcd_server_version{$selector})",
    "{{server_version}}",
)

AGE = _panel(
    "Uptime",
    "Falls to 0 at each restart.",
    Unit.AGE,
    "etcd:ins:age{$selector}",
)

DIFFERS = Panel(
    "Drift from the stack",
    "All 0 without drift; `etcd-cluster status` shows the details. The next `pulumi up` applies a"
    " pending restart.",
    Unit.COUNT,
    (
        Query(
            'sum by (cls, ins) (etcd_node_membership{state!="joined",$selector})'
            " or sum by (cls, ins) (etcd_node_unit_active{$selector}) * 0",
            "{{ins}} is not a member",
        ),
        Query(
            "1 - min by (cls, ins) (etcd_node_unit_active{$selector})",
            "{{ins}} is not running",
        ),
        Query(
            "max by (cls, ins) (etcd_node_files_changed_by_hand{$selector})",
            "{{ins}} has modified files",
        ),
        Query(
            "max by (cls, ins) (etcd_node_restart_pending{$selector})",
            "{{ins}} needs a restart",
        ),
    ),
    needs=Needs.EXPORTER,
)

MEMBERS = Panel(
    "Members",
    "One row for each instance. Its name links to its dashboard.",
    Unit.COUNT,
    (
        Query("max by (cls, ins) (etcd_up{$selector})", "up", value_names=_YES),
        Query("max by (cls, ins) (etcd_server_is_leader{$selector})", "leader", value_names=_YES),
        Query("max by (cls, ins) (etcd_server_is_learner{$selector})", "learner", value_names=_YES),
        Query(f"max by (cls, ins) ({LAG.queries[0].expr})", "lag (entries)"),
        Query("max by (cls, ins) (etcd:ins:age{$selector})", "uptime", Unit.AGE),
        Query(
            "max by (cls, ins) (etcd:ins:wal_fsync_rt_p95_5m{$selector})",
            "WAL fsync (p95)",
            Unit.SECONDS,
        ),
        Query("max by (cls, ins) (etcd:ins:quota_usage{$selector})", "quota used", Unit.SHARE),
        Query(
            "max by (cls, ins) (etcd:ins:certificate_days_left{$selector})",
            "certificate expires in",
            Unit.DAYS,
        ),
    ),
    kind=Kind.TABLE,
)

# ---- Capacity and expiry

QUOTA = _panel(
    "Quota used",
    "At 100 % the cluster refuses writes. Compact and defragment, then delete keys or raise the"
    " quota.",
    Unit.SHARE,
    "etcd:ins:quota_usage{$selector}",
).replace(thresholds=((0.8, Colour.WARNING), (0.9, Colour.CRITICAL)))

QUOTA_DAYS = _panel(
    "Days until the quota is full",
    "Extrapolated from the last six hours. 365 means a year or more, or no growth.",
    Unit.DAYS,
    "clamp_max("
    "(etcd_server_quota_backend_bytes{$selector} - etcd_mvcc_db_total_size_in_bytes{$selector})"
    " / clamp_min(deriv(etcd_mvcc_db_total_size_in_bytes{$selector}[6h]), 1) / 86400, 365)",
).replace(thresholds=((4, Colour.WARNING), (14, Colour.OK)), base_colour=Colour.CRITICAL)

CERTIFICATES = Panel(
    "Days until certificates expire",
    "`pulumi up` renews a member's certificate in its last year. To replace the CA, see"
    " docs/operations/certificates.md.",
    Unit.DAYS,
    (
        Query("etcd:ins:certificate_days_left{$selector}", "{{ins}}"),
        Query("etcd:ins:ca_days_left{$selector}", "{{ins}} CA"),
    ),
    thresholds=((14, Colour.WARNING), (60, Colour.OK)),
    base_colour=Colour.CRITICAL,
    needs=Needs.EXPORTER,
)

DISK = _panel(
    "Free disk space",
    "Of the file system that holds the data directory. A full disk stops the member.",
    Unit.SHARE,
    "etcd_node_data_free_bytes{$selector} / etcd_node_data_size_bytes{$selector}",
).replace(
    thresholds=((0.1, Colour.WARNING), (0.2, Colour.OK)),
    base_colour=Colour.CRITICAL,
    needs=Needs.EXPORTER,
)

FRAGMENTATION = _panel(
    "Fragmentation",
    "Free pages in the database file, which a defragmentation returns to the disk. etcd reuses"
    " them, so a high value alone is harmless.",
    Unit.SHARE,
    "etcd:ins:fragmentation{$selector}",
)

# ---- Latency

FSYNC = _panel(
    "WAL fsync (p95)",
    "Every write waits for it. Above 10 ms the disk is slow for etcd; above 50 ms leaders are lost."
    " 0 without writes.",
    Unit.SECONDS,
    _or_zero("etcd:ins:wal_fsync_rt_p95_5m"),
).replace(thresholds=((0.01, Colour.WARNING), (0.05, Colour.CRITICAL)))

COMMIT = _panel(
    "Backend commit (p95)",
    "Should stay below 25 ms. High together with WAL fsync: a slow disk. High alone: a large"
    " database or large batches.",
    Unit.SECONDS,
    _or_zero("etcd:ins:backend_commit_rt_p95_5m"),
).replace(thresholds=((0.025, Colour.WARNING), (0.25, Colour.CRITICAL)))

APPLY = _panel(
    "Apply (p95)",
    "Above 100 ms requests are too large: ranges without a limit, or transactions with many keys.",
    Unit.SECONDS,
    _or_zero("etcd:ins:apply_rt_p95_5m"),
).replace(thresholds=((0.1, Colour.WARNING), (0.5, Colour.CRITICAL)))

PEER = _panel(
    "Round trip to the slowest peer (p95)",
    "Must stay far below the election timeout, 1 s by default.",
    Unit.SECONDS,
    "etcd:ins:network_peer_rt_p95_5m{$selector}",
).replace(thresholds=((0.1, Colour.WARNING), (0.2, Colour.CRITICAL)), needs=Needs.PEERS)

LEADER_CHANGES = _panel(
    "Leader changes per hour",
    "0 except during restarts. More: a slow disk, a slow network, or too little CPU.",
    Unit.COUNT,
    "etcd:cls:leader_changes_1h{$selector}",
    "{{cls}}",
).replace(thresholds=((1, Colour.WARNING), (3, Colour.CRITICAL)))

# ---- Load

READS = _panel(
    "Reads",
    "Range requests served by each member, including those in transactions.",
    Unit.PER_MINUTE,
    "etcd:ins:rpm{$selector}",
)

WRITES = _panel(
    "Writes",
    "Puts and deletes. Every member applies every write, so the lines coincide.",
    Unit.PER_MINUTE,
    "etcd:ins:wpm{$selector}",
)

REQUESTS = _panel(
    "Requests",
    "Client requests by the member that answered them, failed ones included.",
    Unit.PER_SECOND,
    'sum by (cls, ins) (rate(grpc_server_handled_total{grpc_type="unary",$selector}[5m]))',
)

PROPOSALS = Panel(
    "Pending and failed proposals",
    "Pending proposals that accumulate: an overloaded cluster, or no quorum. Failed proposals were"
    " lost in an election.",
    Unit.COUNT,
    (
        Query("etcd_server_proposals_pending{$selector}", "{{ins}} pending"),
        Query(
            "increase(etcd_server_proposals_failed_total{$selector}[5m])",
            "{{ins}} failed in 5 min",
        ),
    ),
)

WATCHERS = Panel(
    "Watchers",
    "A number that only grows points to a client that does not cancel its watches.",
    Unit.COUNT,
    (
        Query("etcd_debugging_mvcc_watcher_total{$selector}", "{{ins}}"),
        Query("etcd_debugging_mvcc_slow_watcher_total{$selector}", "{{ins}} slow"),
    ),
)

LEASES = Panel(
    "Leases",
    "A lease expires when its client died or could not renew it.",
    Unit.PER_MINUTE,
    (
        Query("60 * rate(etcd_debugging_lease_granted_total{$selector}[5m])", "{{ins}} granted"),
        Query(
            "60 * rate(etcd_debugging_server_lease_expired_total{$selector}[5m])",
            "{{ins}} expired",
        ),
    ),
)

TRAFFIC = Panel(
    "Client traffic",
    "Bytes received from clients and sent to them.",
    Unit.BYTES_PER_SECOND,
    (
        Query(
            "rate(etcd_network_client_grpc_received_bytes_total{$selector}[5m])", "{{ins}} received"
        ),
        Query("rate(etcd_network_client_grpc_sent_bytes_total{$selector}[5m])", "{{ins}} sent"),
    ),
)

# ---- Data

SIZE = Panel(
    "Database size",
    "The size of the file, and the part in use. The quota limits the file.",
    Unit.BYTES,
    (
        Query("etcd_mvcc_db_total_size_in_bytes{$selector}", "{{ins}} file"),
        Query("etcd_mvcc_db_total_size_in_use_in_bytes{$selector}", "{{ins}} in use"),
    ),
)

KEYS = _panel(
    "Keys",
    "The same on all members, except on those that lag.",
    Unit.COUNT,
    "etcd_debugging_mvcc_keys_total{$selector}",
)

REVISIONS = _panel(
    "Revisions kept",
    "Revisions since the last compaction. A line that never falls fills the quota.",
    Unit.COUNT,
    "etcd_debugging_mvcc_current_revision{$selector}"
    " - etcd_debugging_mvcc_compact_revision{$selector}",
)

# ---- Errors

LOGINS = _panel(
    "Failed logins",
    "Wrong password or unknown user: usually a client with an old password.",
    Unit.PER_MINUTE,
    "60 * sum by (cls, ins) (rate(grpc_server_handled_total"
    '{grpc_method="Authenticate",grpc_code!="OK",$selector}[5m]))',
).replace(thresholds=((1, Colour.WARNING),))

FORBIDDEN = _panel(
    "Permission denied",
    "A client accesses keys outside its prefix, or has no valid token.",
    Unit.PER_MINUTE,
    "60 * sum by (cls, ins) (rate(grpc_server_handled_total"
    '{grpc_code=~"PermissionDenied|Unauthenticated",$selector}[5m]))',
).replace(thresholds=((1, Colour.WARNING),))

FAILED = _panel(
    "Server errors",
    "Requests that failed in etcd: overload, no leader, or a timeout. Clients have to retry.",
    Unit.PER_MINUTE,
    "60 * sum by (cls, ins) (rate(grpc_server_handled_total{grpc_code=~"
    '"Unavailable|DeadlineExceeded|ResourceExhausted|Internal|DataLoss|Unknown",$selector}[5m]))',
).replace(thresholds=((1, Colour.WARNING),))

# ---- Resources

MEMORY = _panel(
    "Memory (RSS)",
    "Grows with the database and the number of watchers.",
    Unit.BYTES,
    "process_resident_memory_bytes{$selector}",
)

CPU = _panel(
    "CPU cores used",
    "1 is one core at full load.",
    Unit.COUNT,
    "rate(process_cpu_seconds_total{$selector}[5m])",
)

FILES = _panel(
    "File descriptors used",
    "Share of the limit. Most are client connections.",
    Unit.SHARE,
    "process_open_fds{$selector} / process_max_fds{$selector}",
).replace(thresholds=((0.7, Colour.WARNING), (0.9, Colour.CRITICAL)))

GOROUTINES = _panel(
    "Goroutines",
    "A few for each client and watcher. A line that rises for days is a leak.",
    Unit.COUNT,
    "go_goroutines{$selector}",
)

PEER_TRAFFIC = Panel(
    "Peer traffic",
    "The leader sends every write to every peer.",
    Unit.BYTES_PER_SECOND,
    (
        Query(
            "sum by (ins) (rate(etcd_network_peer_received_bytes_total{$selector}[5m]))",
            "{{ins}} received",
        ),
        Query(
            "sum by (ins) (rate(etcd_network_peer_sent_bytes_total{$selector}[5m]))", "{{ins}} sent"
        ),
    ),
    needs=Needs.PEERS,
)

# ---- Details of one instance

_QUANTILES = (("0.5", "p50"), ("0.95", "p95"), ("0.99", "p99"))


def _quantiles(title: str, description: str, histogram: str) -> Panel:
    return Panel(
        title,
        description,
        Unit.SECONDS,
        tuple(
            Query(
                f"histogram_quantile({quantile},"
                f" sum by (cls, ins, le) (rate({histogram}_bucket{{$selector}}[5m])))"
                f" or {_ZERO}",
                legend,
            )
            for quantile, legend in _QUANTILES
        ),
    )


FSYNC_QUANTILES = _quantiles(
    "WAL fsync",
    "Every write waits for it. The p95 should stay below 10 ms. 0 without writes.",
    "etcd_disk_wal_fsync_duration_seconds",
)

COMMIT_QUANTILES = _quantiles(
    "Backend commit",
    "The p95 should stay below 25 ms.",
    "etcd_disk_backend_commit_duration_seconds",
)

EACH_PEER = _panel(
    "Round trip to each peer (p95)",
    "By member ID; `etcdctl member list` shows the names. If one is slow alone, look at that peer"
    " and the network to it.",
    Unit.SECONDS,
    "histogram_quantile(0.95, sum by (cls, ins, To, le)"
    " (rate(etcd_network_peer_round_trip_time_seconds_bucket{$selector}[5m])))",
    "{{To}}",
).replace(needs=Needs.PEERS)

METHODS = _panel(
    "Requests by method",
    "The eight most frequent methods.",
    Unit.PER_SECOND,
    "topk(8, sum by (cls, ins, grpc_method)"
    ' (rate(grpc_server_handled_total{grpc_type="unary",$selector}[5m])))',
    "{{grpc_method}}",
)
