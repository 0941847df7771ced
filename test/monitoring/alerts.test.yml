# Unit tests of docs/monitoring/alerts.yml, for `promtool test rules`.
rule_files:
  - ../../docs/monitoring/alerts.yml

evaluation_interval: 1m

tests:
  - name: a healthy cluster fires no alerts, even during a rolling upgrade
    interval: 15s
    input_series:
      - series: effect_raft_members{cluster="kv", node="n1"}
        values: 3x300
      - series: effect_raft_has_leader{cluster="kv", node="n1"}
        values: 1x300
      - series: effect_raft_has_leader{cluster="kv", node="n2"}
        values: 1x100 _x2 0 1x200
      - series: effect_raft_is_stopped{cluster="kv", node="n1"}
        values: 0x300
      - series: effect_raft_alarms{cluster="kv", node="n1", kind="disk"}
        values: 0x300
      - series: effect_raft_members_lost{cluster="kv", node="n1"}
        values: 0x100 1x2 0x200
      - series: effect_raft_member_lag{cluster="kv", node="n1", member="n2"}
        values: 0x100 20000x2 0x200
      - series: effect_raft_leader_changes_total{cluster="kv", node="n1"}
        values: 1x100 2x100 3x100
      - series: effect_raft_certificate_remaining_seconds{cluster="kv", node="n1"}
        values: 7776000-15x300
      - series: effect_raft_is_snapshot_failing{cluster="kv", node="n1"}
        values: 0x300
      - series: effect_raft_info{cluster="kv", node="n1", release="0.1.0"}
        values: 1x300
      - series: effect_raft_info{cluster="kv", node="n2", release="0.1.0"}
        values: 1x100
      - series: effect_raft_info{cluster="kv", node="n2", release="0.2.0"}
        values: _x100 1x200
      - series: effect_raft_write_seconds_bucket{cluster="kv", node="n1", le="0.0512"}
        values: 0+100x300
      - series: effect_raft_write_seconds_bucket{cluster="kv", node="n1", le="+Inf"}
        values: 0+100x300
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 26m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 1h

  - name: there is no leader, and one node has a fatal error
    interval: 15s
    input_series:
      - series: effect_raft_members{cluster="kv", node="n1"}
        values: 3x20
      - series: effect_raft_has_leader{cluster="kv", node="n1"}
        values: 1x4 0x16
      - series: effect_raft_is_stopped{cluster="kv", node="n2"}
        values: 0x4 1x16
    alert_rule_test:
      - alertname: RaftHasNoLeader
        eval_time: 1m
      - &no-leader
        alertname: RaftHasNoLeader
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: kv }
            exp_annotations:
              summary: Cluster kv has no leader
              description: Writes fail, and only stale reads are served. Run `effect-raft explain` for the cause.
      - alertname: RaftNodeHasStopped
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: kv, node: n2 }
            exp_annotations:
              summary: n2 of cluster kv has stopped with a fatal error
              description: Continuing would have been unsafe. See its log or `effect-raft status` for the reason.

  - name: one node stays blocked, and another recovers quickly
    interval: 15s
    input_series:
      - series: effect_raft_is_blocked{cluster="kv", node="n1"}
        values: 0x7 1x2 0x10
      - series: effect_raft_is_blocked{cluster="kv", node="n2"}
        values: 0 1x19
    alert_rule_test:
      - alertname: RaftNodeIsBlocked
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: kv, node: n2 }
            exp_annotations:
              summary: n2 of cluster kv is blocked
              description: It votes, but serves no requests. Pause any deploy, and run `effect-raft explain` for the cause.

  - name: all nodes are down
    interval: 15s
    input_series:
      - series: effect_raft_members{cluster="kv", node="n1"}
        values: 3x4 stale
      - series: effect_raft_has_leader{cluster="kv", node="n1"}
        values: 1x4 stale
    alert_rule_test:
      - *no-leader
      - <<: *no-leader
        eval_time: 2h

  - name: a disk has lost entries, a handler has thrown, and a certificate expires
    interval: 15s
    input_series:
      - series: effect_raft_alarms{cluster="kv", node="n3", kind="disk"}
        values: 0 1x4
      - series: effect_raft_alarms{cluster="kv", node="n3", kind="command"}
        values: 0 2x4
      - series: effect_raft_certificate_remaining_seconds{cluster="kv", node="n3"}
        values: 172800x4
    alert_rule_test:
      - alertname: RaftKeepsAlarm
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: kv, node: n3, kind: disk }
            exp_annotations:
              summary: n3 of cluster kv has an active alarm of kind disk
              description: "Run `effect-raft alarms` for details. Fix the cause, then clear the alarm."
          - exp_labels: { severity: warning, cluster: kv, node: n3, kind: command }
            exp_annotations:
              summary: n3 of cluster kv has an active alarm of kind command
              description: "Run `effect-raft alarms` for details. Fix the cause, then clear the alarm."
      - alertname: RaftCertificateExpires
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: kv, node: n3 }
            exp_annotations:
              summary: The certificate of n3 of cluster kv expires in 2d 0h 0m 0s
              description: Peers reject an expired certificate. Replace its files. No restart is needed.

  - name: one member is unreachable, one is partitioned, and one lags
    interval: 15s
    input_series:
      - series: effect_raft_members_lost{cluster="kv", node="n1"}
        values: 1x80
      - series: effect_raft_has_leader{cluster="kv", node="n1"}
        values: 1x80
      - series: effect_raft_has_leader{cluster="kv", node="n2"}
        values: 0x80
      - series: effect_raft_member_lag{cluster="kv", node="n1", member="n3"}
        values: 50000x80
      - series: effect_raft_is_snapshot_failing{cluster="kv", node="n3"}
        values: 1x200
    alert_rule_test:
      - alertname: RaftMemberIsLost
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, node: n1 }
            exp_annotations:
              summary: 1 member(s) of cluster kv are unreachable from the leader n1
              description: >-
                The cluster stays available while it has a quorum. Run `effect-raft status` to list the unreachable
                members, then restart them or run `effect-raft replace`.
      - alertname: RaftNodeIsCutOff
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, node: n2 }
            exp_annotations:
              summary: n2 of cluster kv has no leader, but other nodes do
              description: >-
                It is partitioned, or waiting to be added. Run `effect-raft explain n2` for details.
      - alertname: RaftMemberIsBehind
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, node: n1, member: n3 }
            exp_annotations:
              summary: n3 of cluster kv lags by 50000 entries
              description: Its machine or network is too slow. Fault tolerance is reduced until it catches up.
      - alertname: RaftSnapshotsFail
        eval_time: 31m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, node: n3 }
            exp_annotations:
              summary: n3 of cluster kv is failing to take snapshots
              description: Its log will fill the disk. Run `effect-raft explain n3` for the cause.

  - name: leaders change, disks are slow, and requests fail
    interval: 15s
    input_series:
      - series: effect_raft_leader_changes_total{cluster="kv", node="n1"}
        values: 0+1x80
      - series: effect_raft_commit_seconds_bucket{cluster="kv", node="n1", le="0.8192"}
        values: 0x80
      - series: effect_raft_commit_seconds_bucket{cluster="kv", node="n1", le="1.6384"}
        values: 0+100x80
      - series: effect_raft_commit_seconds_bucket{cluster="kv", node="n1", le="+Inf"}
        values: 0+100x80
      - series: effect_raft_write_seconds_bucket{cluster="kv", node="n2", le="0.8192"}
        values: 0x80
      - series: effect_raft_write_seconds_bucket{cluster="kv", node="n2", le="1.6384"}
        values: 0+100x80
      - series: effect_raft_write_seconds_bucket{cluster="kv", node="n2", le="+Inf"}
        values: 0+100x80
      - series: effect_raft_requests_failed_total{cluster="kv", node="n1", reason="Busy"}
        values: 0+150x80
      - series: effect_raft_requests_failed_total{cluster="kv", node="n1", reason="NotLeader"}
        values: 0+150x80
    alert_rule_test:
      - alertname: RaftLeaderChangesOften
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv }
            exp_annotations:
              summary: Cluster kv has had 60 leader changes in 15 minutes
              description: Commands wait during each election. Run `effect-raft history` for the reasons.
      - alertname: RaftCommitsAreSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv }
            exp_annotations:
              summary: p99 commit latency of cluster kv is 1.63s
              description: The disks of a quorum, or the network between them, are slow.
      - alertname: RaftDiskIsSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, node: n2 }
            exp_annotations:
              summary: p99 write latency on n2 of cluster kv is 1.63s
              description: >-
                A leader transfers leadership if a write exceeds `maxDiskStall`. Check for disk contention.
      - alertname: RaftRequestsFail
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, node: n1, reason: Busy }
            exp_annotations:
              summary: 10 requests per second on n1 of cluster kv fail with Busy
              description: The cluster is overloaded, or a quorum is slow.

  - name: an upgrade was not finished
    interval: 4m
    input_series:
      - series: effect_raft_info{cluster="kv", node="n1", release="0.1.0"}
        values: 1x400
      - series: effect_raft_info{cluster="kv", node="n2", release="0.2.0"}
        values: 1x400
    alert_rule_test:
      - alertname: RaftReleasesDiffer
        eval_time: 1d1h
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv }
            exp_annotations:
              summary: The nodes of cluster kv have run 2 different versions for a day
              description: >-
                New commands and log formats need all nodes upgraded. Run `effect-raft status` to see the versions.

  - name: a SQL database is overloaded, and another is only busy
    interval: 1m
    input_series:
      - series: effect_raft_sql_statement_seconds_bucket{cluster="app", node="n1", kind="read", le="1"}
        values: 0x20
      - series: effect_raft_sql_statement_seconds_bucket{cluster="app", node="n1", kind="read", le="2"}
        values: 0+60x20
      - series: effect_raft_sql_statement_seconds_bucket{cluster="app", node="n1", kind="read", le="+Inf"}
        values: 0+60x20
      - series: effect_raft_sql_waiting_queries{cluster="app", node="n1"}
        values: 500x20
      - series: effect_raft_sql_conflicts_total{cluster="app", node="n1"}
        values: 0+600x20
      - series: effect_raft_sql_statement_seconds_count{cluster="app", node="n1", kind="write"}
        values: 0+900x20
      - series: effect_raft_sql_wal_bytes{cluster="app", node="n1"}
        values: 1073741824x20
      - series: effect_raft_sql_waiting_queries{cluster="busy", node="n1"}
        values: 20x20
      - series: effect_raft_sql_conflicts_total{cluster="busy", node="n1"}
        values: 0+600x20
      - series: effect_raft_sql_statement_seconds_count{cluster="busy", node="n1", kind="write"}
        values: 0+60000x20
      - series: effect_raft_sql_wal_bytes{cluster="busy", node="n1"}
        values: 33554432x20
    alert_rule_test:
      - alertname: RaftSqlIsSlow
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: app, node: n1, kind: read }
            exp_annotations:
              summary: p99 SQL read latency on n1 of cluster app is 1.99s
              description: Run `effect-raft status` for the latest slow statements, and check their query plans.
      - alertname: RaftSqlQueriesWait
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: app, node: n1 }
            exp_annotations:
              summary: 500 SQL queries are waiting on n1 of cluster app
              description: Slow queries occupy the readers, or the node lags. Run `effect-raft status` for details.
      - alertname: RaftSqlConflictsAreFrequent
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: app }
            exp_annotations:
              summary: 10 SQL transactions per second end in a conflict in cluster app
              description: Transactions compete for the same rows. Shorten them, or write each as one statement.
      - alertname: RaftSqlWalIsLarge
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: app, node: n1 }
            exp_annotations:
              summary: The SQL WAL on n1 of cluster app has 1GiB
              description: A long read or another process prevents checkpoints. End it before the disk is full.

  - name: a late queue fires, and a large queue that is on time does not
    interval: 1m
    input_series:
      - series: effect_raft_work_oldest_waiting_seconds{job="app", node="n1", kind="queue", name="mail"}
        values: 0+60x20
      - series: effect_raft_work_oldest_waiting_seconds{job="app", node="n2", kind="queue", name="mail"}
        values: 0+59x20
      - series: effect_raft_work_oldest_waiting_seconds{job="app", node="n1", kind="queue", name="reminders"}
        values: 0x20
      - series: effect_raft_work{job="app", node="n1", kind="queue", name="reminders", state="waiting"}
        values: 0+1000x20
    alert_rule_test:
      - alertname: RaftBacklogGrows
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: app, name: mail }
            exp_annotations:
              summary: The oldest job of the queue mail has waited for 20m 0s
              description: >-
                Run `effect-raft work`. If nothing runs, start a worker. If RaftOutboxIsBlocked fires too, handle that
                first. Otherwise raise `concurrency`, or add workers unless it is an outbox, which uses only one.

  - name: a blocked group fires, and a short outage does not
    interval: 1m
    input_series:
      - series: effect_raft_work_oldest_blocked_seconds{job="app", node="n1", kind="outbox", name="app/Orders.mails"}
        values: 0+60x20
      - series: effect_raft_work_oldest_blocked_seconds{job="app", node="n2", kind="outbox", name="app/Orders.mails"}
        values: 0+59x20
      - series: effect_raft_work_oldest_blocked_seconds{job="app", node="n1", kind="outbox", name="app/Orders.hooks"}
        values: 0x10 0+60x9
    alert_rule_test:
      - alertname: RaftOutboxIsBlocked
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: app, name: app/Orders.mails }
            exp_annotations:
              summary: An item of the outbox app/Orders.mails has failed or run for 20m 0s
              description: >-
                The rest of its group waits. Run `effect-raft work` for its ID and error. Fix the cause and run
                `effect-raft retry NAME ID`, or skip the item with `effect-raft delete NAME ID`.

  - name: many untracked watches fire, but only if writes rerun them
    interval: 1m
    input_series:
      - series: effect_raft_watches_untracked{cluster="c", node="n1", query="app/Fleet.All"}
        values: 2000x20
      - series: effect_raft_watch_reruns_total{cluster="c", node="n1", query="app/Fleet.All"}
        values: 0+60000x20
      - series: effect_raft_watches_untracked{cluster="c", node="n1", query="app/Fleet.Settings"}
        values: 2000x20
      - series: effect_raft_watch_reruns_total{cluster="c", node="n1", query="app/Fleet.Settings"}
        values: 0+2000x20
    alert_rule_test:
      - alertname: RaftWatchesAreUntracked
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1, query: app/Fleet.All }
            exp_annotations:
              summary: Writes keep rerunning 2000 watches of app/Fleet.All on n1
              description: The query depends on a whole map or state. Read a Table by key or by prefix instead.

  - name: a stuck outbox fires, but neither a single failure nor failures among successes do
    interval: 1m
    input_series:
      - series: effect_raft_work_runs_total{job="app", kind="outbox", name="events", outcome="failure"}
        values: 0+1x20
      - series: effect_raft_work_runs_total{job="app", kind="outbox", name="events", outcome="success"}
        values: 7x20
      - series: effect_raft_work_runs_total{job="app", kind="cron job", name="report", outcome="failure"}
        values: 0 1x19
      - series: effect_raft_work_runs_total{job="app", kind="queue", name="mail", outcome="failure"}
        values: 0+1x20
      - series: effect_raft_work_runs_total{job="app", kind="queue", name="mail", outcome="success"}
        values: 0+9x20
    alert_rule_test:
      - alertname: RaftWorkKeepsFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: app, kind: outbox, name: events }
            exp_annotations:
              summary: Every run of the outbox events has failed for 15 minutes
              description: The log of its process has the cause. `Outbox.make` waits until its first item succeeds.

  - name: a new failure fires for an hour, also if it is the first of its series
    interval: 1m
    input_series:
      - series: effect_raft_work{job="app", node="n1", kind="cron job", name="report", state="failed"}
        values: 2x70 3x80
      - series: effect_raft_work{job="app", node="n1", kind="queue", name="mail", state="failed"}
        values: _x70 1x80
      - series: effect_raft_work{job="app", node="n1", kind="queue", name="old", state="failed"}
        values: 5x150
    alert_rule_test:
      - alertname: RaftWorkHasFailed
        eval_time: 75m
        exp_alerts:
          - exp_labels: { severity: warning, job: app, kind: cron job, name: report }
            exp_annotations:
              summary: The cron job report has given up on work, and keeps 3 failure(s)
              description: Run `effect-raft work` for the causes. Fix them, then run `effect-raft retry NAME --all`.
          - exp_labels: { severity: warning, job: app, kind: queue, name: mail }
            exp_annotations:
              summary: The queue mail has given up on work, and keeps 1 failure(s)
              description: Run `effect-raft work` for the causes. Fix them, then run `effect-raft retry NAME --all`.
      - alertname: RaftWorkHasFailed
        eval_time: 140m
        exp_alerts: []

  - name: one service stays overdue, and another works off its backlog after an outage
    interval: 1m
    input_series:
      - series: effect_raft_deadline_overdue_seconds{cluster="kv", node="n1", service="app/Shop"}
        values: 0+60x10
      - series: effect_raft_deadline_overdue_seconds{cluster="kv", node="n1", service="app/Mail"}
        values: 0x7 7200 3600 600
    alert_rule_test:
      - alertname: RaftDeadlinesAreOverdue
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, service: app/Shop }
            exp_annotations:
              summary: The deadlines of app/Shop in cluster kv are 10m 0s overdue
              description: Run `effect-raft alarms`. Its deadline alarm names the cause, such as an error or a long backlog.

  - name: a stuck lease, a mass expiry and repeated restarts fire, but normal turnover and one election do not
    interval: 1m
    input_series:
      - series: effect_raft_leases{cluster="kv", node="n1", name="app/Fleet.alive"}
        values: 1000x13 400x2
      - series: effect_raft_leases_overdue{cluster="kv", node="n1", name="app/Fleet.alive"}
        values: 2x15
      - series: effect_raft_lease_expiries_total{cluster="kv", node="n1", name="app/Fleet.alive"}
        values: 0x13 600x2
      - series: effect_raft_lease_period_restarts_total{cluster="kv", node="n1", name="app/Fleet.alive"}
        values: 0+2x15
      - series: effect_raft_leases{cluster="kv", node="n1", name="app/Chat.online"}
        values: 1000x15
      - series: effect_raft_leases_overdue{cluster="kv", node="n1", name="app/Chat.online"}
        values: 0x13 30x2
      - series: effect_raft_lease_expiries_total{cluster="kv", node="n1", name="app/Chat.online"}
        values: 0+10x15
      - series: effect_raft_lease_period_restarts_total{cluster="kv", node="n1", name="app/Chat.online"}
        values: 0x7 1x8
    alert_rule_test:
      - alertname: RaftLeasesAreOverdue
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, name: app/Fleet.alive }
            exp_annotations:
              summary: 2 lease(s) of app/Fleet.alive in cluster kv are overdue, but do not expire
              description: Run `effect-raft alarms`, which reports an `onOutcome` that throws. Otherwise holders keep renewing late.
      - alertname: RaftLeasesExpireTogether
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, name: app/Fleet.alive }
            exp_annotations:
              summary: More than a quarter of the leases of app/Fleet.alive in cluster kv have expired in 5 minutes
              description: Check that their holders run, and that they can reach the members.
      - alertname: RaftLeasePeriodsKeepRestarting
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, name: app/Fleet.alive }
            exp_annotations:
              summary: The periods of the leases of app/Fleet.alive in cluster kv keep restarting
              description: Elections or stalls of the leader delay the expiry of dead holders. Run `effect-raft status`, and check the load.

  - name: a lasting overload by clients fires, but a crowd that connects once does not
    interval: 1m
    input_series:
      - series: effect_raft_clients_connected{cluster="kv", node="n1"}
        values: 9000x20
      - series: effect_raft_clients_connected{cluster="kv", node="n2"}
        values: 0x15 4000x4
      - series: effect_raft_clients_limit{cluster="kv", node="n1"}
        values: 12288x20
      - series: effect_raft_clients_limit{cluster="kv", node="n2"}
        values: 12288x20
      - series: effect_raft_clients_refused_total{cluster="kv", node="n1", reason="Full"}
        values: 0+5x20
      - series: effect_raft_clients_refused_total{cluster="kv", node="n2", reason="Full"}
        values: 0x17 500x2
      - series: effect_raft_client_requests_shed_total{cluster="kv", node="n1", reason="Crowded"}
        values: 0+100x20
      - series: effect_raft_client_requests_shed_total{cluster="kv", node="n2", reason="Crowded"}
        values: 0x17 9000x2
      - series: effect_raft_sessions_evicted_total{cluster="kv", node="n1"}
        values: 0+2000x20
      - series: effect_raft_sessions_evicted_total{cluster="kv", node="n2"}
        values: 0x12 10000x7
    alert_rule_test:
      - alertname: RaftClientsNearLimit
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, node: n1 }
            exp_annotations:
              summary: "n1 of cluster kv has 9000 clients, over two thirds of its limit"
              description: "Raise `ulimit -n` and `maxClients`, and list every member in the clients' `members`."
      - alertname: RaftRefusesClients
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, node: n1, reason: Full }
            exp_annotations:
              summary: "n1 of cluster kv keeps refusing clients: Full"
              description: "Its log has the details. `Unfinished` means that the node, the clients or the network are too slow."
      - alertname: RaftShedsRequests
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, node: n1, reason: Crowded }
            exp_annotations:
              summary: "n1 of cluster kv keeps turning requests away: Crowded"
              description: "`Crowded` needs a faster CPU or fewer requests. `Full` needs a higher `maxRequests` or `maxRequestBytes`."
      - alertname: RaftEvictsSessionsQuickly
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: kv, node: n1 }
            exp_annotations:
              summary: "n1 of cluster kv replaces all client sessions within 10 minutes"
              description: "Waiting commands can fail with `Unknown`. Share one client per process."
