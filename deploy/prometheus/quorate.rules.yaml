# Alert rules for Quorate. Needs the scrape job to be called `quorate`; see docs/metrics.md.
# Tested with `promtool test rules quorate.rules.test.yaml`.
groups:
  - name: quorate
    rules:
      - alert: QuorateNoLeader
        expr: max by (cluster) (quorate_raft_has_leader) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.cluster }} has no leader
          description: No member of cluster {{ $labels.cluster }} leads or hears a leader. Writes and linearizable reads are refused; routers keep the model that they hold.
          remedy: Bring enough voters back that a majority runs and reaches NATS (`quorate members`). Where they are lost for good, `quorate recover` on the survivor that holds most.

      - alert: QuorateNoWrites
        # Only the leader's view counts: a member that is cut off cannot write, while the cluster can. Without a leader,
        # QuorateNoLeader fires. A standalone controller has no Raft.
        expr: >-
          max by (cluster) (quorate_ready_condition{condition="writes"} unless on (cluster, node) quorate_raft_is_leader == 0) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.cluster }} takes no writes
          description: It has a leader, but writes are refused or not committed. Reads are served; routers keep the model that they hold.
          remedy: "`quorate status` says which voters, and why; most often their disks are full."

      - alert: QuorateControllerDown
        expr: up{job="quorate"} == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Controller at {{ $labels.instance }} cannot be scraped
          description: Prometheus gets no answer from the controller at {{ $labels.instance }}; its process is down, or the way to it is cut.
          remedy: Start it again on its directory; it follows on by itself. If it refuses, its last line says why, and `quorate doctor` what it holds.

      - alert: QuorateTargetsMissing
        # Targets that service discovery has dropped have no `up` series, so no other alert could fire.
        expr: absent(up{job="quorate"})
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Prometheus knows no controller
          description: The job `quorate` has no targets, so no other alert of Quorate can fire.
          remedy: Check that the controllers run, and the scrape configuration and service discovery of the job `quorate`.

      - alert: QuorateClusterMissing
        # One of several clusters has gone from the job. A cluster that was retired on purpose stops firing after an hour.
        expr: group by (cluster) (last_over_time(quorate_info[1h])) unless group by (cluster) (quorate_info)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No controller of cluster {{ $labels.cluster }} is scraped
          description: The cluster had metrics within the last hour, and has none now.
          remedy: Check that its controllers run, and that service discovery still lists them.

      - alert: QuorateNoFailureTolerated
        # Controllers of earlier versions only know who is heard.
        expr: quorate_raft_voters >= 3 and (quorate_raft_voters_able or quorate_raft_voters_active) <= floor(quorate_raft_voters / 2) + 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.cluster }} survives no further failure
          description: In cluster {{ $labels.cluster }}, led by {{ $labels.node }}, no more voters can store entries than a majority needs. One more failure ends all writes.
          remedy: "`quorate status` names the others: free their disks, bring them back, or replace them with `quorate members replace OLD NEW`."

      - alert: QuorateTwoLeaders
        expr: count by (cluster) (quorate_raft_is_leader == 1) > 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.cluster }} has {{ $value }} controllers that believe to lead
          description: A leader that is cut off steps down within a second. For longer, two clusters use one name, or a recovery left somebody behind.
          remedy: Compare term and timeline of both with `quorate status`, and stop the one that does not belong to the cluster.

      - alert: QuorateTimelinesDiffer
        # Who was removed keeps what it had.
        expr: >-
          max by (cluster) (quorate_timeline_epoch unless on (cluster, node) quorate_state{state="removed"} == 1)
          != min by (cluster) (quorate_timeline_epoch unless on (cluster, node) quorate_state{state="removed"} == 1)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Members of cluster {{ $labels.cluster }} hold models of different timelines
          description: After a restore, a recovery or a migration every member takes the new timeline within seconds; one has not for five minutes.
          remedy: See which with `quorate members`; a controller that was left behind is made blank with `quorate reset`, and joined again.

      - alert: QuorateNotReady
        expr: quorate_ready == 0 unless on (cluster, node) quorate_state{state=~"blank|removed|stopping"} == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} is not ready
          description: It runs and cannot serve. The metric quorate_ready_condition says which condition is not met.
          remedy: Read its /readyz, which says why in words.

      - alert: QuorateAlarm
        expr: quorate_alarms > 0
        for: 15s
        labels:
          severity: '{{ if eq $labels.severity "error" }}critical{{ else }}warning{{ end }}'
        annotations:
          summary: Alarm {{ $labels.code }} on controller {{ $labels.node }} of cluster {{ $labels.cluster }}
          description: The controller itself says that something is wrong.
          remedy: "`quorate status` shows the alarm with a sentence and its remedy."

      - alert: QuorateLeaderChangesOften
        expr: max by (cluster) (increase(quorate_raft_leader_changes_total[15m])) > 5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Cluster {{ $labels.cluster }} changes its leader again and again
          description: More than five times in a quarter of an hour. Each change costs writes some hundred milliseconds.
          remedy: Look at event-loop delay, log sync time and NATS connections of the members; on a slow network raise `--election-timeout` on all of them.

      - alert: QuorateFollowerBehind
        expr: quorate_raft_follower_lag_entries > 10000 and quorate_raft_follower_active == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.follower }} of cluster {{ $labels.cluster }} is {{ $value }} entries behind
          description: The leader hears it, and it does not catch up. If the leader fails now, it cannot take over.
          remedy: Look at its disk (log sync time), its processor and its way to NATS; `quorate members` shows how far it is.

      - alert: QuorateApplyBehind
        expr: quorate_raft_commit_index - quorate_raft_applied_index > 10000
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The model of {{ $labels.node }} of cluster {{ $labels.cluster }} is {{ $value }} entries behind its log
          description: Entries are committed faster than this controller applies them.
          remedy: Look at its processor and the disk of its data directory.

      - alert: QuorateSnapshotsRepeat
        expr: increase(quorate_snapshots_installed_total[1h]) > 3
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} took {{ $value }} snapshots in an hour
          description: It falls behind the compacted log again and again.
          remedy: Let the members keep more of the log (`--compact-keep`), or find out why it is away so often.

      - alert: QuorateLogSyncSlow
        expr: histogram_quantile(0.99, sum by (cluster, node, le) (rate(quorate_log_sync_duration_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.node }} of cluster {{ $labels.cluster }} syncs slowly
          description: One write of the log in a hundred takes longer than 100 ms; commits wait for it, and elections may begin.
          remedy: Give its data directory a disk of its own that syncs in a few milliseconds.

      - alert: QuorateCommitSlow
        expr: histogram_quantile(0.99, sum by (cluster, node, le) (rate(quorate_commit_duration_seconds_bucket[5m]))) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Writes through {{ $labels.node }} of cluster {{ $labels.cluster }} take long
          description: One in a hundred takes longer than a second from its proposal to its commit.
          remedy: Compare log sync time and event-loop delay of the members, and the load on NATS.

      - alert: QuorateEventLoopBusy
        expr: rate(quorate_event_loop_busy_seconds_total[5m]) > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} is at the limit of its processor
          description: Its event loop had work in more than 90 % of the last five minutes.
          remedy: Find out who asks so much (requests, events, routers on the dashboard); give it a faster processor.

      - alert: QuorateOverloaded
        expr: sum by (cluster, node, source) (rate(quorate_rejected_messages_total{reason=~"overloaded|backlog"}[5m])) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} turns {{ $labels.source }} messages away
          description: A queue or a socket is full; who was refused tries again later.
          remedy: See quorate_queue_depth beside quorate_queue_limit for which queue it is.

      - alert: QuorateNatsDisconnected
        expr: min by (cluster, node) (quorate_nats_connected) == 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} has lost NATS
          description: It runs, and is cut off from the other controllers and from all routers.
          remedy: Check the NATS server that it is configured with and the way there; `quorate check nats` tries all that is needed.

      - alert: QuorateStorageLow
        expr: quorate_storage_free_bytes < 1e9 or quorate_storage_free_bytes < 2 * sum without (database) (quorate_storage_size_bytes)
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} has {{ $value | humanize1024 }}B left on its disk
          description: Less than 1 GB, or less than a snapshot of its model on the way in would need. When it is full, it takes no writes.
          remedy: Free space where its data directory is, or enlarge it. Nothing inside the data directory may be deleted but files in `backups/`.

      - alert: QuorateBackupOverdue
        expr: time() - quorate_backup_last_success_timestamp_seconds > 2 * quorate_backup_interval_seconds + 300 and time() - process_start_time_seconds > 2 * quorate_backup_interval_seconds + 300
        labels:
          severity: warning
        annotations:
          summary: Controller {{ $labels.node }} of cluster {{ $labels.cluster }} has made no backup for {{ $value | humanizeDuration }}
          description: Two of its scheduled backups did not come about.
          remedy: Its log says why; see that the folder is there, can be written, and has room.

      - alert: QuorateRoutersAway
        expr: quorate_routers{state="away"} / ignoring (state) sum without (state) (quorate_routers) > 0.2 and on (cluster, node) quorate_raft_is_leader == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the routers of cluster {{ $labels.cluster }} are away"
          description: More than a fifth of the routers that the leader knows is silent.
          remedy: "`quorate routers` names them with when they were heard last; check their NATS servers and leaf nodes."

      - alert: QuorateRoutersRejectChange
        expr: max by (cluster) (quorate_router_reports{state="rejected"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Routers of cluster {{ $labels.cluster }} that reject a change: {{ $value }}"
          description: Their programs could not apply an entity, so they do not run as the model says.
          remedy: "`quorate routers --offline` names them with the reason. Remove the cause, or take the change back with `quorate model undo`."

      - alert: QuorateVersionsDiffer
        expr: count by (cluster) (count by (cluster, version) (quorate_info)) > 1
        for: 2h
        labels:
          severity: info
        annotations:
          summary: Controllers of cluster {{ $labels.cluster }} run different versions
          description: A rolling upgrade takes minutes; it has not been ended for two hours.
          remedy: "`quorate members` shows who runs what; `quorate upgrade` sees the rest through it."
