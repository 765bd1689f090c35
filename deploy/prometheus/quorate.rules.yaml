# Alert rules for Quorate. Needs the scrape job to be called `quorate`; see docs/reference/metrics.md.
# Each runbook_url leads into the installed manual. If you publish the manual, replace file:///opt/quorate with its address.
# Tested with `promtool test rules quorate.rules.test.yaml`.
groups:
  - name: quorate
    # The default of one minute would delay an alert by up to two minutes.
    interval: 5s
    rules:
      - alert: QuorateNoLeader
        expr: max by (cluster) (quorate_raft_has_leader) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.cluster }} has no leader
          description: No member of cluster {{ $labels.cluster }} is the leader or can reach one. Writes and linearizable reads are refused; routers keep their current model.
          remedy: Restart or reconnect voters until a majority is running and connected to NATS (`quorate members`). If they are permanently lost, run `quorate recover`.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#the-quorum-is-lost

      - alert: QuorateNoWrites
        # Only the leader's view counts: a member that is cut off cannot write, while the cluster can. Without a leader,
        # QuorateNoLeader fires. A standalone controller has no Raft.
        expr: >-
          max by (cluster) (quorate_ready_condition{condition="writes"} unless on (cluster, node) quorate_raft_is_leader == 0) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.cluster }} accepts no writes
          description: The cluster has a leader, but writes are refused or not committed. Reads are served; routers keep their current model.
          remedy: "`quorate status` shows which voters are affected, and why. The most common cause is full disks."
          runbook_url: file:///opt/quorate/docs/guides/operations.md#writes-stall

      - alert: QuorateControllerDown
        # `up` has no `cluster` label, so it gets the one that the target reported last, if that was within a day.
        expr: >-
          (up{job="quorate"} == 0) * on (instance) group_left (cluster)
          topk by (instance) (1, max_over_time(timestamp(quorate_info{job="quorate"})[1d:15s]))
          or on (instance) up{job="quorate"} == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Controller at {{ $labels.instance }} cannot be scraped
          description: Prometheus gets no response from the controller at {{ $labels.instance }}. The process is down, or the network path to it is broken.
          remedy: Restart the controller on its data directory; it catches up automatically. If it does not start, read its last log line, and inspect the directory with `quorate doctor --data-dir DIR`.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#a-machine-has-failed

      - alert: QuorateTargetsMissing
        # Targets that service discovery has dropped have no `up` series, so no other alert could fire.
        expr: absent(up{job="quorate"})
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Prometheus has no Quorate controllers to scrape
          description: The job `quorate` has no targets, so no other Quorate alert can fire.
          remedy: Check that the controllers are running, and check the scrape configuration and service discovery of the job `quorate`.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#no-member-is-reachable

      - alert: QuorateClusterMissing
        # One of several clusters has gone from the job. A cluster that was retired on purpose stops firing after an hour.
        expr: group by (cluster) (last_over_time(quorate_info[1h])) unless group by (cluster) (quorate_info)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No controller of cluster {{ $labels.cluster }} is being scraped
          description: The cluster had metrics within the last hour, and has none now.
          remedy: Check that its controllers are running, and that service discovery still lists them.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#no-member-is-reachable

      - alert: QuorateNoFailureTolerated
        # Controllers of earlier versions report only the number of reachable voters.
        expr: quorate_raft_voters >= 3 and (quorate_raft_voters_able or quorate_raft_voters_active) <= floor(quorate_raft_voters / 2) + 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.cluster }} cannot tolerate another failure
          description: In cluster {{ $labels.cluster }}, led by {{ $labels.node }}, at most a bare majority of the voters can store entries. One more failure stops all writes.
          remedy: "`quorate status` shows the unhealthy voters. Free space on their disks, restart them, or replace them as it advises."
          runbook_url: file:///opt/quorate/docs/guides/operations.md#a-machine-has-failed

      - alert: QuorateTwoLeaders
        expr: count by (cluster) (quorate_raft_is_leader == 1) > 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.cluster }} has {{ $value }} controllers that claim to be the leader
          description: An isolated leader steps down within a second. If this lasts longer, two clusters use the same name, or a controller was left behind by a recovery.
          remedy: Compare the terms and timelines of the leaders with `quorate status`, and stop the controller that does not belong to the cluster.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#two-clusters-have-the-same-name

      - alert: QuorateTimelinesDiffer
        # A removed controller stays on its old timeline.
        expr: >-
          max by (cluster) (quorate_timeline_epoch unless on (cluster, node) quorate_state{state="removed"} == 1)
          != min by (cluster) (quorate_timeline_epoch unless on (cluster, node) quorate_state{state="removed"} == 1)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Members of cluster {{ $labels.cluster }} are on different timelines
          description: After a restore, a recovery or a migration, every member switches to the new timeline within seconds. At least one member has not switched for five minutes.
          remedy: Find the member with `quorate members`. If it was left behind by a recovery, stop it, make it blank with `quorate reset --data-dir DIR`, and join it again.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#reuse-the-machine-of-a-removed-member

      - alert: QuorateNotReady
        expr: quorate_ready == 0 unless on (cluster, node) quorate_state{state=~"blank|removed|stopping"} == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} is not ready
          description: The controller is running, but cannot serve requests. The metric quorate_ready_condition shows which condition is not met.
          remedy: Request /readyz from the controller; the response explains the cause.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#a-controller-falls-behind

      - alert: QuorateAlarm
        expr: quorate_alarms > 0
        for: 15s
        labels:
          severity: '{{ if eq $labels.severity "error" }}critical{{ else }}warning{{ end }}'
        annotations:
          summary: Alarm {{ $labels.code }} on controller {{ $labels.node }} of cluster {{ $labels.cluster }}
          description: The controller has raised an alarm.
          remedy: "`quorate status` shows the message of the alarm and its remedy."
          runbook_url: file:///opt/quorate/docs/reference/alarms.md

      - alert: QuorateLeaderChangesOften
        expr: max by (cluster) (increase(quorate_raft_leader_changes_total[15m])) > 5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Cluster {{ $labels.cluster }} changes its leader frequently
          description: The leader changed more than five times in 15 minutes. Each change delays writes by a few hundred milliseconds.
          remedy: Check the event-loop delay, the log sync time and the NATS connections of the members. On a slow network, raise `--election-timeout` on all of them.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#the-leader-changes-often

      - alert: QuorateFollowerBehind
        expr: quorate_raft_follower_lag_entries > 10000 and quorate_raft_follower_active == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.follower }} of cluster {{ $labels.cluster }} is {{ $value }} entries behind
          description: The follower is reachable, but is not catching up. If the leader fails now, this follower cannot take over.
          remedy: Check the follower's disk (log sync time), CPU and connection to NATS. `quorate members` shows its lag.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#a-controller-falls-behind

      - alert: QuorateApplyBehind
        expr: quorate_raft_commit_index - quorate_raft_applied_index > 10000
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The model of {{ $labels.node }} of cluster {{ $labels.cluster }} is {{ $value }} entries behind its log
          description: Entries are committed faster than this controller applies them.
          remedy: Check the controller's CPU and the disk of its data directory.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#a-controller-falls-behind

      - alert: QuorateSnapshotsRepeat
        expr: increase(quorate_snapshots_installed_total[1h]) > 3
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} received {{ $value }} snapshots in an hour
          description: The controller repeatedly falls so far behind that the leader has already compacted the entries that it needs.
          remedy: Keep more of the log on all members (`--compact-keep`), or find out why the controller is unreachable so often.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#a-controller-falls-behind

      - alert: QuorateLogSyncSlow
        expr: histogram_quantile(0.99, sum by (cluster, node, le) (rate(quorate_log_sync_duration_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.node }} of cluster {{ $labels.cluster }} syncs slowly
          description: More than 1% of log writes take longer than 100 ms. This delays commits, and may cause elections.
          remedy: Move the data directory to a dedicated disk that syncs within a few milliseconds.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#a-disk-is-slow

      - alert: QuorateCommitSlow
        expr: histogram_quantile(0.99, sum by (cluster, node, le) (rate(quorate_commit_duration_seconds_bucket[5m]))) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Writes through {{ $labels.node }} of cluster {{ $labels.cluster }} are slow
          description: More than 1% of writes take longer than a second from being proposed to being applied.
          remedy: Check the log sync time and the event-loop delay of the members, and the load on NATS.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#a-disk-is-slow

      - alert: QuorateEventLoopBusy
        expr: rate(quorate_event_loop_busy_seconds_total[5m]) > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} is saturating its CPU
          description: Its event loop was busy for more than 90% of the last five minutes.
          remedy: Find the source of the load on the dashboard (requests, events or routers), or give the controller a faster CPU.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#a-controller-falls-behind

      - alert: QuorateOverloaded
        expr: sum by (cluster, node, source) (rate(quorate_rejected_messages_total{reason=~"overloaded|backlog"}[5m])) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} is rejecting {{ $labels.source }} messages
          description: A queue or a socket buffer is full. The senders retry later.
          remedy: Compare quorate_queue_depth with quorate_queue_limit to find the full queue.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#a-controller-falls-behind

      - alert: QuorateNatsDisconnected
        expr: min by (cluster, node) (quorate_nats_connected) == 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} has lost a connection to NATS
          description: The controller is running, but at least one of its connections is down, which cuts it off from the other controllers or from routers.
          remedy: Check its NATS server and the network path to it. `quorate check nats` tests everything that a controller needs.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#nats-is-down

      - alert: QuorateNatsServerMissing
        expr: max by (cluster, server) (quorate_nats_server_up) == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: NATS server {{ $labels.server }} of cluster {{ $labels.cluster }} is missing
          description: No controller can use this server. It is down, has no route to the others, or has no valid certificate.
          remedy: "`quorate status` shows the cause, and the command that repairs it."
          runbook_url: file:///opt/quorate/docs/guides/operations.md#a-nats-server-is-missing

      - alert: QuorateLastNatsServer
        expr: sum by (cluster) (max by (cluster, server) (quorate_nats_server_up)) == 1 and count by (cluster) (max by (cluster, server) (quorate_nats_server_up)) > 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.cluster }} has only one NATS server left
          description: If this server fails too, the cluster stops.
          remedy: "Start the NATS servers that `quorate status` names."
          runbook_url: file:///opt/quorate/docs/guides/operations.md#a-nats-server-is-missing

      - alert: QuorateCertificateExpires
        expr: min by (cluster, server) (quorate_nats_certificate_expiry_timestamp_seconds) - time() < 30 * 86400
        labels:
          severity: warning
        annotations:
          summary: The certificate of NATS server {{ $labels.server }} of cluster {{ $labels.cluster }} expires within 30 days
          description: When it has expired, nothing can connect to this server.
          remedy: "Run `quorate deploy renew --ssh USER`. For other setups, `quorate status` names the command."
          runbook_url: file:///opt/quorate/docs/guides/security.md#certificates

      - alert: QuorateAuthorityExpires
        expr: min by (cluster) (quorate_nats_authority_expiry_timestamp_seconds) - time() < 30 * 86400
        labels:
          severity: warning
        annotations:
          summary: The certificate authority of cluster {{ $labels.cluster }} expires within 30 days
          description: When it has expired, nothing can connect to any NATS server.
          remedy: "Run `quorate auth certificate --authority`, and install the new certificates as it says."
          runbook_url: file:///opt/quorate/docs/guides/security.md#certificates

      - alert: QuorateStorageLow
        expr: quorate_storage_free_bytes < 1e9 or quorate_storage_free_bytes < 2 * sum without (database) (quorate_storage_size_bytes)
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} has {{ $value | humanize1024 }}B left on its disk
          description: The free space is below 1 GB, or too small to receive a snapshot of the model. When the disk is full, the controller accepts no writes.
          remedy: Free space on the disk of the data directory, or enlarge the disk. Inside the data directory, delete only files in `backups/`.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#a-disk-is-full

      - alert: QuorateBackupOverdue
        expr: time() - quorate_backup_last_success_timestamp_seconds > 2 * quorate_backup_interval_seconds + 300 and time() - process_start_time_seconds > 2 * quorate_backup_interval_seconds + 300
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} has made no backup for {{ $value | humanizeDuration }}
          description: At least two scheduled backups in a row were missed.
          remedy: Find the cause in the controller's log. Check that the backup directory exists, is writable and has free space.
          runbook_url: file:///opt/quorate/docs/guides/backup-and-restore.md#scheduled-backups

      - alert: QuorateRoutersAway
        expr: quorate_routers{state="away"} / ignoring (state) sum without (state) (quorate_routers) > 0.2 and on (cluster, node) quorate_raft_is_leader == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the routers of cluster {{ $labels.cluster }} are offline"
          description: More than a fifth of the routers known to the leader have stopped sending heartbeats.
          remedy: "`quorate routers --offline` lists them, and shows when each was last seen. Check their NATS servers and leaf nodes."
          runbook_url: file:///opt/quorate/docs/guides/operations.md#routers-are-offline

      - alert: QuorateRouterAway
        # The range bridges a change of the leader.
        expr: max by (cluster, router) (max_over_time(quorate_router_away_seconds[3m])) > 3600
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Router {{ $labels.router }} of cluster {{ $labels.cluster }} has been offline for more than an hour
          description: The router keeps its last config, but receives no changes.
          remedy: Check the power and the network of its site. If the site is closed, disable or retire the router.
          runbook_url: file:///opt/quorate/docs/guides/operations.md#routers-are-offline

      - alert: QuorateRoutersRejectChange
        expr: max by (cluster) (quorate_router_reports{state="rejected"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Routers of cluster {{ $labels.cluster }} that reject a change: {{ $value }}"
          description: The programs on these routers could not apply an entity, so their configuration differs from the model.
          remedy: "`quorate status` shows the reason, and the command that undoes the change if that is safe."
          runbook_url: file:///opt/quorate/docs/guides/operations.md#routers-reject-a-change

      - alert: QuorateRoutersStuck
        expr: max by (cluster) (quorate_routers_stuck) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Routers of cluster {{ $labels.cluster }} that are stuck: {{ $value }}"
          description: The programs on these routers have neither applied nor rejected a change for more than a minute.
          remedy: "`quorate routers --offline` lists them. Read their logs: an apply handler may hang."
          runbook_url: file:///opt/quorate/docs/guides/rollouts.md#routers-that-need-attention

      - alert: QuorateRoutersUnhealthy
        expr: max by (cluster) (quorate_router_health{state="unhealthy"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Routers of cluster {{ $labels.cluster }} that are unhealthy: {{ $value }}"
          description: The health checks of these routers fail.
          remedy: "`quorate routers --offline` lists them with the reason."
          runbook_url: file:///opt/quorate/docs/guides/rollouts.md#routers-that-need-attention

      - alert: QuorateVersionsDiffer
        expr: count by (cluster) (count by (cluster, version) (quorate_info)) > 1
        for: 2h
        labels:
          severity: info
        annotations:
          summary: Controllers of cluster {{ $labels.cluster }} run different versions
          description: A rolling upgrade normally takes minutes, but the versions have differed for two hours.
          remedy: "`quorate members` shows the version of each member. Upgrade the remaining members with `quorate upgrade`."
          runbook_url: file:///opt/quorate/docs/guides/upgrades.md

      - alert: QuorateUpgradeNotFinal
        expr: max by (cluster) (quorate_upgrade_pending) == 1
        for: 2h
        labels:
          severity: info
        annotations:
          summary: The upgrade of cluster {{ $labels.cluster }} is not final
          description: The upgrade has been open for two hours. New features stay disabled until it is final.
          remedy: "Run `quorate deploy finalize --ssh USER`, or go back with `quorate deploy rollback --ssh USER`."
          runbook_url: file:///opt/quorate/docs/guides/upgrades.md
