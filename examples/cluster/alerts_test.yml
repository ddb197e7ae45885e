# Each rule stays quiet through a harmless phase, and then fires.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="skein-worker",instance="w"}', values: 1x9 0 1x9 0x9}
    alert_rule_test:
      - {eval_time: 12m, alertname: SkeinProcessDown}
      - eval_time: 25m
        alertname: SkeinProcessDown
        exp_alerts:
          - exp_labels: {severity: warning, job: skein-worker, instance: w}
            exp_annotations: {summary: "w does not answer scrapes."}
  - interval: 1m
    input_series:
      - {series: 'skein_cluster_workers{instance="a",state="unreachable"}', values: 0x19 1x9}
      - {series: 'skein_cluster_workers{instance="b",state="unreachable"}', values: 0x29}
    alert_rule_test:
      - {eval_time: 21m, alertname: SkeinWorkerUnreachable}
      - eval_time: 23m
        alertname: SkeinWorkerUnreachable
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "Workers that a gateway cannot reach: 1. See skein.nodes."}
  - interval: 1m
    input_series:
      - {series: 'skein_cluster_withdrawn{instance="a",node="2"}', values: 0x9 1 0x9 1x9}
    alert_rule_test:
      - {eval_time: 12m, alertname: SkeinWorkerWithdrawn}
      - eval_time: 25m
        alertname: SkeinWorkerWithdrawn
        exp_alerts:
          - exp_labels: {severity: warning, node: "2"}
            exp_annotations: {summary: "Worker 2 has a slow disk, a broken link or a wrong clock. See skein.health."}
  - interval: 1m
    input_series:
      - {series: 'skein_cluster_clock_offset_seconds{instance="a",node="1"}', values: 0.04x20}
      - {series: 'skein_cluster_clock_offset_seconds{instance="a",node="2"}', values: 0x9 -30x10}
      - {series: 'skein_cluster_clock_offset_seconds{instance="a",node="gateway"}', values: 0x9 15x10}
      - {series: 'skein_cluster_timestamp_lead_seconds{instance="a"}', values: 0.3x9 3600x10}
    alert_rule_test:
      - {eval_time: 9m, alertname: SkeinClockWrong}
      - {eval_time: 9m, alertname: SkeinGatewayClockWrong}
      - {eval_time: 9m, alertname: SkeinTimestampsAhead}
      - eval_time: 18m
        alertname: SkeinClockWrong
        exp_alerts:
          - exp_labels: {severity: warning, node: "2"}
            exp_annotations: {summary: "The clock of worker 2 is off by 30 s. Check NTP on its machine."}
      - eval_time: 18m
        alertname: SkeinGatewayClockWrong
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "The clock of the gateway a is off by 15 s. Check NTP on its machine."}
      - eval_time: 18m
        alertname: SkeinTimestampsAhead
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "Commit timestamps are 3600 s ahead, because clocks were set back. See skein.health."}
  - interval: 1m
    input_series:
      - {series: 'skein_cluster_leaderless_tablets{instance="a"}', values: 4x29}
      - {series: 'skein_cluster_leaderless_tablets{instance="b"}', values: 0x19 2x9}
    alert_rule_test:
      - {eval_time: 19m, alertname: SkeinTabletsLeaderless}
      - eval_time: 22m
        alertname: SkeinTabletsLeaderless
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "Tablets that can be neither read nor written: 2. See skein.tablets."}
  - interval: 1m
    input_series:
      - {series: 'skein_cluster_under_replicated_tablets{instance="a"}', values: 3x5 0x3 3x20}
    alert_rule_test:
      - {eval_time: 15m, alertname: SkeinTabletsUnderReplicated}
      - eval_time: 21m
        alertname: SkeinTabletsUnderReplicated
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "Tablets that lack a replica: 3. See skein.replicas."}
  - interval: 1m
    input_series:
      - {series: 'skein_cluster_replica_lag_entries{instance="a",node="2"}', values: 100x14 9000x15}
    alert_rule_test:
      - {eval_time: 14m, alertname: SkeinReplicaLagging}
      - eval_time: 26m
        alertname: SkeinReplicaLagging
        exp_alerts:
          - exp_labels: {severity: warning, node: "2"}
            exp_annotations: {summary: "Worker 2 is 9000 log entries behind. Check its disk and network."}
  - interval: 1m
    input_series:
      - {series: 'skein_raft_replicas{job="skein-worker",instance="w",state="failed"}', values: 0x9 1x9}
      - {series: 'skein_raft_replicas{job="skein-worker",instance="w",state="leader"}', values: 5x19}
    alert_rule_test:
      - {eval_time: 9m, alertname: SkeinReplicaFailed}
      - eval_time: 16m
        alertname: SkeinReplicaFailed
        exp_alerts:
          - exp_labels: {severity: critical, job: skein-worker, instance: w, state: failed}
            exp_annotations: {summary: "A replica on w has stopped. skein.replicas has the cause."}
  - interval: 1m
    input_series:
      - {series: 'skein_raft_elections_total{job="skein-worker",instance="w"}', values: 0+2x29 60+20x39}
      - {series: 'skein_raft_replicas{job="skein-worker",instance="w",state="leader"}', values: 10x69}
    alert_rule_test:
      - {eval_time: 29m, alertname: SkeinFrequentElections}
      - eval_time: 60m
        alertname: SkeinFrequentElections
        exp_alerts:
          - exp_labels: {severity: warning, job: skein-worker, instance: w}
            exp_annotations: {summary: "Leaders keep changing on w. Check its disk and network."}
  - interval: 1m
    input_series:
      - {series: 'skein_raft_commit_duration_seconds_bucket{job="skein-worker",instance="w",le="0.512"}', values: 0+100x29 2900x39}
      - {series: 'skein_raft_commit_duration_seconds_bucket{job="skein-worker",instance="w",le="4.096"}', values: 0+100x69}
      - {series: 'skein_raft_commit_duration_seconds_bucket{job="skein-worker",instance="w",le="+Inf"}', values: 0+100x69}
    alert_rule_test:
      - {eval_time: 29m, alertname: SkeinSlowCommits}
      - eval_time: 60m
        alertname: SkeinSlowCommits
        exp_alerts:
          - exp_labels: {severity: warning, job: skein-worker, instance: w}
            exp_annotations: {summary: "One commit in ten on w takes over a second. Check its disk."}
  - interval: 1m
    input_series:
      - {series: 'skein_store_free_bytes{job="skein-worker",instance="w"}', values: 50000000000x9 5000000000x9}
      - {series: 'skein_store_disk_bytes{job="skein-worker",instance="w"}', values: 100000000000x19}
    alert_rule_test:
      - {eval_time: 9m, alertname: SkeinDiskAlmostFull}
      - eval_time: 16m
        alertname: SkeinDiskAlmostFull
        exp_alerts:
          - exp_labels: {severity: critical, job: skein-worker, instance: w}
            exp_annotations: {summary: "The volume of w is almost full. Writes will fail."}
  - interval: 1m
    input_series:
      - {series: 'skein_cluster_low_disk{instance="a",node="1"}', values: 0x19}
      - {series: 'skein_cluster_low_disk{instance="a",node="2"}', values: 0x9 1x9}
    alert_rule_test:
      - {eval_time: 9m, alertname: SkeinWorkerLowOnDisk}
      - eval_time: 12m
        alertname: SkeinWorkerLowOnDisk
        exp_alerts:
          - exp_labels: {severity: critical, node: "2"}
            exp_annotations: {summary: "Worker 2 is low on disk space and takes no rows. Its replicas will stop. See skein.nodes."}
  - interval: 1m
    input_series:
      - {series: 'skein_cluster_held_history_at_risk{instance="a",node="2"}', values: 0x9 1x9}
    alert_rule_test:
      - {eval_time: 9m, alertname: SkeinHeldHistoryAtRisk}
      - eval_time: 12m
        alertname: SkeinHeldHistoryAtRisk
        exp_alerts:
          - exp_labels: {severity: warning, node: "2"}
            exp_annotations: {summary: "The volume of worker 2 is filling up. Free space, or the archive may get a gap. See skein.health."}
  - interval: 1m
    input_series:
      - {series: 'skein_store_disk_bytes{job="skein-worker",instance="w"}', values: 20000000000x159}
      - {series: 'skein_store_live_bytes{job="skein-worker",instance="w"}', values: 10000000000x9 1000000000x149}
      - {series: 'skein_store_history_bytes{job="skein-worker",instance="w"}', values: 0x9 9000000000x69 0x79}
    alert_rule_test:
      - {eval_time: 79m, alertname: SkeinDiskNotReclaimed}
      - eval_time: 150m
        alertname: SkeinDiskNotReclaimed
        exp_alerts:
          - exp_labels: {severity: warning, job: skein-worker, instance: w}
            exp_annotations: {summary: "Most of the store of w is garbage. Look for an old transaction in skein.transactions."}
  - interval: 1m
    input_series:
      - {series: 'skein_bucket_failing{job="skein-worker",instance="w"}', values: 0 1 0 1x76}
      - {series: 'skein_bucket_cooling_failed_tablets{job="skein-worker",instance="w"}', values: 0 1 0 2x76}
    alert_rule_test:
      - {eval_time: 4m, alertname: SkeinBucketFailing}
      - {eval_time: 17m, alertname: SkeinCoolingFailing}
      - eval_time: 6m
        alertname: SkeinBucketFailing
        exp_alerts:
          - exp_labels: {severity: critical, job: skein-worker, instance: w}
            exp_annotations: {summary: "The bucket fails for w, which cannot read cold rows. See skein.health."}
      - eval_time: 20m
        alertname: SkeinCoolingFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: skein-worker, instance: w}
            exp_annotations: {summary: "Rows on w cannot move to the bucket or back. See skein.health."}
  - interval: 1m
    input_series:
      - {series: 'skein_store_compaction_backlog_tablets{job="skein-worker",instance="w"}', values: 2x40 0 2x79}
    alert_rule_test:
      - {eval_time: 79m, alertname: SkeinCompactionBehind}
      - eval_time: 110m
        alertname: SkeinCompactionBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: skein-worker, instance: w}
            exp_annotations: {summary: "Compaction on w has not caught up for an hour."}
  - interval: 1m
    input_series:
      - {series: 'skein_cluster_tablets{job="skein-gateway",instance="g"}', values: 3x4600}
      - {series: 'skein_cluster_last_backup_age_seconds{job="skein-gateway",instance="g"}', values: _x2280 0+60x2320}
    alert_rule_test:
      - {eval_time: 35h, alertname: SkeinNoBackup}
      - eval_time: 37h
        alertname: SkeinNoBackup
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "The cluster has tables and has never been backed up. Run skein backup."}
      - {eval_time: 39h, alertname: SkeinNoBackup}
      - {eval_time: 73h, alertname: SkeinBackupOld}
      - eval_time: 75h
        alertname: SkeinBackupOld
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "The last backup is over 36 hours old. Check the job that runs skein backup."}
  - interval: 1m
    input_series: # Another gateway takes the view "broken" over after 3 minutes.
      - {series: 'skein_view_refresh_failures{instance="g",schema="s",view="broken",sqlstate="22012"}', values: 1+1x2 stale}
      - {series: 'skein_view_refresh_failures{instance="h",schema="s",view="broken",sqlstate="22012"}', values: _x3 1+1x17 stale}
      - {series: 'skein_view_age_seconds{instance="h",schema="s",view="broken"}', values: 0+60x20}
      - {series: 'skein_view_refresh_interval_seconds{instance="h",schema="s",view="broken"}', values: 2x20}
      - {series: 'skein_view_refresh_failures{instance="h",schema="s",view="slow",sqlstate="00000"}', values: 0x20}
      - {series: 'skein_view_age_seconds{instance="h",schema="s",view="slow"}', values: 0+60x20}
      - {series: 'skein_view_refresh_interval_seconds{instance="h",schema="s",view="slow"}', values: 2x20}
      - {series: 'skein_view_age_seconds{instance="h",schema="s",view="hourly"}', values: 0+60x20}
      - {series: 'skein_view_refresh_interval_seconds{instance="h",schema="s",view="hourly"}', values: 3600x20}
      - {series: 'skein_view_input_lag_seconds{instance="h",schema="s",view="daily"}', values: 3400+60x20}
    alert_rule_test:
      - {eval_time: 6m, alertname: SkeinRollupWaiting}
      - eval_time: 12m
        alertname: SkeinRollupWaiting
        exp_alerts:
          - exp_labels: {severity: warning, schema: s, view: daily}
            exp_annotations: {summary: "An input of s.daily is behind, which delays freezing and expiry. See waits_for in skein.materialized_views."}
      - {eval_time: 4m, alertname: SkeinViewRefreshFailing}
      - eval_time: 6m
        alertname: SkeinViewRefreshFailing
        exp_alerts:
          - exp_labels: {severity: warning, schema: s, view: broken}
            exp_annotations: {summary: "The refreshes of s.broken fail. See the error in skein.materialized_views."}
      - {eval_time: 22m, alertname: SkeinViewRefreshFailing}
      - {eval_time: 9m, alertname: SkeinViewBehind}
      - eval_time: 15m
        alertname: SkeinViewBehind
        exp_alerts:
          - exp_labels: {severity: warning, schema: s, view: slow}
            exp_annotations: {summary: "s.slow is much older than its refresh_every. Its refresh is slow, or waits for a lock."}
  - interval: 1m
    input_series: # One follower is down for 10 minutes. The other is idle, and the gateway h has a stale view of it.
      - {series: 'skein_cluster_archive_age_seconds{instance="g",chain="down"}', values: 0+60x10 4x5}
      - {series: 'skein_cluster_archive_age_seconds{instance="g",chain="idle"}', values: 70x16}
      - {series: 'skein_cluster_archive_age_seconds{instance="h",chain="idle"}', values: 70+60x16}
    alert_rule_test:
      - {eval_time: 5m, alertname: SkeinArchiveBehind}
      - eval_time: 7m
        alertname: SkeinArchiveBehind
        exp_alerts:
          - exp_labels: {severity: critical, chain: down}
            exp_annotations: {summary: "The last moment that can be restored is 7m 0s old. Check skein backup --follow."}
      - {eval_time: 12m, alertname: SkeinArchiveBehind}
  - interval: 1m
    input_series:
      - {series: 'skein_archive_moment_timestamp_seconds{instance="f"}', values: 0x130 7800+60x5}
    alert_rule_test:
      - {eval_time: 110m, alertname: SkeinArchiveEmpty}
      - eval_time: 125m
        alertname: SkeinArchiveEmpty
        exp_alerts:
          - exp_labels: {severity: warning, instance: f}
            exp_annotations: {summary: "The follower f has not completed its first backup. See its log."}
      - {eval_time: 133m, alertname: SkeinArchiveEmpty}
  - interval: 1m
    input_series: # The follower f finds a gap as it starts, one at a restart after 100 minutes, and one 100 minutes later.
      - {series: 'skein_archive_gaps_total{instance="f"}', values: 1x199 2x100}
      - {series: 'process_start_time_seconds{instance="f"}', values: 0x99 6000x200}
      - {series: 'skein_archive_gaps_total{instance="sound"}', values: 0x300}
      - {series: 'process_start_time_seconds{instance="sound"}', values: 0x300}
    alert_rule_test:
      - eval_time: 1m
        alertname: SkeinArchiveGap
        exp_alerts:
          - exp_labels: {severity: warning, instance: f}
            exp_annotations: {summary: "The follower f has recorded a gap, whose moments cannot be restored. Its log has the reason."}
      - {eval_time: 70m, alertname: SkeinArchiveGap}
      - eval_time: 101m
        alertname: SkeinArchiveGap
        exp_alerts:
          - exp_labels: {severity: warning, instance: f}
            exp_annotations: {summary: "The follower f has recorded a gap, whose moments cannot be restored. Its log has the reason."}
      - {eval_time: 170m, alertname: SkeinArchiveGap}
      - eval_time: 201m
        alertname: SkeinArchiveGap
        exp_alerts:
          - exp_labels: {severity: warning, instance: f}
            exp_annotations: {summary: "The follower f has recorded a gap, whose moments cannot be restored. Its log has the reason."}
      - {eval_time: 270m, alertname: SkeinArchiveGap}
  - interval: 4m
    input_series: # A file is lost and put back. The follower f never finishes a verification.
      - {series: 'skein_cluster_archive_damaged_files{instance="g",chain="c"}', values: 0 1 0}
      - {series: 'skein_archive_verified_timestamp_seconds{instance="f"}', values: -200000x400}
      - {series: 'skein_archive_verified_timestamp_seconds{instance="sound"}', values: 0+240x400}
    alert_rule_test:
      - eval_time: 5m
        alertname: SkeinArchiveDamaged
        exp_alerts:
          - exp_labels: {severity: critical, chain: c}
            exp_annotations: {summary: "Kept files of an archive are missing or damaged. Run skein backup --verify."}
      - {eval_time: 9m, alertname: SkeinArchiveDamaged}
      - {eval_time: 23h, alertname: SkeinArchiveUnverified}
      - eval_time: 25h
        alertname: SkeinArchiveUnverified
        exp_alerts:
          - exp_labels: {severity: warning, instance: f}
            exp_annotations: {summary: "The follower f does not finish verifying its files. See its log."}
  - interval: 1m
    input_series: # One damaged replica is rebuilt, and a later one is not. The worker w finds a difference as it starts, and one later.
      - {series: 'skein_cluster_damaged_replicas{instance="g"}', values: 1x1 0x7 1x110}
      - {series: 'skein_cluster_inconsistent_groups{instance="g"}', values: 0x9 2x110}
      - {series: 'skein_consistency_checks_total{instance="w", status="diverged"}', values: 1x99 2x20}
      - {series: 'skein_consistency_checks_total{instance="w", status="consistent"}', values: 0+5x120}
      - {series: 'process_start_time_seconds{instance="w"}', values: 0x120}
      - {series: 'skein_check_overdue_seconds{instance="w", check="scrub"}', values: 700000x120}
      - {series: 'skein_check_overdue_seconds{instance="w", check="consistency"}', values: 60x120}
    alert_rule_test:
      - {eval_time: 6m, alertname: SkeinReplicaDamaged}
      - {eval_time: 6m, alertname: SkeinReplicasInconsistent}
      - {eval_time: 70m, alertname: SkeinReplicaDiverged}
      - eval_time: 16m
        alertname: SkeinReplicaDamaged
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "Damaged replicas that were not rebuilt: 1. See skein.health."}
      - eval_time: 11m
        alertname: SkeinReplicasInconsistent
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "Groups whose replicas differ and cannot be repaired, or that have a partial commit: 2. See skein.health."}
      - eval_time: 1m
        alertname: SkeinReplicaDiverged
        exp_alerts:
          - exp_labels: {severity: warning, instance: w, status: diverged}
            exp_annotations: {summary: "w has found a replica that differs from the majority. Its log names the tablet."}
      - eval_time: 101m
        alertname: SkeinReplicaDiverged
        exp_alerts:
          - exp_labels: {severity: warning, instance: w, status: diverged}
            exp_annotations: {summary: "w has found a replica that differs from the majority. Its log names the tablet."}
      - eval_time: 61m
        alertname: SkeinChecksOverdue
        exp_alerts:
          - exp_labels: {severity: warning, instance: w, check: scrub}
            exp_annotations: {summary: "A scrub check on w is a week late. Run skein admin check-consistency."}
  - interval: 30s
    input_series: # Two consumers share a topic. b has a short delay, falls behind after 10 minutes, and ends after 20. a ends after 30.
      - {series: 'skein_consumer_lag_seconds{instance="a", topic="c", table="public.t"}', values: 1x60 stale}
      - {series: 'skein_consumer_lag_seconds{instance="b", topic="c", table="public.t"}', values: 90x1 1x17 90+30x20 stale}
      - {series: 'skein_consumer_running{instance="a", topic="c", table="public.t"}', values: 1x60 stale}
      - {series: 'skein_consumer_running{instance="b", topic="c", table="public.t"}', values: 1x40 stale}
    alert_rule_test:
      - {eval_time: 6m, alertname: SkeinConsumerBehind}
      - {eval_time: 25m, alertname: SkeinConsumerBehind}
      - {eval_time: 33m, alertname: SkeinConsumerStopped}
      - eval_time: 16m
        alertname: SkeinConsumerBehind
        exp_alerts:
          - exp_labels: {severity: warning, topic: c, table: public.t}
            exp_annotations: {summary: "public.t is over a minute behind the topic c. See the log of skein consume."}
      - eval_time: 37m
        alertname: SkeinConsumerStopped
        exp_alerts:
          - exp_labels: {severity: critical, topic: c, table: public.t}
            exp_annotations: {summary: "No consumer stores the topic c in public.t. Start one before Kafka deletes the records."}
  - interval: 1m
    input_series: # A consumer rejects a record before its first scrape, and later meets a new field.
      - {series: 'skein_consumer_rejects_total{instance="a", topic="c", table="public.t"}', values: 1x120}
      - {series: 'skein_consumer_unknown_fields_total{instance="a", topic="c", table="public.t"}', values: 0x99 5x20}
      - {series: 'process_start_time_seconds{instance="a"}', values: 0x120}
    alert_rule_test:
      - {eval_time: 70m, alertname: SkeinConsumerRejects}
      - {eval_time: 1m, alertname: SkeinConsumerUnknownFields}
      - eval_time: 1m
        alertname: SkeinConsumerRejects
        exp_alerts:
          - exp_labels: {severity: warning, topic: c, table: public.t}
            exp_annotations: {summary: "Records of c do not fit public.t. Its table of rejects has them, with the reasons."}
      - eval_time: 101m
        alertname: SkeinConsumerUnknownFields
        exp_alerts:
          - exp_labels: {severity: warning, topic: c, table: public.t}
            exp_annotations: {summary: "Records of c have fields that public.t does not store. The log of skein consume names them."}
  - interval: 1m
    input_series: # An object is lost, and the sweep stops.
      - {series: 'skein_bucket_faulty_objects{instance="w"}', values: 0x4 2x9}
      - {series: 'skein_bucket_sweep_stopped{instance="w"}', values: 0x4 1x9}
    alert_rule_test:
      - {eval_time: 3m, alertname: SkeinBucketObjectsDamaged}
      - {eval_time: 3m, alertname: SkeinBucketSweepStopped}
      - eval_time: 7m
        alertname: SkeinBucketObjectsDamaged
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "Objects of cold rows that are missing or damaged: 2. See skein.health."}
      - eval_time: 7m
        alertname: SkeinBucketSweepStopped
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "The sweep of the bucket waits for an operator. See skein.health."}
