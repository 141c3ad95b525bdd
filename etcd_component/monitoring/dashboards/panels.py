"""The panels of all dashboards, by subject.

The order is that of an investigation: availability, members, capacity, and only then latency, load
and resources.
"""

from etcd_component.monitoring.dashboards.shape import (
    Colour,
    Colours,
    Needs,
    Panel,
    PanelKind,
    PanelQuery,
    PanelUnit,
)

_YES = ("no", "yes")
_ONE_IS_GOOD = Colours(Colour.CRITICAL, ((1, Colour.OK),))
"""The colours for a series such as "up" or "has a leader", which is 1 when all is well."""


def _panel(
    title: str, description: str, *queries: PanelQuery | str, unit: PanelUnit = PanelUnit.COUNT
) -> Panel:
    """Return a graph panel. A bare expression gets the instance's name as its legend."""
    named = (PanelQuery(query) if isinstance(query, str) else query for query in queries)
    return Panel(title, description, unit, tuple(named))


def _high_is_bad(*, warning: float | None = None, critical: float | None = None) -> Colours:
    bounds = ((warning, Colour.WARNING), (critical, Colour.CRITICAL))
    return Colours(Colour.OK, tuple((at, colour) for at, colour in bounds if at is not None))


def _low_is_bad(*, warning: float, critical: float) -> Colours:
    return Colours(Colour.CRITICAL, ((critical, Colour.WARNING), (warning, Colour.OK)))


def _per_member(metric: str) -> str:
    """Return an expression with one series for each member, without other labels."""
    return f"max by (cls, ins) ({metric}{{$selector}})"


_ZERO = "sum by (cls, ins) (etcd_up{$selector} == 1) * 0"


def _while_up(rule: str) -> str:
    """Return an expression for a recent percentile, without the members that are down now."""
    return f"{_per_member(rule)} and on (cls, ins) etcd_up{{$selector}} == 1"


def _or_zero(rule: str) -> str:
    """Return an expression for a latency, which is 0 while there are no requests."""
    # Both sides of the `or` are aggregated, which drops the metric's name. With a name on either
    # side, VictoriaMetrics would show two series for one member.
    return f"({_while_up(rule)}) or {_ZERO}"


# ---- Availability

MARGIN = _panel(
    "Failure tolerance",
    "Voters that may still fail. At 0, one more failure stops all writes. Below 0 there is no"
    " quorum. A cluster with one member is always at 0.",
    PanelQuery(
        "etcd:cls:quorum_margin{$selector}",
        "{{cls}}",
        range_names=("has no quorum", "tolerates no failure", "tolerates a failure"),
    ),
)._replace(kind=PanelKind.STAT, colours=_low_is_bad(warning=1, critical=0))

VOTERS = _panel(
    "Voters",
    "Voters up must not fall below the quorum. Fewer than declared: a voter is missing.",
    PanelQuery("etcd:cls:voters_declared{$selector}", "declared"),
    PanelQuery("etcd:cls:voters_up{$selector}", "up"),
    PanelQuery("etcd:cls:quorum{$selector}", "quorum"),
)

HAS_LEADER = _panel(
    "Clusters with a leader",
    "0: the cluster has no leader, so writes fail. Normal for a moment after a leader was lost; if"
    " it lasts, there is no quorum.",
    PanelQuery(
        "sum by (cls) (etcd_server_is_leader{$selector}) > bool 0"
        " or sum by (cls) (etcd_up{$selector}) * 0",
        "{{cls}}",
        value_names=("has no leader", "has a leader"),
    ),
)._replace(kind=PanelKind.STAT, colours=_ONE_IS_GOOD)

# Leave out INFO alerts, such as that of a restart, because they do not endanger a cluster.
_FIRING = 'ALERTS{alertstate="firing",severity=~"CRIT|WARN",$selector}'

ALERTS_OF_CLUSTERS = _panel(
    "Firing alerts",
    "Alerts of severity CRIT and WARN. Each has a runbook section in `etcd-cluster help alerts`.",
    PanelQuery(
        f"count by (cls) ({_FIRING}) or sum by (cls) (etcd_up{{$selector}}) * 0",
        "{{cls}}",
        range_names=("has no alerts", "has alerts"),
    ),
)._replace(kind=PanelKind.STAT, colours=_high_is_bad(critical=1))

ALERTS = _panel(
    "Firing alerts",
    "Alerts of severity CRIT and WARN. Each has a runbook section in `etcd-cluster help alerts`.",
    PanelQuery(
        f"count by (cls, alertname, ins) ({_FIRING})"
        " or on (cls)"
        ' label_replace(sum by (cls) (etcd_up{$selector}) * 0, "alertname", "none", "", "")',
        "{{alertname}} {{ins}}",
    ),
)._replace(kind=PanelKind.STAT, colours=_high_is_bad(critical=1))

ALARMS = _panel(
    "etcd alarms",
    "NOSPACE: the quota is used up, and only reads and deletes work. CORRUPT: the members' data"
    " differ. Exported by etcd 3.6 and newer.",
    PanelQuery(
        "sum by (cls, alarm_type) (etcd_debugging_server_alarms{$selector}) > 0"
        " or on (cls)"
        ' label_replace(sum by (cls) (etcd_up{$selector}) * 0, "alarm_type", "none", "", "")',
        "{{alarm_type}}",
    ),
)._replace(kind=PanelKind.STAT, colours=_high_is_bad(critical=1))

# ---- Members

UP = _panel(
    "Members up",
    "0: the metrics of the member cannot be scraped.",
    PanelQuery("etcd_up{$selector}", value_names=("down", "up")),
)._replace(kind=PanelKind.TIMELINE, colours=_ONE_IS_GOOD)

LEADER = _panel(
    "Leader",
    "1: the member is the leader. Leadership moves when the leader restarts, is too slow, or loses"
    " its network.",
    PanelQuery("etcd_server_is_leader{$selector}", value_names=("follower", "leader")),
)._replace(kind=PanelKind.TIMELINE, colours=Colours(Colour.NEUTRAL, ((1, Colour.OK),)))

SEES_LEADER = _panel(
    "Members that see a leader",
    "0: the member sees no leader and serves no requests. Its network is partitioned, or the"
    " cluster has no quorum.",
    PanelQuery(
        "etcd_server_has_leader{$selector}", value_names=("sees no leader", "sees a leader")
    ),
)._replace(kind=PanelKind.TIMELINE, colours=_ONE_IS_GOOD)

PEERS = _panel(
    "Connected peers",
    "Normally the number of members less one. A member with fewer is partitioned, or a peer is"
    " down.",
    "sum by (ins) (etcd_network_active_peers{$selector})",
)._replace(needs=Needs.PEERS)

LAG = _panel(
    "Replication lag (entries)",
    "Committed entries that the member has not applied: the minimum of the last five minutes."
    " Members are scraped at different moments, so under load it is rarely 0. A line that rises and"
    " stays up is a member that cannot keep up.",
    "min_over_time(etcd:ins:raft_lag{$selector}[5m])",
)

VERSIONS = _panel(
    "Members by version",
    "One line, except during an upgrade or downgrade.",
    PanelQuery("count by (server_version) (etcd_server_version{$selector})", "{{server_version}}"),
)

AGE = _panel(
    "Uptime",
    "Falls to 0 at each restart.",
    "etcd:ins:age{$selector}",
    unit=PanelUnit.AGE,
)

DIFFERS = _panel(
    "Drift from the stack",
    "All 0 without drift; `etcd-cluster status` shows the details. The next `pulumi up` applies a"
    " pending restart.",
    PanelQuery(
        'sum by (cls, ins) (etcd_node_membership{state!="joined",$selector})'
        " or sum by (cls, ins) (etcd_node_unit_active{$selector}) * 0",
        "{{ins}} is not a member",
    ),
    PanelQuery(
        "1 - min by (cls, ins) (etcd_node_unit_active{$selector})",
        "{{ins}} is not running",
    ),
    PanelQuery(_per_member("etcd_node_files_changed_by_hand"), "{{ins}} has modified files"),
    PanelQuery(_per_member("etcd_node_restart_pending"), "{{ins}} needs a restart"),
)._replace(needs=Needs.EXPORTER)

MEMBERS = _panel(
    "Members",
    "One row for each instance. Its name links to its dashboard.",
    PanelQuery(_per_member("etcd_up"), "up", value_names=_YES),
    PanelQuery(_per_member("etcd_server_is_leader"), "leader", value_names=_YES),
    PanelQuery(_per_member("etcd_server_is_learner"), "learner", value_names=_YES),
    PanelQuery(f"max by (cls, ins) ({LAG.queries[0].expr})", "lag (entries)"),
    PanelQuery(_per_member("etcd:ins:age"), "uptime", PanelUnit.AGE),
    PanelQuery(_per_member("etcd:ins:wal_fsync_rt_p95_5m"), "WAL fsync (p95)", PanelUnit.SECONDS),
    PanelQuery(_per_member("etcd:ins:quota_usage"), "quota used", PanelUnit.SHARE),
    PanelQuery(
        _per_member("etcd:ins:certificate_days_left"), "certificate expires in", PanelUnit.DAYS
    ),
)._replace(kind=PanelKind.TABLE)

# ---- Capacity and expiry

QUOTA = _panel(
    "Quota used",
    "At 100 % the cluster refuses writes. `etcd-cluster defrag` frees space, or says what fills"
    " it.",
    "etcd:ins:quota_usage{$selector}",
    unit=PanelUnit.SHARE,
)._replace(colours=_high_is_bad(warning=0.8, critical=0.9))

QUOTA_DAYS = _panel(
    "Days until the quota is full",
    "Extrapolated from the last six hours. 365 means a year or more, or no growth.",
    "clamp_max("
    "(etcd_server_quota_backend_bytes{$selector} - etcd_mvcc_db_total_size_in_bytes{$selector})"
    " / clamp_min(deriv(etcd_mvcc_db_total_size_in_bytes{$selector}[6h]), 1) / 86400, 365)",
    unit=PanelUnit.DAYS,
)._replace(colours=_low_is_bad(warning=14, critical=4))

CERTIFICATES = _panel(
    "Days until certificates expire",
    "`pulumi up` renews a member's certificate in its last year. To replace the CA, see"
    " `etcd-cluster help certificates`.",
    "etcd:ins:certificate_days_left{$selector}",
    PanelQuery("etcd:ins:ca_days_left{$selector}", "{{ins}} CA"),
    unit=PanelUnit.DAYS,
)._replace(needs=Needs.EXPORTER, colours=_low_is_bad(warning=60, critical=14))

DISK = _panel(
    "Free disk space",
    "Of the file system that holds the data directory. A full disk stops the member.",
    "etcd_node_data_free_bytes{$selector} / etcd_node_data_size_bytes{$selector}",
    unit=PanelUnit.SHARE,
)._replace(needs=Needs.EXPORTER, colours=_low_is_bad(warning=0.2, critical=0.1))

FRAGMENTATION = _panel(
    "Fragmentation",
    "Free pages in the database file, which a defragmentation returns to the disk. etcd reuses"
    " them, so a high value alone is harmless.",
    "etcd:ins:fragmentation{$selector}",
    unit=PanelUnit.SHARE,
)

# ---- Latency

FSYNC = _panel(
    "WAL fsync (p95)",
    "Every write waits for it. Above 10 ms the disk is slow for etcd; above 50 ms leaders are lost."
    " 0 without writes.",
    _or_zero("etcd:ins:wal_fsync_rt_p95_5m"),
    unit=PanelUnit.SECONDS,
)._replace(colours=_high_is_bad(warning=0.01, critical=0.05))

COMMIT = _panel(
    "Backend commit (p95)",
    "Should stay below 25 ms. High together with WAL fsync: a slow disk. High alone: a large"
    " database or large batches.",
    _or_zero("etcd:ins:backend_commit_rt_p95_5m"),
    unit=PanelUnit.SECONDS,
)._replace(colours=_high_is_bad(warning=0.025, critical=0.25))

APPLY = _panel(
    "Apply (p95)",
    "Above 100 ms requests are too large: ranges without a limit, or transactions with many keys.",
    _or_zero("etcd:ins:apply_rt_p95_5m"),
    unit=PanelUnit.SECONDS,
)._replace(colours=_high_is_bad(warning=0.1, critical=0.5))

PEER = _panel(
    "Round trip to the slowest peer (p95)",
    "Must stay far below the election timeout, 1 s by default.",
    _while_up("etcd:ins:network_peer_rt_p95_5m"),
    unit=PanelUnit.SECONDS,
)._replace(needs=Needs.PEERS, colours=_high_is_bad(warning=0.1, critical=0.2))

LEADER_CHANGES = _panel(
    "Leader changes per hour",
    "0 except during restarts. More: a slow disk, a slow network, or too little CPU.",
    PanelQuery("etcd:cls:leader_changes_1h{$selector}", "{{cls}}"),
)._replace(colours=_high_is_bad(warning=1, critical=3))

# ---- Load

READS = _panel(
    "Reads",
    "Range requests served by each member, including those in transactions.",
    "etcd:ins:rpm{$selector}",
    unit=PanelUnit.PER_MINUTE,
)

WRITES = _panel(
    "Writes",
    "Puts and deletes. Every member applies every write, so the lines coincide.",
    "etcd:ins:wpm{$selector}",
    unit=PanelUnit.PER_MINUTE,
)

REQUESTS = _panel(
    "Requests",
    "Client requests by the member that answered them, failed ones included.",
    'sum by (cls, ins) (rate(grpc_server_handled_total{grpc_type="unary",$selector}[5m]))',
    unit=PanelUnit.PER_SECOND,
)

PROPOSALS = _panel(
    "Pending and failed proposals",
    "Pending proposals that accumulate: an overloaded cluster, or no quorum. Failed proposals were"
    " lost in an election.",
    PanelQuery("etcd_server_proposals_pending{$selector}", "{{ins}} pending"),
    PanelQuery(
        "increase(etcd_server_proposals_failed_total{$selector}[5m])",
        "{{ins}} failed in 5 min",
    ),
)

WATCHERS = _panel(
    "Watchers",
    "A number that only grows points to a client that does not cancel its watches.",
    "etcd_debugging_mvcc_watcher_total{$selector}",
    PanelQuery("etcd_debugging_mvcc_slow_watcher_total{$selector}", "{{ins}} slow"),
)

LEASES = _panel(
    "Leases",
    "A lease expires when its client died or could not renew it.",
    PanelQuery("60 * rate(etcd_debugging_lease_granted_total{$selector}[5m])", "{{ins}} granted"),
    PanelQuery(
        "60 * rate(etcd_debugging_server_lease_expired_total{$selector}[5m])",
        "{{ins}} expired",
    ),
    unit=PanelUnit.PER_MINUTE,
)

TRAFFIC = _panel(
    "Client traffic",
    "Bytes received from clients and sent to them.",
    PanelQuery(
        "rate(etcd_network_client_grpc_received_bytes_total{$selector}[5m])", "{{ins}} received"
    ),
    PanelQuery("rate(etcd_network_client_grpc_sent_bytes_total{$selector}[5m])", "{{ins}} sent"),
    unit=PanelUnit.BYTES_PER_SECOND,
)

# ---- Data

SIZE = _panel(
    "Database size",
    "The size of the file, and the part in use. The quota limits the file.",
    PanelQuery("etcd_mvcc_db_total_size_in_bytes{$selector}", "{{ins}} file"),
    PanelQuery("etcd_mvcc_db_total_size_in_use_in_bytes{$selector}", "{{ins}} in use"),
    unit=PanelUnit.BYTES,
)

KEYS = _panel(
    "Keys",
    "The same on all members, except on those that lag.",
    "etcd_debugging_mvcc_keys_total{$selector}",
)

REVISIONS = _panel(
    "Revisions kept",
    "Revisions since the last compaction. A line that never falls fills the quota.",
    "etcd_debugging_mvcc_current_revision{$selector}"
    " - etcd_debugging_mvcc_compact_revision{$selector}",
)

# ---- Errors

LOGINS = _panel(
    "Failed logins",
    "Wrong password or unknown user: usually a client with an old password.",
    "60 * sum by (cls, ins) (rate(grpc_server_handled_total"
    '{grpc_method="Authenticate",grpc_code!="OK",$selector}[5m]))',
    unit=PanelUnit.PER_MINUTE,
)._replace(colours=_high_is_bad(warning=1))

FORBIDDEN = _panel(
    "Permission denied",
    "A client accesses keys outside its prefix, or has no valid token.",
    "60 * sum by (cls, ins) (rate(grpc_server_handled_total"
    '{grpc_code=~"PermissionDenied|Unauthenticated",$selector}[5m]))',
    unit=PanelUnit.PER_MINUTE,
)._replace(colours=_high_is_bad(warning=1))

FAILED = _panel(
    "Server errors",
    "Requests that failed in etcd: overload, no leader, or a timeout. Clients have to retry.",
    "60 * sum by (cls, ins) (rate(grpc_server_handled_total{grpc_code=~"
    '"Unavailable|DeadlineExceeded|ResourceExhausted|Internal|DataLoss|Unknown",$selector}[5m]))',
    unit=PanelUnit.PER_MINUTE,
)._replace(colours=_high_is_bad(warning=1))

# ---- Resources

MEMORY = _panel(
    "Memory (RSS)",
    "Grows with the database and the number of watchers.",
    "process_resident_memory_bytes{$selector}",
    unit=PanelUnit.BYTES,
)

CPU = _panel(
    "CPU cores used",
    "1 is one core at full load.",
    "rate(process_cpu_seconds_total{$selector}[5m])",
    unit=PanelUnit.CORES,
)

FILES = _panel(
    "File descriptors used",
    "Share of the limit. Most are client connections.",
    "process_open_fds{$selector} / process_max_fds{$selector}",
    unit=PanelUnit.SHARE,
)._replace(colours=_high_is_bad(warning=0.7, critical=0.9))

GOROUTINES = _panel(
    "Goroutines",
    "A few for each client and watcher. A line that rises for days is a leak.",
    "go_goroutines{$selector}",
)

PEER_TRAFFIC = _panel(
    "Peer traffic",
    "The leader sends every write to every peer.",
    PanelQuery(
        "sum by (ins) (rate(etcd_network_peer_received_bytes_total{$selector}[5m]))",
        "{{ins}} received",
    ),
    PanelQuery(
        "sum by (ins) (rate(etcd_network_peer_sent_bytes_total{$selector}[5m]))", "{{ins}} sent"
    ),
    unit=PanelUnit.BYTES_PER_SECOND,
)._replace(needs=Needs.PEERS)

# ---- Details of one instance

_QUANTILES = (("0.5", "p50"), ("0.95", "p95"), ("0.99", "p99"))


def _quantiles(title: str, description: str, histogram: str) -> Panel:
    rates = f"sum by (cls, ins, le) (rate({histogram}_bucket{{$selector}}[5m]))"
    queries = (
        PanelQuery(f"histogram_quantile({quantile}, {rates}) or {_ZERO}", legend)
        for quantile, legend in _QUANTILES
    )
    return _panel(title, description, *queries, unit=PanelUnit.SECONDS)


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
    PanelQuery(
        "histogram_quantile(0.95, sum by (cls, ins, To, le)"
        " (rate(etcd_network_peer_round_trip_time_seconds_bucket{$selector}[5m])))",
        "{{To}}",
    ),
    unit=PanelUnit.SECONDS,
)._replace(needs=Needs.PEERS)

METHODS = _panel(
    "Requests by method",
    "The eight most frequent methods.",
    PanelQuery(
        "topk(8, sum by (cls, ins, grpc_method)"
        ' (rate(grpc_server_handled_total{grpc_type="unary",$selector}[5m])))',
        "{{grpc_method}}",
    ),
    unit=PanelUnit.PER_SECOND,
)
