# `promtool test rules quorate.rules.test.yaml`: for each alert what raises it, and what does not.
rule_files:
  - quorate.rules.yaml

evaluation_interval: 15s

tests:
  - name: a controller is killed, and started again
    interval: 15s
    input_series:
      - series: up{job="quorate", instance="a:4280"}
        values: 1 1 0 0 0 0 1 1
      - series: up{job="quorate", instance="b:4280"}
        values: 1 1 1 1 1 1 1 1
      - series: up{job="other", instance="c:80"}
        values: 0 0 0 0 0 0 0 0
    alert_rule_test:
      - eval_time: 45s
        alertname: QuorateControllerDown
        exp_alerts: []
      - eval_time: 75s
        alertname: QuorateControllerDown
        exp_alerts:
          - exp_labels: { severity: critical, job: quorate, instance: "a:4280" }
            exp_annotations: &down
              summary: Controller at a:4280 cannot be scraped
              description: Prometheus gets no response from the controller at a:4280. The process is down, or the network path to it is broken.
              remedy: Restart the controller on its data directory; it catches up automatically. If it does not start, read its last log line, and inspect the directory with `quorate doctor --data-dir DIR`.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-machine-has-failed
      - eval_time: 105s
        alertname: QuorateControllerDown
        exp_alerts: []

  - name: a controller that is down has the label of its last cluster
    interval: 15s
    input_series:
      - series: up{job="quorate", instance="a:4280"}
        values: 1 1 1 0+0x40
      - series: quorate_info{job="quorate", instance="a:4280", cluster="before", version="1"}
        values: 1 stale
      - series: quorate_info{job="quorate", instance="a:4280", cluster="c", version="1"}
        values: _ 1 stale
      - series: quorate_info{job="quorate", instance="a:4280", cluster="c", version="2"}
        values: _ _ 1 stale
    alert_rule_test:
      - eval_time: 10m
        alertname: QuorateControllerDown
        exp_alerts:
          - exp_labels: { severity: critical, job: quorate, instance: "a:4280", cluster: c }
            exp_annotations: *down

  - name: the quorum is lost, and comes back
    interval: 15s
    input_series:
      - series: quorate_raft_has_leader{cluster="c", node="n1", job="quorate"}
        values: 1 1 0 0 0 0 1 1
      - series: quorate_raft_has_leader{cluster="c", node="n2", job="quorate"}
        values: 1 1 stale
      - series: quorate_raft_has_leader{cluster="d", node="n1", job="quorate"}
        values: 0 0 0 0 0 0 0 0
      - series: quorate_raft_has_leader{cluster="d", node="n2", job="quorate"}
        values: 1 1 1 1 1 1 1 1
    alert_rule_test:
      - eval_time: 30s
        alertname: QuorateNoLeader
        exp_alerts: []
      - eval_time: 60s
        alertname: QuorateNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations:
              summary: Cluster c has no leader
              description: No member of cluster c is the leader or can reach one. Writes and linearizable reads are refused; routers keep their current model.
              remedy: Restart or reconnect voters until a majority is running and connected to NATS (`quorate members`). If they are permanently lost, run `quorate recover`.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#the-quorum-is-lost
      - eval_time: 105s
        alertname: QuorateNoLeader
        exp_alerts: []

  - name: voters fall silent
    interval: 15s
    input_series:
      - series: quorate_raft_voters{cluster="three", node="n1"}
        values: 3x20
      - series: quorate_raft_voters_active{cluster="three", node="n1"}
        values: 3 3 2 2 2 2 2 3 3
      - series: quorate_raft_voters{cluster="five", node="n1"}
        values: 5x20
      - series: quorate_raft_voters_active{cluster="five", node="n1"}
        values: 4x20
      - series: quorate_raft_voters{cluster="alone", node="n1"}
        values: 1x20
      - series: quorate_raft_voters_active{cluster="alone", node="n1"}
        values: 1x20
    alert_rule_test:
      - eval_time: 90s
        alertname: QuorateNoFailureTolerated
        exp_alerts:
          - exp_labels: { severity: critical, cluster: three, node: n1 }
            exp_annotations:
              summary: Cluster three cannot tolerate another failure
              description: In cluster three, led by n1, at most a bare majority of the voters can store entries. One more failure stops all writes.
              remedy: "`quorate status` shows the unhealthy voters. Free space on their disks, restart them, or replace them as it advises."
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-machine-has-failed
      - eval_time: 120s
        alertname: QuorateNoFailureTolerated
        exp_alerts: []

  - name: voters are heard, and their disks are full
    interval: 15s
    input_series:
      - series: quorate_raft_voters{cluster="c", node="n1", job="quorate"}
        values: 3x20
      - series: quorate_raft_voters_active{cluster="c", node="n1", job="quorate"}
        values: 3x20
      - series: quorate_raft_voters_able{cluster="c", node="n1", job="quorate"}
        values: 2 2 2 2 1 1 1 1 3x10
      - series: quorate_ready_condition{cluster="c", node="n1", condition="writes"}
        values: 1 1 1 1 0 0 0 0 1x10
      - series: quorate_ready_condition{cluster="c", node="n2", condition="writes"}
        values: 1x20
      - series: quorate_raft_is_leader{cluster="c", node="n1"}
        values: 1x20
      - series: quorate_raft_is_leader{cluster="c", node="n2"}
        values: 0x20
    alert_rule_test:
      - eval_time: 45s
        alertname: QuorateNoFailureTolerated
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c, node: n1, job: quorate }
            exp_annotations:
              summary: Cluster c cannot tolerate another failure
              description: In cluster c, led by n1, at most a bare majority of the voters can store entries. One more failure stops all writes.
              remedy: "`quorate status` shows the unhealthy voters. Free space on their disks, restart them, or replace them as it advises."
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-machine-has-failed
      - eval_time: 45s
        alertname: QuorateNoWrites
        exp_alerts: []
      - eval_time: 90s
        alertname: QuorateNoWrites
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations:
              summary: Cluster c accepts no writes
              description: The cluster has a leader, but writes are refused or not committed. Reads are served; routers keep their current model.
              remedy: "`quorate status` shows which voters are affected, and why. The most common cause is full disks."
              runbook_url: file:///opt/quorate/docs/guides/operations.md#writes-stall
      - eval_time: 150s
        alertname: QuorateNoWrites
        exp_alerts: []

  - name: one controller is cut off, and the others take writes
    interval: 15s
    input_series:
      - series: quorate_ready_condition{cluster="c", node="n1", condition="writes"}
        values: 1x20
      - series: quorate_raft_is_leader{cluster="c", node="n1"}
        values: 1x20
      - series: quorate_ready_condition{cluster="c", node="n3", condition="writes"}
        values: 0x20
      - series: quorate_raft_is_leader{cluster="c", node="n3"}
        values: 0x20
    alert_rule_test:
      - eval_time: 2m
        alertname: QuorateNoWrites
        exp_alerts: []

  - name: all targets disappear
    interval: 15s
    input_series:
      - series: up{job="quorate", instance="a:4280"}
        values: 1x8 stale
      - series: quorate_info{cluster="c", node="n1"}
        values: 1x8 stale
    alert_rule_test:
      - eval_time: 2m
        alertname: QuorateTargetsMissing
        exp_alerts: []
      - eval_time: 2m
        alertname: QuorateClusterMissing
        exp_alerts: []
      - eval_time: 4m
        alertname: QuorateTargetsMissing
        exp_alerts:
          - exp_labels: { severity: critical, job: quorate }
            exp_annotations:
              summary: Prometheus has no Quorate controllers to scrape
              description: The job `quorate` has no targets, so no other Quorate alert can fire.
              remedy: Check that the controllers are running, and check the scrape configuration and service discovery of the job `quorate`.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#no-member-is-reachable
      - eval_time: 4m
        alertname: QuorateClusterMissing
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations:
              summary: No controller of cluster c is being scraped
              description: The cluster had metrics within the last hour, and has none now.
              remedy: Check that its controllers are running, and that service discovery still lists them.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#no-member-is-reachable

  - name: two leaders, two timelines, two versions
    interval: 1m
    input_series:
      - series: quorate_raft_is_leader{cluster="c", node="n1"}
        values: 1x200
      - series: quorate_raft_is_leader{cluster="c", node="n2"}
        values: 0 0 1 1 1 0x200
      - series: quorate_timeline_epoch{cluster="c", node="n1"}
        values: 1 1 2x200
      - series: quorate_timeline_epoch{cluster="c", node="n2"}
        values: 1 1 1 1 1 1 1 1 1 1 2x200
      - series: quorate_timeline_epoch{cluster="d", node="n1"}
        values: 2x200
      - series: quorate_timeline_epoch{cluster="d", node="n2"}
        values: 1x200
      - series: quorate_state{cluster="d", node="n2", state="removed"}
        values: 1x200
      - series: quorate_info{cluster="c", node="n1", version="1.0.0"}
        values: 1x200
      - series: quorate_info{cluster="c", node="n2", version="1.1.0"}
        values: 1x200
    alert_rule_test:
      - eval_time: 1m
        alertname: QuorateTwoLeaders
        exp_alerts: []
      - eval_time: 4m
        alertname: QuorateTwoLeaders
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations:
              summary: Cluster c has 2 controllers that claim to be the leader
              description: An isolated leader steps down within a second. If this lasts longer, two clusters use the same name, or a controller was left behind by a recovery.
              remedy: Compare the terms and timelines of the leaders with `quorate status`, and stop the controller that does not belong to the cluster.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#two-clusters-have-the-same-name
      - eval_time: 6m
        alertname: QuorateTwoLeaders
        exp_alerts: []
      - eval_time: 5m
        alertname: QuorateTimelinesDiffer
        exp_alerts: []
      - eval_time: 8m
        alertname: QuorateTimelinesDiffer
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations:
              summary: Members of cluster c are on different timelines
              description: After a restore, a recovery or a migration, every member switches to the new timeline within seconds. At least one member has not switched for five minutes.
              remedy: Find the member with `quorate members`. If it was left behind by a recovery, stop it, make it blank with `quorate reset --data-dir DIR`, and join it again.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#reuse-the-machine-of-a-removed-member
      - eval_time: 12m
        alertname: QuorateTimelinesDiffer
        exp_alerts: []
      - eval_time: 1h
        alertname: QuorateVersionsDiffer
        exp_alerts: []
      - eval_time: 2h10m
        alertname: QuorateVersionsDiffer
        exp_alerts:
          - exp_labels: { severity: info, cluster: c }
            exp_annotations:
              summary: Controllers of cluster c run different versions
              description: A rolling upgrade normally takes minutes, but the versions have differed for two hours.
              remedy: "`quorate members` shows the version of each member. Upgrade the remaining members with `quorate upgrade`."
              runbook_url: file:///opt/quorate/docs/guides/upgrades.md

  - name: who is not ready, and who only waits to be joined
    interval: 30s
    input_series:
      - series: quorate_ready{cluster="c", node="n1"}
        values: 0x10
      - series: quorate_state{cluster="c", node="n1", state="member"}
        values: 1x10
      - series: quorate_ready{cluster="c", node="n2"}
        values: 0x10
      - series: quorate_state{cluster="c", node="n2", state="blank"}
        values: 1x10
      - series: quorate_alarms{cluster="c", node="n1", code="storage-full", severity="error"}
        values: 0 1x10
      - series: quorate_nats_connected{cluster="c", node="n1", connection="control"}
        values: 1x10
      - series: quorate_nats_connected{cluster="c", node="n1", connection="bulk"}
        values: 0x10
    alert_rule_test:
      - eval_time: 3m
        alertname: QuorateNotReady
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1 }
            exp_annotations:
              summary: Controller n1 of cluster c is not ready
              description: The controller is running, but cannot serve requests. The metric quorate_ready_condition shows which condition is not met.
              remedy: Request /readyz from the controller; the response explains the cause.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-controller-falls-behind
      - eval_time: 0m
        alertname: QuorateAlarm
        exp_alerts: []
      - eval_time: 2m
        alertname: QuorateAlarm
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c, node: n1, code: storage-full }
            exp_annotations:
              summary: Alarm storage-full on controller n1 of cluster c
              description: The controller has raised an alarm.
              remedy: "`quorate status` shows the message of the alarm and its remedy."
              runbook_url: file:///opt/quorate/docs/reference/alarms.md
      - eval_time: 2m
        alertname: QuorateNatsDisconnected
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1 }
            exp_annotations:
              summary: Controller n1 of cluster c has lost a connection to NATS
              description: The controller is running, but at least one of its connections is down, which cuts it off from the other controllers or from routers.
              remedy: Check its NATS server and the network path to it. `quorate check nats` tests everything that a controller needs.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#nats-is-down

  - name: who is behind
    interval: 1m
    input_series:
      - series: quorate_raft_leader_changes_total{cluster="c", node="n1"}
        values: 0 3 6 9 9x60
      - series: quorate_raft_follower_lag_entries{cluster="c", node="n1", follower="n2"}
        values: 20000x10
      - series: quorate_raft_follower_active{cluster="c", node="n1", follower="n2"}
        values: 1x10
      - series: quorate_raft_follower_lag_entries{cluster="c", node="n1", follower="n3"}
        values: 20000x10
      - series: quorate_raft_follower_active{cluster="c", node="n1", follower="n3"}
        values: 0x10
      - series: quorate_raft_commit_index{cluster="c", node="n2"}
        values: 50000x10
      - series: quorate_raft_applied_index{cluster="c", node="n2"}
        values: 20000 20000 20000 20000 20000 50000x10
      - series: quorate_snapshots_installed_total{cluster="c", node="n2"}
        values: 0+1x10
    alert_rule_test:
      - eval_time: 5m
        alertname: QuorateLeaderChangesOften
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: Cluster c changes its leader frequently
              description: The leader changed more than five times in 15 minutes. Each change delays writes by a few hundred milliseconds.
              remedy: Check the event-loop delay, the log sync time and the NATS connections of the members. On a slow network, raise `--election-timeout` on all of them.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#the-leader-changes-often
      - eval_time: 40m
        alertname: QuorateLeaderChangesOften
        exp_alerts: []
      - eval_time: 4m
        alertname: QuorateFollowerBehind
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1, follower: n2 }
            exp_annotations:
              summary: Controller n2 of cluster c is 20000 entries behind
              description: The follower is reachable, but is not catching up. If the leader fails now, this follower cannot take over.
              remedy: Check the follower's disk (log sync time), CPU and connection to NATS. `quorate members` shows its lag.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-controller-falls-behind
      - eval_time: 4m
        alertname: QuorateApplyBehind
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n2 }
            exp_annotations:
              summary: The model of n2 of cluster c is 30000 entries behind its log
              description: Entries are committed faster than this controller applies them.
              remedy: Check the controller's CPU and the disk of its data directory.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-controller-falls-behind
      - eval_time: 6m
        alertname: QuorateApplyBehind
        exp_alerts: []
      - eval_time: 2m
        alertname: QuorateSnapshotsRepeat
        exp_alerts: []
      - eval_time: 10m
        alertname: QuorateSnapshotsRepeat
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n2 }
            exp_annotations:
              summary: Controller n2 of cluster c received 10 snapshots in an hour
              description: The controller repeatedly falls so far behind that the leader has already compacted the entries that it needs.
              remedy: Keep more of the log on all members (`--compact-keep`), or find out why the controller is unreachable so often.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-controller-falls-behind

  - name: what is slow
    interval: 1m
    input_series:
      - series: quorate_log_sync_duration_seconds_bucket{cluster="c", node="n1", le="0.1"}
        values: 0+50x20
      - series: quorate_log_sync_duration_seconds_bucket{cluster="c", node="n1", le="1"}
        values: 0+100x20
      - series: quorate_log_sync_duration_seconds_bucket{cluster="c", node="n1", le="+Inf"}
        values: 0+100x20
      - series: quorate_log_sync_duration_seconds_bucket{cluster="c", node="n2", le="0.1"}
        values: 0+100x20
      - series: quorate_log_sync_duration_seconds_bucket{cluster="c", node="n2", le="+Inf"}
        values: 0+100x20
      - series: quorate_commit_duration_seconds_bucket{cluster="c", node="n1", le="1"}
        values: 0+50x20
      - series: quorate_commit_duration_seconds_bucket{cluster="c", node="n1", le="2.5"}
        values: 0+100x20
      - series: quorate_commit_duration_seconds_bucket{cluster="c", node="n1", le="+Inf"}
        values: 0+100x20
      - series: quorate_event_loop_busy_seconds_total{cluster="c", node="n1"}
        values: 0+58x20
      - series: quorate_event_loop_busy_seconds_total{cluster="c", node="n2"}
        values: 0+20x20
      - series: quorate_rejected_messages_total{cluster="c", node="n1", source="api", reason="overloaded"}
        values: 0+5x20
      - series: quorate_rejected_messages_total{cluster="c", node="n2", source="api", reason="not-found"}
        values: 0+5x20
    alert_rule_test:
      - eval_time: 12m
        alertname: QuorateLogSyncSlow
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1 }
            exp_annotations:
              summary: The disk of n1 of cluster c syncs slowly
              description: More than 1% of log writes take longer than 100 ms. This delays commits, and may cause elections.
              remedy: Move the data directory to a dedicated disk that syncs within a few milliseconds.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-disk-is-slow
      - eval_time: 12m
        alertname: QuorateCommitSlow
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1 }
            exp_annotations:
              summary: Writes through n1 of cluster c are slow
              description: More than 1% of writes take longer than a second from being proposed to being applied.
              remedy: Check the log sync time and the event-loop delay of the members, and the load on NATS.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-disk-is-slow
      - eval_time: 12m
        alertname: QuorateEventLoopBusy
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1 }
            exp_annotations:
              summary: Controller n1 of cluster c is saturating its CPU
              description: Its event loop was busy for more than 90% of the last five minutes.
              remedy: Find the source of the load on the dashboard (requests, events or routers), or give the controller a faster CPU.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-controller-falls-behind
      - eval_time: 12m
        alertname: QuorateOverloaded
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1, source: api }
            exp_annotations:
              summary: Controller n1 of cluster c is rejecting api messages
              description: A queue or a socket buffer is full. The senders retry later.
              remedy: Compare quorate_queue_depth with quorate_queue_limit to find the full queue.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-controller-falls-behind

  - name: disk, backups, routers
    interval: 1m
    input_series:
      - series: quorate_storage_free_bytes{cluster="c", node="n1", instance="a", job="quorate", site="east"}
        values: 5e9x300
      - series: quorate_storage_size_bytes{cluster="c", node="n1", instance="a", job="quorate", site="east", database="model"}
        values: 2e9x300
      - series: quorate_storage_size_bytes{cluster="c", node="n1", instance="a", job="quorate", site="east", database="raft"}
        values: 1e9x300
      - series: quorate_storage_free_bytes{cluster="c", node="n2", instance="b", job="quorate"}
        values: 9e9x300
      - series: quorate_storage_size_bytes{cluster="c", node="n2", instance="b", job="quorate", database="model"}
        values: 2e9x300
      - series: quorate_backup_last_success_timestamp_seconds{cluster="c", node="n1"}
        values: 0x300
      - series: quorate_backup_interval_seconds{cluster="c", node="n1"}
        values: 3600x300
      - series: process_start_time_seconds{cluster="c", node="n1"}
        values: 0x300
      - series: quorate_routers{cluster="c", node="n1", state="away"}
        values: 30x300
      - series: quorate_routers{cluster="c", node="n1", state="in-sync"}
        values: 70x300
      - series: quorate_raft_is_leader{cluster="c", node="n1"}
        values: 1x300
      - series: quorate_router_reports{cluster="c", node="n1", state="rejected"}
        values: 0x4 2x4 0x290
      - series: quorate_router_reports{cluster="c", node="n1", state="applied"}
        values: 68x300
      - series: quorate_routers{cluster="c", node="n2", state="away"}
        values: 100x300
      - series: quorate_raft_is_leader{cluster="c", node="n2"}
        values: 0x300
    alert_rule_test:
      - eval_time: 5m
        alertname: QuorateStorageLow
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1, instance: a, job: quorate, site: east }
            exp_annotations:
              summary: Controller n1 of cluster c has 4.657GiB left on its disk
              description: The free space is below 1 GB, or too small to receive a snapshot of the model. When the disk is full, the controller accepts no writes.
              remedy: Free space on the disk of the data directory, or enlarge the disk. Inside the data directory, delete only files in `backups/`.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-disk-is-full
      - eval_time: 2h
        alertname: QuorateBackupOverdue
        exp_alerts: []
      - eval_time: 2h10m
        alertname: QuorateBackupOverdue
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1 }
            exp_annotations:
              summary: Controller n1 of cluster c has made no backup for 2h 10m 0s
              description: At least two scheduled backups in a row were missed.
              remedy: Find the cause in the controller's log. Check that the backup directory exists, is writable and has free space.
              runbook_url: file:///opt/quorate/docs/guides/backup-and-restore.md#scheduled-backups
      - eval_time: 10m
        alertname: QuorateRoutersAway
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1 }
            exp_annotations:
              summary: 30% of the routers of cluster c are offline
              description: More than a fifth of the routers known to the leader have stopped sending heartbeats.
              remedy: "`quorate routers --offline` lists them, and shows when each was last seen. Check their NATS servers and leaf nodes."
              runbook_url: file:///opt/quorate/docs/guides/operations.md#routers-are-offline
      - eval_time: 4m
        alertname: QuorateRoutersRejectChange
        exp_alerts: []
      - eval_time: 7m
        alertname: QuorateRoutersRejectChange
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: "Routers of cluster c that reject a change: 2"
              description: The programs on these routers could not apply an entity, so their configuration differs from the model.
              remedy: "`quorate status` shows the reason, and the command that undoes the change if that is safe."
              runbook_url: file:///opt/quorate/docs/guides/operations.md#routers-reject-a-change
      - eval_time: 11m
        alertname: QuorateRoutersRejectChange
        exp_alerts: []

  - name: NATS servers and their certificates
    interval: 1m
    input_series:
      - series: quorate_nats_server_up{cluster="c", node="n1", server="a:4222"}
        values: 1x2 0x4 1x4
      - series: quorate_nats_server_up{cluster="c", node="n1", server="b:4222"}
        values: 1x12
      - series: quorate_nats_server_up{cluster="c", node="n2", server="b:4222"}
        values: 0x12
      - series: quorate_nats_server_up{cluster="development", node="n1", server="a:4222"}
        values: 1x12
      # 30 days and 2 minutes, and then renewed.
      - series: quorate_nats_certificate_expiry_timestamp_seconds{cluster="c", node="n1", server="a:4222"}
        values: 2592120x7 63072000x4
      - series: quorate_nats_authority_expiry_timestamp_seconds{cluster="c", node="n1", server="a:4222"}
        values: 2592120x7 63072000x4
    alert_rule_test:
      - eval_time: 1m
        alertname: QuorateNatsServerMissing
        exp_alerts: []
      - eval_time: 5m
        alertname: QuorateNatsServerMissing
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, server: "a:4222" }
            exp_annotations:
              summary: NATS server a:4222 of cluster c is missing
              description: No controller can use this server. It is down, has no route to the others, or has no valid certificate.
              remedy: "`quorate status` shows the cause, and the command that repairs it."
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-nats-server-is-missing
      - eval_time: 10m
        alertname: QuorateNatsServerMissing
        exp_alerts: []
      - eval_time: 1m
        alertname: QuorateLastNatsServer
        exp_alerts: []
      - eval_time: 5m
        alertname: QuorateLastNatsServer
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations:
              summary: Cluster c has only one NATS server left
              description: If this server fails too, the cluster stops.
              remedy: "Start the NATS servers that `quorate status` names."
              runbook_url: file:///opt/quorate/docs/guides/operations.md#a-nats-server-is-missing
      - eval_time: 10m
        alertname: QuorateLastNatsServer
        exp_alerts: []
      - eval_time: 1m
        alertname: QuorateCertificateExpires
        exp_alerts: []
      - eval_time: 5m
        alertname: QuorateCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, server: "a:4222" }
            exp_annotations:
              summary: The certificate of NATS server a:4222 of cluster c expires within 30 days
              description: When it has expired, nothing can connect to this server.
              remedy: "Run `quorate deploy renew --ssh USER`. For other setups, `quorate status` names the command."
              runbook_url: file:///opt/quorate/docs/guides/security.md#certificates
      - eval_time: 10m
        alertname: QuorateCertificateExpires
        exp_alerts: []
      - eval_time: 1m
        alertname: QuorateAuthorityExpires
        exp_alerts: []
      - eval_time: 5m
        alertname: QuorateAuthorityExpires
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: The certificate authority of cluster c expires within 30 days
              description: When it has expired, nothing can connect to any NATS server.
              remedy: "Run `quorate auth certificate --authority`, and install the new certificates as it says."
              runbook_url: file:///opt/quorate/docs/guides/security.md#certificates
      - eval_time: 10m
        alertname: QuorateAuthorityExpires
        exp_alerts: []

  - name: stuck and unhealthy routers
    interval: 1m
    input_series:
      - series: quorate_routers_stuck{cluster="c", node="n1"}
        values: 0x2 2x4 0x4
      - series: quorate_router_health{cluster="c", node="n1", state="unhealthy"}
        values: 0x2 2x4 0x4
      - series: quorate_router_health{cluster="c", node="n1", state="healthy"}
        values: 9x12
    alert_rule_test:
      - eval_time: 2m
        alertname: QuorateRoutersStuck
        exp_alerts: []
      - eval_time: 5m
        alertname: QuorateRoutersStuck
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: "Routers of cluster c that are stuck: 2"
              description: The programs on these routers have neither applied nor rejected a change for more than a minute.
              remedy: "`quorate routers --offline` lists them. Read their logs: an apply handler may hang."
              runbook_url: file:///opt/quorate/docs/guides/rollouts.md#routers-that-need-attention
      - eval_time: 10m
        alertname: QuorateRoutersStuck
        exp_alerts: []
      - eval_time: 2m
        alertname: QuorateRoutersUnhealthy
        exp_alerts: []
      - eval_time: 5m
        alertname: QuorateRoutersUnhealthy
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: "Routers of cluster c that are unhealthy: 2"
              description: The health checks of these routers fail.
              remedy: "`quorate routers --offline` lists them with the reason."
              runbook_url: file:///opt/quorate/docs/guides/rollouts.md#routers-that-need-attention
      - eval_time: 10m
        alertname: QuorateRoutersUnhealthy
        exp_alerts: []

  - name: an upgrade that nobody makes final
    interval: 1m
    input_series:
      - series: quorate_upgrade_pending{cluster="c", node="n1"}
        values: 1x130 0x20
      - series: quorate_upgrade_pending{cluster="c", node="n2"}
        values: 0x150
    alert_rule_test:
      - eval_time: 1h
        alertname: QuorateUpgradeNotFinal
        exp_alerts: []
      - eval_time: 2h5m
        alertname: QuorateUpgradeNotFinal
        exp_alerts:
          - exp_labels: { severity: info, cluster: c }
            exp_annotations:
              summary: The upgrade of cluster c is not final
              description: The upgrade has been open for two hours. New features stay disabled until it is final.
              remedy: "Run `quorate deploy finalize --ssh USER`, or go back with `quorate deploy rollback --ssh USER`."
              runbook_url: file:///opt/quorate/docs/guides/upgrades.md
      - eval_time: 2h20m
        alertname: QuorateUpgradeNotFinal
        exp_alerts: []

  - name: one router stays away through an election, and another returns
    interval: 1m
    input_series:
      - series: quorate_router_away_seconds{cluster="c", node="n1", router="shop-1"}
        values: 3500+60x2 stale
      - series: quorate_router_away_seconds{cluster="c", node="n2", router="shop-1"}
        values: _ _ _ _ 3740
      - series: quorate_router_away_seconds{cluster="c", node="n1", router="shop-2"}
        values: 3500 3560 stale
    alert_rule_test:
      - eval_time: 1m
        alertname: QuorateRouterAway
        exp_alerts: []
      - eval_time: 4m
        alertname: QuorateRouterAway
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, router: shop-1 }
            exp_annotations:
              summary: Router shop-1 of cluster c has been offline for more than an hour
              description: The router keeps its last config, but receives no changes.
              remedy: Check the power and the network of its site. If the site is closed, disable or retire the router.
              runbook_url: file:///opt/quorate/docs/guides/operations.md#routers-are-offline
