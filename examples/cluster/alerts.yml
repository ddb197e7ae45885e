# Alert rules for Prometheus. `make test-alerts` runs alerts_test.yml against them.
# Each gateway reports the whole cluster. A rule with min() fires only if all of them agree.
groups:
  - name: skein
    rules:
      - alert: SkeinProcessDown
        expr: up{job=~"skein-.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not answer scrapes."}
      - alert: SkeinWorkerUnreachable
        expr: max(skein_cluster_workers{state="unreachable"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "Workers that a gateway cannot reach: {{ $value }}. See skein.nodes."}
      - alert: SkeinWorkerWithdrawn
        expr: max by (node) (skein_cluster_withdrawn) > 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "Worker {{ $labels.node }} has a slow disk, a broken link or a wrong clock. See skein.health."}
      - alert: SkeinClockWrong
        expr: max by (node) (abs(skein_cluster_clock_offset_seconds{node!="gateway"})) > 0.5
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "The clock of worker {{ $labels.node }} is off by {{ $value }} s. Check NTP on its machine."}
      - alert: SkeinGatewayClockWrong
        expr: max by (instance) (abs(skein_cluster_clock_offset_seconds{node="gateway"})) > 0.5
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "The clock of the gateway {{ $labels.instance }} is off by {{ $value }} s. Check NTP on its machine."}
      - alert: SkeinTimestampsAhead
        expr: min(skein_cluster_timestamp_lead_seconds) > 3
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Commit timestamps are {{ $value }} s ahead, because clocks were set back. See skein.health."}
      - alert: SkeinTabletsLeaderless
        expr: min(skein_cluster_leaderless_tablets) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Tablets that can be neither read nor written: {{ $value }}. See skein.tablets."}
      - alert: SkeinTabletsUnderReplicated
        expr: min(skein_cluster_under_replicated_tablets) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Tablets that lack a replica: {{ $value }}. See skein.replicas."}
      - alert: SkeinReplicaLagging
        expr: min by (node) (skein_cluster_replica_lag_entries) > 5000
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Worker {{ $labels.node }} is {{ $value }} log entries behind. Check its disk and network."}
      - alert: SkeinReplicaFailed
        expr: skein_raft_replicas{state="failed"} > 0
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "A replica on {{ $labels.instance }} has stopped. skein.replicas has the cause."}
      # A rebuild clears the damage within seconds, so what remains has no intact replica to come from.
      - alert: SkeinReplicaDamaged
        expr: max(skein_cluster_damaged_replicas) > 0
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "Damaged replicas that were not rebuilt: {{ $value }}. See skein.health."}
      - alert: SkeinBucketObjectsDamaged
        expr: max(skein_bucket_faulty_objects) > 0
        labels: {severity: critical}
        annotations: {summary: "Objects of cold rows that are missing or damaged: {{ $value }}. See skein.health."}
      - alert: SkeinBucketSweepStopped
        expr: max(skein_bucket_sweep_stopped) > 0
        labels: {severity: warning}
        annotations: {summary: "The sweep of the bucket waits for an operator. See skein.health."}
      - alert: SkeinReplicasInconsistent
        expr: max(skein_cluster_inconsistent_groups) > 0
        labels: {severity: critical}
        annotations: {summary: "Groups whose replicas differ and cannot be repaired, or that have a partial commit: {{ $value }}. See skein.health."}
      # A comparison that was due during a restart can end before the first scrape.
      - alert: SkeinReplicaDiverged
        expr: >
          increase(skein_consistency_checks_total{status="diverged"}[1h]) > 0
          or (skein_consistency_checks_total{status="diverged"} > 0 and ignoring (status) time() - process_start_time_seconds < 3600)
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has found a replica that differs from the majority. Its log names the tablet."}
      - alert: SkeinChecksOverdue
        expr: skein_check_overdue_seconds > 7 * 24 * 3600
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "A {{ $labels.check }} check on {{ $labels.instance }} is a week late. Run skein admin check-consistency."}
      - alert: SkeinFrequentElections
        expr: increase(skein_raft_elections_total[10m]) > 3 * sum without (state) (skein_raft_replicas) + 30
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "Leaders keep changing on {{ $labels.instance }}. Check its disk and network."}
      - alert: SkeinSlowCommits
        expr: histogram_quantile(0.9, rate(skein_raft_commit_duration_seconds_bucket[5m])) > 1
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "One commit in ten on {{ $labels.instance }} takes over a second. Check its disk."}
      - alert: SkeinDiskAlmostFull
        expr: skein_store_free_bytes < 2 * 1024 ^ 3 or skein_store_free_bytes < skein_store_disk_bytes / 10
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "The volume of {{ $labels.instance }} is almost full. Writes will fail."}
      - alert: SkeinWorkerLowOnDisk
        expr: max by (node) (skein_cluster_low_disk) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Worker {{ $labels.node }} is low on disk space and takes no rows. Its replicas will stop. See skein.nodes."}
      - alert: SkeinHeldHistoryAtRisk
        expr: max by (node) (skein_cluster_held_history_at_risk) > 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "The volume of worker {{ $labels.node }} is filling up. Free space, or the archive may get a gap. See skein.health."}
      - alert: SkeinDiskNotReclaimed
        expr: skein_store_disk_bytes > 3 * (skein_store_live_bytes + skein_store_history_bytes) + 2 * 1024 ^ 3
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "Most of the store of {{ $labels.instance }} is garbage. Look for an old transaction in skein.transactions."}
      - alert: SkeinBucketFailing
        expr: skein_bucket_failing > 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "The bucket fails for {{ $labels.instance }}, which cannot read cold rows. See skein.health."}
      - alert: SkeinCoolingFailing
        expr: skein_bucket_cooling_failed_tablets > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "Rows on {{ $labels.instance }} cannot move to the bucket or back. See skein.health."}
      - alert: SkeinCompactionBehind
        expr: skein_store_compaction_backlog_tablets > 0
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "Compaction on {{ $labels.instance }} has not caught up for an hour."}
      - alert: SkeinBackupOld
        expr: min(skein_cluster_last_backup_age_seconds) > 36 * 3600
        labels: {severity: warning}
        annotations: {summary: "The last backup is over 36 hours old. Check the job that runs skein backup."}
      - alert: SkeinNoBackup
        expr: max(skein_cluster_tablets) > 0 unless min(skein_cluster_last_backup_age_seconds)
        for: 36h
        labels: {severity: warning}
        annotations: {summary: "The cluster has tables and has never been backed up. Run skein backup."}
      # The cluster reports this age, so it keeps growing after the follower has died. An idle archive is up to 70 s old.
      - alert: SkeinArchiveBehind
        expr: min by (chain) (skein_cluster_archive_age_seconds) > 180
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "The last moment that can be restored is {{ $value | humanizeDuration }} old. Check skein backup --follow."}
      # The cluster reports no age before the first base backup.
      - alert: SkeinArchiveEmpty
        expr: skein_archive_moment_timestamp_seconds == 0
        for: 2h
        labels: {severity: warning}
        annotations: {summary: "The follower {{ $labels.instance }} has not completed its first backup. See its log."}
      # A follower usually finds a gap as it starts, before its first scrape. increase() alone would miss that.
      - alert: SkeinArchiveGap
        expr: >
          increase(skein_archive_gaps_total[1h]) > 0
          or (skein_archive_gaps_total > 0 and time() - process_start_time_seconds < 3600)
        labels: {severity: warning}
        annotations: {summary: "The follower {{ $labels.instance }} has recorded a gap, whose moments cannot be restored. Its log has the reason."}
      - alert: SkeinArchiveDamaged
        expr: max by (chain) (skein_cluster_archive_damaged_files) > 0 or skein_archive_damaged_files > 0
        labels: {severity: critical}
        annotations: {summary: "Kept files of an archive are missing or damaged. Run skein backup --verify."}
      # The timestamp is 0 after a restart, so the rule waits a day for the first verification.
      - alert: SkeinArchiveUnverified
        expr: time() - skein_archive_verified_timestamp_seconds > 2 * 86400
        for: 1d
        labels: {severity: warning}
        annotations: {summary: "The follower {{ $labels.instance }} does not finish verifying its files. See its log."}
      - alert: SkeinViewRefreshFailing
        expr: max by (schema, view) (skein_view_refresh_failures) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The refreshes of {{ $labels.schema }}.{{ $labels.view }} fail. See the error in skein.materialized_views."}
      - alert: SkeinViewBehind
        expr: min by (schema, view) (skein_view_age_seconds - 2 * skein_view_refresh_interval_seconds) > 300 unless on (schema, view) skein_view_refresh_failures > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.schema }}.{{ $labels.view }} is much older than its refresh_every. Its refresh is slow, or waits for a lock."}
      - alert: SkeinRollupWaiting
        expr: max by (schema, view) (skein_view_input_lag_seconds) > 3600
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "An input of {{ $labels.schema }}.{{ $labels.view }} is behind, which delays freezing and expiry. See waits_for in skein.materialized_views."}
      # The lag also grows while Kafka or the cluster is down. The window spans the restarts of a consumer that gives up.
      - alert: SkeinConsumerBehind
        expr: max by (topic, table) (max_over_time(skein_consumer_lag_seconds[2m])) > 60
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.table }} is over a minute behind the topic {{ $labels.topic }}. See the log of skein consume."}
      # A consumer that has ended reports no lag, and service discovery may have dropped its target.
      - alert: SkeinConsumerStopped
        expr: group by (topic, table) (last_over_time(skein_consumer_running[1d])) unless on (topic, table) avg_over_time(skein_consumer_running[1m]) > 0.5
        for: 4m
        labels: {severity: critical}
        annotations: {summary: "No consumer stores the topic {{ $labels.topic }} in {{ $labels.table }}. Start one before Kafka deletes the records."}
      # increase() alone would miss the records before the first scrape.
      - alert: SkeinConsumerRejects
        expr: >
          group by (topic, table) (increase(skein_consumer_rejects_total[1h]) > 0
          or (skein_consumer_rejects_total > 0 and on (job, instance) time() - process_start_time_seconds < 3600))
        labels: {severity: warning}
        annotations: {summary: "Records of {{ $labels.topic }} do not fit {{ $labels.table }}. Its table of rejects has them, with the reasons."}
      - alert: SkeinConsumerUnknownFields
        expr: >
          group by (topic, table) (increase(skein_consumer_unknown_fields_total[1h]) > 0
          or (skein_consumer_unknown_fields_total > 0 and on (job, instance) time() - process_start_time_seconds < 3600))
        labels: {severity: warning}
        annotations: {summary: "Records of {{ $labels.topic }} have fields that {{ $labels.table }} does not store. The log of skein consume names them."}
