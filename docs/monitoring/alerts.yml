# Prometheus alerting rules for effect-raft. List this file under `rule_files` in the Prometheus configuration.
#
# `critical` should page: the cluster is unavailable, or its data is at risk. `warning` can wait for working hours.
# Set `honor_labels: true` in the scrape config. Otherwise a target label `cluster` or `node` overrides that of
# effect-raft, and a healthy cluster can mask another that has no leader.
# Adjust the thresholds to your hardware.
groups:
  - name: effect-raft
    rules:
      - alert: RaftHasNoLeader
        # The one-day lookback keeps this firing when all nodes are down and export no metrics.
        expr: |
          max by (cluster) (max_over_time(effect_raft_members[1d])) > 0
            unless on (cluster) max by (cluster) (effect_raft_has_leader) == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no leader"
          description: Writes fail, and only stale reads are served. Run `effect-raft explain` for the cause.

      - alert: RaftNodeHasStopped
        expr: effect_raft_is_stopped == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.node }} of cluster {{ $labels.cluster }} has stopped with a fatal error"
          description: Continuing would have been unsafe. See its log or `effect-raft status` for the reason.

      - alert: RaftNodeIsBlocked
        expr: effect_raft_is_blocked == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.node }} of cluster {{ $labels.cluster }} is blocked"
          description: It votes, but serves no requests. Pause any deploy, and run `effect-raft explain` for the cause.

      - alert: RaftKeepsAlarm
        expr: effect_raft_alarms > 0
        labels:
          # A handler that threw has not changed the state. The other kinds put data at risk.
          severity: '{{ if eq $labels.kind "command" }}warning{{ else }}critical{{ end }}'
        annotations:
          summary: "{{ $labels.node }} of cluster {{ $labels.cluster }} has an active alarm of kind {{ $labels.kind }}"
          description: "Run `effect-raft alarms` for details. Fix the cause, then clear the alarm."

      - alert: RaftDeadlinesAreOverdue
        expr: max by (cluster, service) (effect_raft_deadline_overdue_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The deadlines of {{ $labels.service }} in cluster {{ $labels.cluster }} are
            {{ $value | humanizeDuration }} overdue
          description: Run `effect-raft alarms`. Its deadline alarm names the cause, such as an error or a long backlog.

      - alert: RaftLeasesAreOverdue
        expr: max by (cluster, name) (effect_raft_leases_overdue) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} lease(s) of {{ $labels.name }} in cluster {{ $labels.cluster }} are overdue, but do not expire"
          description: Run `effect-raft alarms`, which reports an `onOutcome` that throws. Otherwise holders keep renewing late.

      - alert: RaftLeasesExpireTogether
        # It compares with the count before the expiries. A few holders that stop are normal.
        expr: |
          sum by (cluster, name) (increase(effect_raft_lease_expiries_total[5m]))
            > clamp_min(max by (cluster, name) (max_over_time(effect_raft_leases[5m])) / 4, 20)
        labels:
          severity: warning
        annotations:
          summary: More than a quarter of the leases of {{ $labels.name }} in cluster {{ $labels.cluster }} have expired in 5 minutes
          description: Check that their holders run, and that they can reach the members.

      - alert: RaftLeasePeriodsKeepRestarting
        expr: sum by (cluster, name) (increase(effect_raft_lease_period_restarts_total[10m])) > 5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The periods of the leases of {{ $labels.name }} in cluster {{ $labels.cluster }} keep restarting
          description: Elections or stalls of the leader delay the expiry of dead holders. Run `effect-raft status`, and check the load.

      - alert: RaftCertificateExpires
        expr: effect_raft_certificate_remaining_seconds < 14 * 86400
        labels:
          severity: critical
        annotations:
          summary: >-
            The certificate of {{ $labels.node }} of cluster {{ $labels.cluster }} expires in
            {{ $value | humanizeDuration }}
          description: Peers reject an expired certificate. Replace its files. No restart is needed.

      - alert: RaftClientsNearLimit
        # Of three members, two must have room for the clients of the third.
        expr: effect_raft_clients_connected > 2 / 3 * effect_raft_clients_limit
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node }} of cluster {{ $labels.cluster }} has {{ $value }} clients, over two thirds of its limit"
          description: Raise `ulimit -n` and `maxClients`, and list every member in the clients' `members`.

      - alert: RaftRefusesClients
        expr: rate(effect_raft_clients_refused_total[2m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node }} of cluster {{ $labels.cluster }} keeps refusing clients: {{ $labels.reason }}"
          description: Its log has the details. `Unfinished` means that the node, the clients or the network are too slow.

      - alert: RaftShedsRequests
        expr: rate(effect_raft_client_requests_shed_total[2m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node }} of cluster {{ $labels.cluster }} keeps turning requests away: {{ $labels.reason }}"
          description: "`Crowded` needs a faster CPU or fewer requests. `Full` needs a higher `maxRequests` or `maxRequestBytes`."

      - alert: RaftEvictsSessionsQuickly
        # Evictions are normal. At this rate, a client that is idle for ten minutes loses its session.
        expr: increase(effect_raft_sessions_evicted_total[10m]) > 16384
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node }} of cluster {{ $labels.cluster }} replaces all client sessions within 10 minutes"
          description: Waiting commands can fail with `Unknown`. Share one client per process.

      - alert: RaftMemberIsLost
        expr: effect_raft_members_lost > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} member(s) of cluster {{ $labels.cluster }} are unreachable from the leader {{ $labels.node }}"
          description: >-
            The cluster stays available while it has a quorum. Run `effect-raft status` to list the unreachable
            members, then restart them or run `effect-raft replace`.

      - alert: RaftNodeIsCutOff
        expr: effect_raft_has_leader == 0 and on (cluster) max by (cluster) (effect_raft_has_leader) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node }} of cluster {{ $labels.cluster }} has no leader, but other nodes do"
          description: >-
            It is partitioned, or waiting to be added. Run `effect-raft explain {{ $labels.node }}` for details.

      - alert: RaftMemberIsBehind
        expr: effect_raft_member_lag > 10000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.member }} of cluster {{ $labels.cluster }} lags by {{ $value }} entries"
          description: Its machine or network is too slow. Fault tolerance is reduced until it catches up.

      - alert: RaftLeaderChangesOften
        expr: max by (cluster) (increase(effect_raft_leader_changes_total[15m])) > 5
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.cluster }} has had {{ $value | humanize }} leader changes in 15 minutes"
          description: Commands wait during each election. Run `effect-raft history` for the reasons.

      - alert: RaftCommitsAreSlow
        expr: |
          histogram_quantile(0.99, sum by (cluster, le) (rate(effect_raft_commit_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "p99 commit latency of cluster {{ $labels.cluster }} is {{ $value | humanizeDuration }}"
          description: The disks of a quorum, or the network between them, are slow.

      - alert: RaftDiskIsSlow
        expr: |
          histogram_quantile(0.99, sum by (cluster, node, le) (rate(effect_raft_write_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            p99 write latency on {{ $labels.node }} of cluster {{ $labels.cluster }} is {{ $value | humanizeDuration }}
          description: A leader transfers leadership if a write exceeds `maxDiskStall`. Check for disk contention.

      - alert: RaftRequestsFail
        expr: |
          sum by (cluster, node, reason) (rate(effect_raft_requests_failed_total{reason=~"Busy|Unknown"}[5m])) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $value | humanize }} requests per second on {{ $labels.node }} of cluster {{ $labels.cluster }} fail with
            {{ $labels.reason }}
          description: The cluster is overloaded, or a quorum is slow.

      - alert: RaftSnapshotsFail
        expr: effect_raft_is_snapshot_failing == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node }} of cluster {{ $labels.cluster }} is failing to take snapshots"
          description: Its log will fill the disk. Run `effect-raft explain {{ $labels.node }}` for the cause.

      - alert: RaftReleasesDiffer
        expr: count by (cluster) (count by (cluster, release, version) (effect_raft_info)) > 1
        for: 1d
        labels:
          severity: warning
        annotations:
          summary: "The nodes of cluster {{ $labels.cluster }} have run {{ $value }} different versions for a day"
          description: New commands and log formats need all nodes upgraded. Run `effect-raft status` to see the versions.

      - alert: RaftSqlIsSlow
        expr: |
          histogram_quantile(0.99, sum by (cluster, node, kind, le) (
            rate(effect_raft_sql_statement_seconds_bucket{kind!="stream"}[5m])
          )) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            p99 SQL {{ $labels.kind }} latency on {{ $labels.node }} of cluster {{ $labels.cluster }} is
            {{ $value | humanizeDuration }}
          description: Run `effect-raft status` for the latest slow statements, and check their query plans.

      - alert: RaftSqlQueriesWait
        expr: |
          effect_raft_sql_waiting_queries > 100
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $value }} SQL queries are waiting on {{ $labels.node }} of cluster {{ $labels.cluster }}
          description: Slow queries occupy the readers, or the node lags. Run `effect-raft status` for details.

      - alert: RaftSqlConflictsAreFrequent
        expr: |
          sum by (cluster) (rate(effect_raft_sql_conflicts_total[5m])) > 1
          unless sum by (cluster) (rate(effect_raft_sql_conflicts_total[5m]))
            < 0.5 * sum by (cluster) (rate(effect_raft_sql_statement_seconds_count{kind="write"}[5m]))
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $value | humanize }} SQL transactions per second end in a conflict in cluster {{ $labels.cluster }}
          description: Transactions compete for the same rows. Shorten them, or write each as one statement.

      - alert: RaftSqlWalIsLarge
        expr: |
          effect_raft_sql_wal_bytes > 512 * 1024 * 1024
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: >-
            The SQL WAL on {{ $labels.node }} of cluster {{ $labels.cluster }} has {{ $value | humanize1024 }}B
          description: A long read or another process prevents checkpoints. End it before the disk is full.

      - alert: RaftWatchesAreUntracked
        expr: effect_raft_watches_untracked > 100 and rate(effect_raft_watch_reruns_total[5m]) > 500
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Writes keep rerunning {{ $value }} watches of {{ $labels.query }} on {{ $labels.node }}"
          description: The query depends on a whole map or state. Read a Table by key or by prefix instead.

      # The metrics of background work have no `cluster` label, so these alerts group by the scrape job.
      - alert: RaftBacklogGrows
        # A job that waits for its delay or for its next attempt is not late.
        expr: max by (job, name) (effect_raft_work_oldest_waiting_seconds) > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The oldest job of the queue {{ $labels.name }} has waited for {{ $value | humanizeDuration }}"
          description: >-
            Run `effect-raft work`. If nothing runs, start a worker. If RaftOutboxIsBlocked fires too, handle that
            first. Otherwise raise `concurrency`, or add workers unless it is an outbox, which uses only one.

      - alert: RaftOutboxIsBlocked
        # Other groups may succeed meanwhile, so no other alert fires.
        expr: max by (job, name) (effect_raft_work_oldest_blocked_seconds) > 600
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "An item of the outbox {{ $labels.name }} has failed or run for {{ $value | humanizeDuration }}"
          description: >-
            The rest of its group waits. Run `effect-raft work` for its ID and error. Fix the cause and run
            `effect-raft retry NAME ID`, or skip the item with `effect-raft delete NAME ID`.

      - alert: RaftWorkKeepsFailing
        # This includes a stuck outbox, which never gives up on an item.
        expr: |
          sum by (job, kind, name) (increase(effect_raft_work_runs_total{outcome="failure"}[10m])) > 0
            unless sum by (job, kind, name) (increase(effect_raft_work_runs_total{outcome="success"}[10m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Every run of the {{ $labels.kind }} {{ $labels.name }} has failed for 15 minutes"
          description: The log of its process has the cause. `Outbox.make` waits until its first item succeeds.

      - alert: RaftWorkHasFailed
        # Failures are kept, so this compares their number with that of an hour ago.
        expr: |
          max by (job, kind, name) (effect_raft_work{state="failed"}) > 0
            unless max by (job, kind, name) (effect_raft_work{state="failed"})
              <= max by (job, kind, name) (effect_raft_work{state="failed"} offset 1h)
        labels:
          severity: warning
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.name }} has given up on work, and keeps {{ $value }} failure(s)"
          description: Run `effect-raft work` for the causes. Fix them, then run `effect-raft retry NAME --all`.
