package gateway

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skein/gateway/internal/cluster"
	"skein/gateway/system"
	"skein/internal/base/walltime"
	"skein/internal/proto/vitals"
)

var (
	workersDesc         = prometheus.NewDesc("skein_cluster_workers", "Workers in use, by whether they answer this gateway.", []string{"state"}, nil)
	tabletsDesc         = prometheus.NewDesc("skein_cluster_tablets", "Tablets of all tables.", nil, nil)
	leaderlessDesc      = prometheus.NewDesc("skein_cluster_leaderless_tablets", "Tablets that no reachable worker leads.", nil, nil)
	underReplicatedDesc = prometheus.NewDesc("skein_cluster_under_replicated_tablets", "Tablets with fewer working replicas than their table asks for.", nil, nil)
	backupAgeDesc       = prometheus.NewDesc("skein_cluster_last_backup_age_seconds", "Age of the snapshot in the last finished backup. Absent until there is one.", nil, nil)
	archiveAgeDesc      = prometheus.NewDesc("skein_cluster_archive_age_seconds", "Age of the last complete moment in an archive. Absent until there is one.", []string{"chain"}, nil)
	activeVersionDesc   = prometheus.NewDesc("skein_cluster_active_version", "The compatibility version whose formats the cluster writes.", nil, nil)
	lagDesc             = prometheus.NewDesc("skein_cluster_replica_lag_entries", "The most log entries that a replica of a worker has yet to apply.", []string{"node"}, nil)
	freeDesc            = prometheus.NewDesc("skein_cluster_free_bytes", "Free space on the data volume of a worker.", []string{"node"}, nil)
	lowDiskDesc         = prometheus.NewDesc("skein_cluster_low_disk", "1 if a worker is low on disk space and takes no rows, otherwise 0.", []string{"node"}, nil)

	historyAtRiskDesc = prometheus.NewDesc("skein_cluster_held_history_at_risk",
		"1 if a worker's volume is so full that it may soon discard history that an archive needs, otherwise 0.", []string{"node"}, nil)

	withdrawnDesc     = prometheus.NewDesc("skein_cluster_withdrawn", "1 if a worker has withdrawn, otherwise 0.", []string{"node"}, nil)
	damagedDesc       = prometheus.NewDesc("skein_cluster_damaged_replicas", "Replicas whose data is known to be corrupt or wrong.", nil, nil)
	archiveDamageDesc = prometheus.NewDesc("skein_cluster_archive_damaged_files",
		"Files of an archive that its follower has found missing or damaged.", []string{"chain"}, nil)
	clockOffsetDesc = prometheus.NewDesc("skein_cluster_clock_offset_seconds",
		"How far the wall clock of a worker is ahead of the cluster's time. The node \"gateway\" is this gateway.", []string{"node"}, nil)
	leadDesc      = prometheus.NewDesc("skein_cluster_timestamp_lead_seconds", "How far new timestamps are ahead of the time of day.", nil, nil)
	conflictsDesc = prometheus.NewDesc("skein_cluster_inconsistent_groups", "Raft groups whose replicas differ and stay so.", nil, nil)
)

// clusterCollector reports the state of replication. It sends no request to workers, so a scrape never blocks.
type clusterCollector struct{ cluster *cluster.Client }

// Describe implements prometheus.Collector.
func (clusterCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		workersDesc, tabletsDesc, leaderlessDesc, underReplicatedDesc, backupAgeDesc, archiveAgeDesc, activeVersionDesc,
		lagDesc, freeDesc, lowDiskDesc, historyAtRiskDesc, damagedDesc, conflictsDesc, withdrawnDesc, archiveDamageDesc,
		clockOffsetDesc, leadDesc,
	} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c clusterCollector) Collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value int, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value), labels...)
	}
	snap := c.cluster.Current()
	if len(snap.Meta.Nodes) == 0 { // Without metadata, zeros would claim that all is well.
		return
	}
	health, away := snap.Health(), len(snap.Unreachable())
	gauge(workersDesc, len(snap.Meta.InUse())-away, "reachable")
	gauge(workersDesc, away, "unreachable")
	gauge(activeVersionDesc, snap.Meta.Compatibility.Active)
	gauge(tabletsDesc, health.Tablets)
	gauge(leaderlessDesc, health.Leaderless)
	gauge(underReplicatedDesc, health.UnderReplicated)
	damaged, conflicts := cluster.Findings(snap)
	gauge(damagedDesc, damaged)
	gauge(conflictsDesc, conflicts)
	if taken := snap.Meta.LastBackupUnixMS; taken != 0 {
		gauge(backupAgeDesc, int(walltime.Since(time.UnixMilli(taken)).Seconds()))
	}
	for _, chain := range snap.Meta.Chains {
		if chain.Archived != 0 {
			gauge(archiveAgeDesc, max(0, int(walltime.Since(time.UnixMicro(chain.Archived)).Seconds())), chain.ID)
			gauge(archiveDamageDesc, int(chain.Verification.Damaged), chain.ID)
		}
	}
	for _, w := range snap.Summaries() {
		if w.VolumeBytes == 0 {
			continue
		}
		node, low := fmt.Sprint(uint64(w.Node)), 0
		if w.LowDisk {
			low = 1
		}
		gauge(freeDesc, int(w.FreeBytes), node)
		gauge(lowDiskDesc, low, node)
		atRisk := 0
		if system.HeldHistoryAtRisk(snap.Meta, w) {
			atRisk = 1
		}
		gauge(historyAtRiskDesc, atRisk, node)
	}
	for _, r := range snap.Vitals() {
		withdrawn := 0
		if r.Withdrawn {
			withdrawn = 1
		}
		gauge(withdrawnDesc, withdrawn, fmt.Sprint(uint64(r.Node)))
	}
	for node, lag := range health.Lag {
		gauge(lagDesc, int(lag), fmt.Sprint(uint64(node)))
	}
	collectClocks(out, c.cluster.Monitor.Clocks())
}

func collectClocks(out chan<- prometheus.Metric, clocks vitals.Clocks) {
	if !clocks.Known {
		return
	}
	seconds := func(d *prometheus.Desc, value time.Duration, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value.Seconds(), labels...)
	}
	seconds(leadDesc, clocks.Lead)
	seconds(clockOffsetDesc, clocks.Own.Offset, "gateway")
	for node, offset := range clocks.Workers {
		seconds(clockOffsetDesc, offset, fmt.Sprint(uint64(node)))
	}
}
