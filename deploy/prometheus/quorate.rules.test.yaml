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
            exp_annotations:
              summary: Controller at a:4280 cannot be scraped
              description: Prometheus gets no answer from the controller at a:4280; its process is down, or the way to it is cut.
              remedy: Start it again on its directory; it follows on by itself. If it refuses, its last line says why, and `quorate doctor` what it holds.
      - eval_time: 105s
        alertname: QuorateControllerDown
        exp_alerts: []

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
              description: No member of cluster c leads or hears a leader. Writes and linearizable reads are refused; routers keep the model that they hold.
              remedy: Bring enough voters back that a majority runs and reaches NATS (`quorate members`). Where they are lost for good, `quorate recover` on the survivor that holds most.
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
              summary: Cluster three survives no further failure
              description: In cluster three, led by n1, no more voters can store entries than a majority needs. One more failure ends all writes.
              remedy: "`quorate status` names the others: free their disks, bring them back, or replace them with `quorate members replace OLD NEW`."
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
              summary: Cluster c survives no further failure
              description: In cluster c, led by n1, no more voters can store entries than a majority needs. One more failure ends all writes.
              remedy: "`quorate status` names the others: free their disks, bring them back, or replace them with `quorate members replace OLD NEW`."
      - eval_time: 45s
        alertname: QuorateNoWrites
        exp_alerts: []
      - eval_time: 90s
        alertname: QuorateNoWrites
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations:
              summary: Cluster c takes no writes
              description: It has a leader, but writes are refused or not committed. Reads are served; routers keep the model that they hold.
              remedy: "`quorate status` says which voters, and why; most often their disks are full."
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
              summary: Prometheus knows no controller
              description: The job `quorate` has no targets, so no other alert of Quorate can fire.
              remedy: Check that the controllers run, and the scrape configuration and service discovery of the job `quorate`.
      - eval_time: 4m
        alertname: QuorateClusterMissing
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations:
              summary: No controller of cluster c is scraped
              description: The cluster had metrics within the last hour, and has none now.
              remedy: Check that its controllers run, and that service discovery still lists them.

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
              summary: Cluster c has 2 controllers that believe to lead
              description: A leader that is cut off steps down within a second. For longer, two clusters use one name, or a recovery left somebody behind.
              remedy: Compare term and timeline of both with `quorate status`, and stop the one that does not belong to the cluster.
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
              summary: Members of cluster c hold models of different timelines
              description: After a restore, a recovery or a migration every member takes the new timeline within seconds; one has not for five minutes.
              remedy: See which with `quorate members`; a controller that was left behind is made blank with `quorate reset`, and joined again.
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
              description: A rolling upgrade takes minutes; it has not been ended for two hours.
              remedy: "`quorate members` shows who runs what; `quorate upgrade` sees the rest through it."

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
              description: It runs and cannot serve. The metric quorate_ready_condition says which condition is not met.
              remedy: Read its /readyz, which says why in words.
      - eval_time: 0m
        alertname: QuorateAlarm
        exp_alerts: []
      - eval_time: 2m
        alertname: QuorateAlarm
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c, node: n1, code: storage-full }
            exp_annotations:
              summary: Alarm storage-full on controller n1 of cluster c
              description: The controller itself says that something is wrong.
              remedy: "`quorate status` shows the alarm with a sentence and its remedy."
      - eval_time: 2m
        alertname: QuorateNatsDisconnected
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1 }
            exp_annotations:
              summary: Controller n1 of cluster c has lost NATS
              description: It runs, and is cut off from the other controllers and from all routers.
              remedy: Check the NATS server that it is configured with and the way there; `quorate check nats` tries all that is needed.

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
              summary: Cluster c changes its leader again and again
              description: More than five times in a quarter of an hour. Each change costs writes some hundred milliseconds.
              remedy: Look at event-loop delay, log sync time and NATS connections of the members; on a slow network raise `--election-timeout` on all of them.
      - eval_time: 40m
        alertname: QuorateLeaderChangesOften
        exp_alerts: []
      - eval_time: 4m
        alertname: QuorateFollowerBehind
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1, follower: n2 }
            exp_annotations:
              summary: Controller n2 of cluster c is 20000 entries behind
              description: The leader hears it, and it does not catch up. If the leader fails now, it cannot take over.
              remedy: Look at its disk (log sync time), its processor and its way to NATS; `quorate members` shows how far it is.
      - eval_time: 4m
        alertname: QuorateApplyBehind
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n2 }
            exp_annotations:
              summary: The model of n2 of cluster c is 30000 entries behind its log
              description: Entries are committed faster than this controller applies them.
              remedy: Look at its processor and the disk of its data directory.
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
              summary: Controller n2 of cluster c took 10 snapshots in an hour
              description: It falls behind the compacted log again and again.
              remedy: Let the members keep more of the log (`--compact-keep`), or find out why it is away so often.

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
              description: One write of the log in a hundred takes longer than 100 ms; commits wait for it, and elections may begin.
              remedy: Give its data directory a disk of its own that syncs in a few milliseconds.
      - eval_time: 12m
        alertname: QuorateCommitSlow
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1 }
            exp_annotations:
              summary: Writes through n1 of cluster c take long
              description: One in a hundred takes longer than a second from its proposal to its commit.
              remedy: Compare log sync time and event-loop delay of the members, and the load on NATS.
      - eval_time: 12m
        alertname: QuorateEventLoopBusy
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1 }
            exp_annotations:
              summary: Controller n1 of cluster c is at the limit of its processor
              description: Its event loop had work in more than 90 % of the last five minutes.
              remedy: Find out who asks so much (requests, events, routers on the dashboard); give it a faster processor.
      - eval_time: 12m
        alertname: QuorateOverloaded
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1, source: api }
            exp_annotations:
              summary: Controller n1 of cluster c turns api messages away
              description: A queue or a socket is full; who was refused tries again later.
              remedy: See quorate_queue_depth beside quorate_queue_limit for which queue it is.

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
              description: Less than 1 GB, or less than a snapshot of its model on the way in would need. When it is full, it takes no writes.
              remedy: Free space where its data directory is, or enlarge it. Nothing inside the data directory may be deleted but files in `backups/`.
      - eval_time: 2h
        alertname: QuorateBackupOverdue
        exp_alerts: []
      - eval_time: 2h10m
        alertname: QuorateBackupOverdue
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1 }
            exp_annotations:
              summary: Controller n1 of cluster c has made no backup for 2h 10m 0s
              description: Two of its scheduled backups did not come about.
              remedy: Its log says why; see that the folder is there, can be written, and has room.
      - eval_time: 10m
        alertname: QuorateRoutersAway
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: n1 }
            exp_annotations:
              summary: 30% of the routers of cluster c are away
              description: More than a fifth of the routers that the leader knows is silent.
              remedy: "`quorate routers` names them with when they were heard last; check their NATS servers and leaf nodes."
      - eval_time: 4m
        alertname: QuorateRoutersRejectChange
        exp_alerts: []
      - eval_time: 7m
        alertname: QuorateRoutersRejectChange
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: "Routers of cluster c that reject a change: 2"
              description: Their programs could not apply an entity, so they do not run as the model says.
              remedy: "`quorate routers --offline` names them with the reason. Remove the cause, or take the change back with `quorate model undo`."
      - eval_time: 11m
        alertname: QuorateRoutersRejectChange
        exp_alerts: []
