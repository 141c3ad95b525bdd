# Alerts for Prometheus and VictoriaMetrics' vmalert. They use the results of recording.yml, the metrics of etcd and of
# the nodes, and etcd_model_instance, which has a series for each instance that the stack declares.
#
# Every alert has the labels cls, ins, ip and job="etcd". An alert about a whole cluster names the instance to check
# first: the missing voter, or else the leader. level, severity and category are those of Pigsty, so its routes apply:
# 0 CRIT pages somebody, 1 WARN is for today, 2 INFO is for information. Each alert has a section in docs/alerts.md.

groups:
  - name: etcd-members
    interval: 15s
    rules:
      - alert: EtcdServerDown
        expr: max by (cls, ins, ip, job) (up{job="etcd"}) < 1
        for: 1m
        labels: { level: "0", severity: CRIT, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} ({{ $labels.ip }}) is down"
          description: >-
            Its metrics cannot be scraped: etcd is not running, or the monitor cannot reach it. Check the systemd unit
            first.
          runbook_url: docs/alerts.md#etcdserverdown

      - alert: EtcdNotScraped
        expr: max by (cls, ins, ip, job) (etcd_model_instance unless on (cls, ins) up{job="etcd"})
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} is declared, but not scraped"
          description: >-
            The monitor has no target for it, so no other alert covers it. Run `pulumi up`, or `etcd-cluster monitoring STACK DIR` for a
            monitor of your own.
          runbook_url: docs/alerts.md#etcdnotscraped

      - alert: EtcdQuorumLost
        expr: etcd:ins:voter_missing * on (cls) group_left () (etcd:cls:quorum_margin < 0)
        for: 30s
        labels: { level: "0", severity: CRIT, category: etcd }
        annotations:
          summary: "{{ $labels.cls }} has no quorum: {{ $labels.ins }} is missing (margin {{ $value }})"
          description: >-
            Too few voters are up. All writes fail, and Patroni demotes its primary. Bring this voter back.
          runbook_url: docs/alerts.md#etcdquorumlost

      - alert: EtcdNoFailureTolerance
        expr: etcd:ins:voter_missing and on (cls) (etcd:cls:quorum_margin == 0)
        for: 1m
        labels: { level: "0", severity: CRIT, category: etcd }
        annotations:
          summary: "{{ $labels.cls }} tolerates no further failure: {{ $labels.ins }} is missing"
          description: >-
            Exactly a quorum of the declared voters is up. Bring this voter back before you restart any other.
          runbook_url: docs/alerts.md#etcdnofailuretolerance

      - alert: EtcdNoLeader
        expr: min by (cls, ins, ip, job) (etcd_server_has_leader) < 1
        for: 30s
        labels: { level: "0", severity: CRIT, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} has no leader"
          description: >-
            The member is up, but serves no requests: the cluster has no quorum, or the member is partitioned from it.
            Check its peers first.
          runbook_url: docs/alerts.md#etcdnoleader

      - alert: EtcdPeerDisconnected
        expr: >-
          max by (cls, ins, ip, job, Remote) (etcd_network_active_peers) < 1
          and on (cls, Remote) label_replace(etcd_server_id, "Remote", "$1", "server_id", "(.+)")
        for: 2m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} is not connected to its peer {{ $labels.Remote }}, which is up"
          description: >-
            Both members run, but a firewall, a route or a certificate blocks the connection. Check etcd's log on the
            node.
          runbook_url: docs/alerts.md#etcdpeerdisconnected

      - alert: EtcdMemberMissing
        expr: >-
          (etcd:ins:members_listed < on (cls) group_left () count by (cls) (etcd_model_instance))
          and on (cls, ins) (etcd_server_is_leader == 1)
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.cls }} has {{ $value }} members, fewer than declared (reported by {{ $labels.ins }})"
          description: >-
            An instance never joined, or its member was removed by hand. `etcd-cluster status` names it.
          runbook_url: docs/alerts.md#etcdmembermissing

      - alert: EtcdMemberUnmanaged
        expr: >-
          (etcd:ins:members_listed > on (cls) group_left () count by (cls) (etcd_model_instance))
          and on (cls, ins) (etcd_server_is_leader == 1)
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.cls }} has {{ $value }} members, more than declared (reported by {{ $labels.ins }})"
          description: >-
            A member was added by hand, or one was not removed. It counts towards the quorum. `etcd-cluster status` names it.
          runbook_url: docs/alerts.md#etcdmemberunmanaged

      - alert: EtcdLearnerNotPromoted
        expr: >-
          max by (cls, ins, ip, job) (etcd_server_is_learner == 1)
          and on (cls, ins) etcd_model_instance{role="voter"}
        for: 10m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} is declared as a voter, but still a learner"
          description: >-
            It has no vote, so the cluster tolerates one failure less than planned. `pulumi up` continues its promotion.
          runbook_url: docs/alerts.md#etcdlearnernotpromoted

      - alert: EtcdVersionSkew
        expr: >-
          (count by (cls) (count by (cls, server_version) (etcd_server_version)) > 1)
          * on (cls) group_right () max by (cls, ins, ip, job) (etcd_server_is_leader == 1)
        for: 30m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.cls }} runs {{ $value }} versions of etcd"
          description: >-
            An upgrade or downgrade was not finished. `pulumi up` completes or reverts it.
          runbook_url: docs/alerts.md#etcdversionskew

      - alert: EtcdVersionUnmanaged
        expr: >-
          (
            max by (cls, ins, ip, job, version)
            (label_replace(etcd_server_version, "version", "$1", "server_version", "(.*)"))
            unless on (cls, ins, version) etcd_model_instance
          )
          and on (cls, ins) etcd_model_instance
          unless on (cls) (count by (cls) (count by (cls, server_version) (etcd_server_version)) > 1)
        for: 30m
        labels: { level: "2", severity: INFO, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} runs etcd {{ $labels.version }}, not the declared version"
          description: >-
            All members run the same version, but not the stack's. A change of version was not applied, or the monitor's
            files are outdated.
          runbook_url: docs/alerts.md#etcdversionunmanaged

      - alert: EtcdRestarted
        expr: >-
          etcd:ins:age
          and on (cls, ins) (
            max_over_time(process_start_time_seconds{job="etcd"}[10m])
            - min_over_time(process_start_time_seconds{job="etcd"}[10m]) > 1
          )
        labels: { level: "2", severity: INFO, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} restarted {{ $value | humanizeDuration }} ago"
          description: >-
            This is expected right after `pulumi up`. At any other time, the journal shows the reason.
          runbook_url: docs/alerts.md#etcdrestarted

      - alert: EtcdRestartLoop
        expr: >-
          max by (cls, ins, ip, job) (changes(process_start_time_seconds{job="etcd"}[30m])) >= 4
          or max by (cls, ins, ip, job) (increase(etcd_node_unit_restarts[30m])) >= 4
        labels: { level: "0", severity: CRIT, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} restarted {{ $value | printf \"%.0f\" }} times in 30 minutes"
          description: >-
            It crashes and systemd restarts it, so it may look healthy at times. The journal shows why it crashes.
          runbook_url: docs/alerts.md#etcdrestartloop

  - name: etcd-raft
    interval: 15s
    rules:
      - alert: EtcdLeaderChanges
        expr: max by (cls, ins, ip, job) (increase(etcd_server_leader_changes_seen_total[15m])) >= 4
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} saw {{ $value | printf \"%.0f\" }} leader changes in 15 minutes"
          description: >-
            Each one interrupts writes. The usual cause is a disk or network that is too slow for the leader's
            heartbeats.
          runbook_url: docs/alerts.md#etcdleaderchanges

      - alert: EtcdProposalsFailing
        expr: sum by (cls, ins, ip, job) (increase(etcd_server_proposals_failed_total[5m])) > 5
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} proposals of {{ $labels.ins }} failed in 5 minutes"
          description: >-
            Writes were not committed: the leader was lost, or there is no quorum. Check the leader first.
          runbook_url: docs/alerts.md#etcdproposalsfailing

      - alert: EtcdProposalsPending
        expr: max by (cls, ins, ip, job) (min_over_time(etcd_server_proposals_pending[5m])) > 100
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} has had at least {{ $value }} pending proposals for 5 minutes"
          description: >-
            The cluster cannot commit writes as fast as they arrive: clients write too much, or a quorum of the disks is
            slow.
          runbook_url: docs/alerts.md#etcdproposalspending

      # Members are scraped at different moments, so the lag is compared with the writes of a minute.
      - alert: EtcdRaftLag
        expr: >-
          (etcd:ins:raft_lag > 1000)
          and on (cls, ins) (
            etcd:ins:raft_lag > on (cls) group_left ()
            60 * max by (cls) (rate(etcd_server_proposals_committed_total[5m]))
          )
        for: 2m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} is {{ $value | printf \"%.0f\" }} entries behind its cluster"
          description: >-
            It is more than a minute of writes behind and does not catch up: its disk or network is slow. Rolling
            restarts are blocked meanwhile.
          runbook_url: docs/alerts.md#etcdraftlag

      - alert: EtcdNetworkPeerRTSlow
        expr: etcd:ins:network_peer_rt_p95_5m > 0.15
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "The round trip from {{ $labels.ins }} to its slowest peer takes {{ $value | humanizeDuration }} (p95)"
          description: >-
            Every write waits for a quorum of peers, and late heartbeats cause elections. Check the network between
            them.
          runbook_url: docs/alerts.md#etcdnetworkpeerrtslow

  - name: etcd-requests
    interval: 15s
    rules:
      - alert: EtcdRequestsFailing
        expr: etcd:ins:requests_failed_percent_5m > 1 <= 5
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $value | printf \"%.1f\" }} % of {{ $labels.grpc_method }} requests to {{ $labels.ins }} fail"
          description: >-
            These are server errors: no leader, no space, or timeouts. The other alerts of this cluster show the cause.
          runbook_url: docs/alerts.md#etcdrequestsfailing

      - alert: EtcdRequestsFailingMany
        expr: etcd:ins:requests_failed_percent_5m > 5
        for: 2m
        labels: { level: "0", severity: CRIT, category: etcd }
        annotations:
          summary: "{{ $value | printf \"%.1f\" }} % of {{ $labels.grpc_method }} requests to {{ $labels.ins }} fail"
          description: >-
            Many requests fail with server errors: no leader, no space, or timeouts. The other alerts of this cluster
            show the cause.
          runbook_url: docs/alerts.md#etcdrequestsfailingmany

      # Latency of client requests; etcd 3.5 and 3.6 export it only with `metrics: extensive`. Excluded are logins, which
      # are slow on purpose, compaction, maintenance, and streams.
      - alert: EtcdRequestsSlow
        expr: >-
          histogram_quantile(0.99, sum by (cls, ins, ip, job, grpc_method, le) (rate(
          grpc_server_handling_seconds_bucket{grpc_type="unary",
          grpc_method=~"Range|Put|Txn|DeleteRange|LeaseGrant|LeaseRevoke"}[5m]))) > 0.15
          or on (cls, ins)
          histogram_quantile(0.99, sum by (cls, ins, ip, job, grpc_method, le) (label_replace(rate(
          etcd_server_request_duration_seconds_bucket{type=~"Range|ReadonlyTxn|Put|Txn|DeleteRange|LeaseGrant|LeaseRevoke"}[5m]),
          "grpc_method", "$1", "type", "(.*)"))) > 0.15
        for: 10m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.grpc_method }} requests to {{ $labels.ins }} take {{ $value | humanizeDuration }} (p99)"
          description: >-
            The usual cause is a slow disk, or a client that reads very many keys at once.
          runbook_url: docs/alerts.md#etcdrequestsslow

      - alert: EtcdAuthFailures
        expr: >-
          sum by (cls, ins, ip, job) (
            increase(grpc_server_handled_total{grpc_code=~"Unauthenticated|PermissionDenied"}[2m])
            or increase(grpc_server_handled_total{grpc_code="InvalidArgument", grpc_service=~"etcdserverpb.(Auth|KV)"}[2m])
          ) > 5
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} rejected {{ $value | printf \"%.0f\" }} logins or requests in 2 minutes"
          description: >-
            A client keeps using a wrong password, no valid token, or keys that it has no permission for. Usually it
            lacks its new password; it may also be an attacker.
          runbook_url: docs/alerts.md#etcdauthfailures

  - name: etcd-database
    interval: 15s
    rules:
      - alert: EtcdQuotaFull
        expr: etcd:ins:quota_usage > 0.9
        for: 1m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "The database of {{ $labels.ins }} uses {{ $value | humanizePercentage }} of its quota"
          description: >-
            At 100 % the whole cluster refuses writes. Run `etcd-cluster defrag`, which frees space or says what fills it.
          runbook_url: docs/alerts.md#etcdquotafull

      - alert: EtcdQuotaFillsSoon
        expr: >-
          (etcd:ins:quota_usage > 0.5 <= 0.9)
          and on (cls, ins) (predict_linear(etcd:ins:quota_usage[6h], 86400) > 1)
        for: 10m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "The database of {{ $labels.ins }} uses {{ $value | humanizePercentage }} of its quota and will be full within a day"
          description: >-
            This assumes that it keeps growing as in the last six hours. Find the client that writes so much.
          runbook_url: docs/alerts.md#etcdquotafillssoon

      # The alarm's metric (not in etcd 3.5) rises with each refused write but falls only by one when the alarm is
      # disarmed. It may outlive the alarm, so it only counts together with refused writes.
      - alert: EtcdAlarmNospace
        expr: >-
          etcd:ins:quota_usage >= 0.999
          or
          (
            etcd:ins:quota_usage
            and on (cls) (etcd_debugging_server_alarms{alarm_type="NOSPACE"} > 0)
            and on (cls, ins)
            (increase(grpc_server_handled_total{grpc_code="ResourceExhausted", grpc_type="unary"}[2m]) > 0)
          )
        labels: { level: "0", severity: CRIT, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} is out of space ({{ $value | humanizePercentage }} of its quota): {{ $labels.cls }} refuses writes"
          description: >-
            The alarm NOSPACE stays active for the whole cluster until it is disarmed, and Patroni cannot fail over
            meanwhile. Do not restart Patroni. Run `etcd-cluster defrag`.
          runbook_url: docs/alerts.md#etcdalarmnospace

      # Without the alarm's metric (etcd 3.5, or after a restart) DataLoss errors show the alarm.
      - alert: EtcdAlarmCorrupt
        expr: >-
          max by (cls, ins, ip, job) (
            etcd_server_id and on (cls, server_id) (etcd_debugging_server_alarms{alarm_type="CORRUPT"} > 0)
          )
          or on (cls)
          (sum by (cls, ins, ip, job) (increase(grpc_server_handled_total{grpc_code="DataLoss"}[5m])) > 0)
        labels: { level: "0", severity: CRIT, category: etcd }
        annotations:
          summary: "{{ $labels.cls }} reports corrupt data: check {{ $labels.ins }}"
          description: >-
            The data of a member differ from the others', and the cluster refuses all writes. Identify the corrupt
            member before you remove anything.
          runbook_url: docs/alerts.md#etcdalarmcorrupt

      - alert: EtcdFragmentation
        expr: >-
          (etcd:ins:fragmentation > 0.5)
          and on (cls, ins)
          (etcd_mvcc_db_total_size_in_bytes - etcd_mvcc_db_total_size_in_use_in_bytes > 104857600)
        for: 10m
        labels: { level: "2", severity: INFO, category: etcd }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the database of {{ $labels.ins }} is free space"
          description: >-
            Deleted data leave free pages in the file, and they count towards the quota. `etcd-cluster defrag` releases
            them, and `etcd_defrag` does so by rule.
          runbook_url: docs/alerts.md#etcdfragmentation

      # The timer runs every minute.
      - alert: EtcdDefragFailing
        expr: >-
          max by (cls, ins, ip, job) (etcd_node_defrag_failures) > 0
          or
          max by (cls, ins, ip, job) (abs(time() - etcd_node_defrag_checked_timestamp_seconds)) > 1800
        for: 30m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "The timer of etcd_defrag does not get its work done on {{ $labels.ins }}"
          description: >-
            A defragmentation is due and fails or keeps being postponed, or the timer does not run.
            `etcd-cluster status` has the reason.
          runbook_url: docs/alerts.md#etcddefragfailing

  - name: etcd-disk
    interval: 15s
    rules:
      - alert: EtcdWalFsyncSlow
        expr: etcd:ins:wal_fsync_rt_p95_5m > 0.05 <= 0.5
        for: 1m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "WAL fsync on {{ $labels.ins }} takes {{ $value | humanizeDuration }} (p95)"
          description: >-
            etcd needs less than 10 ms. Every write waits for it, and a leader this slow loses its leadership.
          runbook_url: docs/alerts.md#etcdwalfsyncslow

      - alert: EtcdWalFsyncStalled
        expr: etcd:ins:wal_fsync_rt_p95_5m > 0.5
        for: 1m
        labels: { level: "0", severity: CRIT, category: etcd }
        annotations:
          summary: "WAL fsync on {{ $labels.ins }} takes {{ $value | humanizeDuration }} (p95)"
          description: >-
            The disk has almost stalled. Elections follow, and Patroni's leases expire. Move the leadership to another
            member.
          runbook_url: docs/alerts.md#etcdwalfsyncstalled

      - alert: EtcdBackendCommitSlow
        expr: etcd:ins:backend_commit_rt_p95_5m > 0.25
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "Backend commits on {{ $labels.ins }} take {{ $value | humanizeDuration }} (p95)"
          description: >-
            etcd needs less than 25 ms. Reads and writes wait for it. Check what else uses this disk.
          runbook_url: docs/alerts.md#etcdbackendcommitslow

      - alert: EtcdApplySlow
        expr: etcd:ins:apply_rt_p95_5m > 0.1
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "Applying an entry on {{ $labels.ins }} takes {{ $value | humanizeDuration }} (p95)"
          description: >-
            Committed writes wait to be applied: the CPU is overloaded, or single requests are very large.
          runbook_url: docs/alerts.md#etcdapplyslow

      - alert: EtcdDiskFilling
        expr: >-
          (etcd:ins:disk_free_percent < 15 >= 5)
          or
          ((etcd:ins:disk_free_percent < 40 >= 15)
          and on (cls, ins) (predict_linear(etcd:ins:disk_free_percent[6h], 86400) < 0)
          and on (cls, ins) (etcd:ins:disk_free_percent offset 30m))
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} % of the data disk of {{ $labels.ins }} is free"
          description: >-
            It is nearly full, or will be within a day if it keeps filling as in the last six hours. Find out what uses
            the space.
          runbook_url: docs/alerts.md#etcddiskfilling

      - alert: EtcdDiskFull
        expr: etcd:ins:disk_free_percent < 5
        for: 1m
        labels: { level: "0", severity: CRIT, category: etcd }
        annotations:
          summary: "{{ $value | printf \"%.1f\" }} % of the data disk of {{ $labels.ins }} is free"
          description: >-
            A member that cannot write its log stops at once. Free some space now, but delete nothing in the
            folder member of the data directory.
          runbook_url: docs/alerts.md#etcddiskfull

  # Alerts on node metrics, which etcd-node exports (etcd_exporter_port). Without them, none of these ever fires.
  - name: etcd-node
    interval: 15s
    rules:
      - alert: EtcdNodeMetricsMissing
        expr: >-
          (max by (cls, ins, ip) (up{job="etcd-node"}) < 1) unless on (cls, ins) (up{job="etcd"} == 0)
          or
          max by (cls, ins, ip) (abs(time() - etcd_node_written_timestamp_seconds)) > 300
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd, job: etcd }
        annotations:
          summary: "The node metrics of {{ $labels.ins }} are missing or outdated"
          description: >-
            Certificates, clock, disk and membership are not monitored. Check etcd_exporter.timer and
            etcd_exporter.socket on the node.
          runbook_url: docs/alerts.md#etcdnodemetricsmissing

      - alert: EtcdCertificateExpires
        expr: etcd:ins:certificate_days_left < 30 >= 7
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "The certificate of {{ $labels.ins }} expires in {{ $value | printf \"%.1f\" }} days"
          description: >-
            Once it has expired, neither members nor clients can connect to this one. `pulumi up` renews it without a
            restart.
          runbook_url: docs/alerts.md#etcdcertificateexpires

      - alert: EtcdCertificateExpiresNow
        expr: etcd:ins:certificate_days_left < 7
        labels: { level: "0", severity: CRIT, category: etcd }
        annotations:
          summary: "The certificate of {{ $labels.ins }} expires in {{ $value | printf \"%.1f\" }} days"
          description: >-
            The members' certificates usually expire together, which stops the cluster. Run `pulumi up` today.
          runbook_url: docs/alerts.md#etcdcertificateexpiresnow

      - alert: EtcdCaExpires
        expr: etcd:ins:ca_days_left < 90
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "A CA trusted by {{ $labels.ins }} expires in {{ $value | printf \"%.1f\" }} days"
          description: >-
            No certificate outlives its CA. Rotate the CA in three steps, and give all clients time after each.
          runbook_url: docs/alerts.md#etcdcaexpires

      - alert: EtcdClockSkew
        expr: >-
          abs(max by (cls, ins, ip, job) (etcd_node_time_seconds - timestamp(etcd_node_time_seconds))) > 2
        for: 5m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "The clock of {{ $labels.ins }} differs from the monitor's by {{ $value | printf \"%.1f\" }} s"
          description: >-
            Certificates, leases and logs depend on the clock. If all nodes report this at once, the monitor's clock is
            wrong.
          runbook_url: docs/alerts.md#etcdclockskew

      - alert: EtcdClockUnsynchronized
        expr: max by (cls, ins, ip, job) (etcd_node_clock_synchronized) < 1
        for: 15m
        labels: { level: "2", severity: INFO, category: etcd }
        annotations:
          summary: "The clock of {{ $labels.ins }} is not synchronized"
          description: >-
            It drifts until certificates appear invalid. Enable chrony or systemd-timesyncd.
          runbook_url: docs/alerts.md#etcdclockunsynchronized

      - alert: EtcdMembershipLost
        expr: max by (cls, ins, ip, job, state) (etcd_node_membership{state=~"lost|removed"}) == 1
        for: 1m
        labels: { level: "0", severity: CRIT, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} is no longer a member: {{ $labels.state }}"
          description: >-
            It cannot recover by itself. lost: its data directory holds no member. removed: the cluster has removed it and
            runs without it.
          runbook_url: docs/alerts.md#etcdmembershiplost

      - alert: EtcdFilesModified
        expr: max by (cls, ins, ip, job) (etcd_node_files_changed_by_hand) == 1
        for: 5m
        labels: { level: "2", severity: INFO, category: etcd }
        annotations:
          summary: "Files of {{ $labels.ins }} were modified by hand"
          description: >-
            The node has drifted from the stack. `etcd-cluster status` shows the lines.
          runbook_url: docs/alerts.md#etcdfilesmodified

      - alert: EtcdRestartPending
        expr: max by (cls, ins, ip, job) (etcd_node_restart_pending) == 1
        for: 30m
        labels: { level: "2", severity: INFO, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} needs a restart to apply its configuration"
          description: >-
            Its files were changed, but it was not restarted. `pulumi up` continues the rolling restart.
          runbook_url: docs/alerts.md#etcdrestartpending

      - alert: EtcdBackupOld
        expr: >-
          max by (cls, ins, ip, job, target) (abs(time() - etcd_node_backup_taken_timestamp_seconds))
          > on (cls, ins) group_left () (2 * max by (cls, ins) (etcd_node_backup_interval_seconds) + 1800)
        for: 10m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} finds no recent backup in target {{ $labels.target }}"
          description: >-
            At least two backups in a row are missing. `etcd-node backup` on a node takes one now, or says why it cannot.
          runbook_url: docs/alerts.md#etcdbackupold

      - alert: EtcdBackupUnverified
        expr: >-
          max by (cls, ins, ip, job, target) (abs(time() - etcd_node_backup_verified_timestamp_seconds))
          > on (cls, ins) group_left ()
          (2 * max by (cls, ins) (etcd_node_backup_verify_interval_seconds > 0) + 86400)
        for: 10m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "No recent backup in target {{ $labels.target }} was verified by a restore, says {{ $labels.ins }}"
          description: >-
            Backups are stored, but none was recently proved to be restorable.
          runbook_url: docs/alerts.md#etcdbackupunverified

      - alert: EtcdBackupTargetDown
        expr: max by (cls, ins, ip, job, target) (etcd_node_backup_target_up) < 1
        for: 30m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} cannot back up to the target {{ $labels.target }}"
          description: >-
            The last attempt to take, store, verify or prune a backup failed. `etcd-node status` on the node says whether the target
            or the node is at fault.
          runbook_url: docs/alerts.md#etcdbackuptargetdown

      # A backup needs four copies of the database for a moment, and leaves 128 MiB for etcd's log.
      - alert: EtcdBackupSpaceLow
        expr: >-
          max by (cls, ins, ip, job) (etcd_node_backup_free_bytes)
          < on (cls, ins) group_left ()
          (4 * max by (cls, ins) (etcd_mvcc_db_total_size_in_bytes) + 134217728)
        for: 10m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "{{ $labels.ins }} has too little free space to take a backup"
          description: >-
            A backup is prepared and verified on the node before it is stored. Free space there, or let another member take it.
          runbook_url: docs/alerts.md#etcdbackupspacelow

      - alert: EtcdBackupsOutgrowDisk
        expr: >-
          max by (cls, ins, ip, job, mount) (etcd_node_backup_planned_bytes)
          > max by (cls, ins, ip, job, mount) (etcd_node_backup_room_bytes)
        for: 30m
        labels: { level: "1", severity: WARN, category: etcd }
        annotations:
          summary: "The backups of {{ $labels.ins }} will not fit on the disk {{ $labels.mount }}"
          description: >-
            Backups fail once they reach the space that is reserved for etcd. `etcd-cluster status` names a retention that
            fits.
          runbook_url: docs/alerts.md#etcdbackupsoutgrowdisk
