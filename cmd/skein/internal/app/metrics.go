package app

import (
	"github.com/prometheus/client_golang/prometheus"

	"skein/consensus"
	"skein/internal/proto/consistency"
	"skein/storage"
)

func newCommitDurations() prometheus.Histogram {
	return prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "skein_raft_commit_duration_seconds", Help: "Time from a proposal of this worker until it has applied the entry.",
		Buckets: prometheus.ExponentialBuckets(0.00025, 2, 17),
	})
}

var (
	electionsDesc  = prometheus.NewDesc("skein_raft_elections_total", "Times that a replica of this worker has become the leader.", nil, nil)
	replicasDesc   = prometheus.NewDesc("skein_raft_replicas", "Tablet replicas of this worker, by state.", []string{"state"}, nil)
	diskDesc       = prometheus.NewDesc("skein_store_disk_bytes", "Space that the store takes, without the Raft logs.", nil, nil)
	liveDesc       = prometheus.NewDesc("skein_store_live_bytes", "Encoded size of the rows on the disk that are not deleted.", nil, nil)
	historyDesc    = prometheus.NewDesc("skein_store_history_bytes", "Encoded size of the deleted rows that compaction has set aside as history.", nil, nil)
	freeDesc       = prometheus.NewDesc("skein_store_free_bytes", "Free space on the volume of the store.", nil, nil)
	backlogDesc    = prometheus.NewDesc("skein_store_compaction_backlog_tablets", "Replicas whose last turn of compaction has left work.", nil, nil)
	cacheDesc      = prometheus.NewDesc("skein_store_cache_requests_total", "Requests for decoded chunks, by result.", []string{"result"}, nil)
	cacheBytesDesc = prometheus.NewDesc("skein_store_cache_bytes", "Memory of decoded chunks.", nil, nil)
	encodingDesc   = prometheus.NewDesc("skein_store_encoding_read", "1 once the worker has decoded an encoding.", []string{"encoding"}, nil)

	scrubbedDesc = prometheus.NewDesc("skein_scrub_bytes_total", "Bytes that scrubs have verified.", nil, nil)
	comparedDesc = prometheus.NewDesc("skein_consistency_checks_total", "Comparisons that this worker has run.", []string{"status"}, nil)
	overdueDesc  = prometheus.NewDesc("skein_check_overdue_seconds", "How long the oldest check has been due.", []string{"check"}, nil)
)

// nodeCollector reads the state of a worker's replicas and store at each scrape.
type nodeCollector struct{ node *consensus.Node }

// Describe implements prometheus.Collector.
func (nodeCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		electionsDesc, replicasDesc, diskDesc, liveDesc, historyDesc, freeDesc, backlogDesc, cacheDesc, cacheBytesDesc,
		encodingDesc, scrubbedDesc, comparedDesc, overdueDesc, sweptDesc, sweepStoppedDesc, garbageDesc, faultsDesc,
	} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c nodeCollector) Collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	counter := func(d *prometheus.Desc, value uint64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(value), labels...)
	}
	counter(electionsDesc, c.node.Host().Elections())
	states := map[string]float64{"leader": 0, "follower": 0, "failed": 0}
	for _, replica := range c.node.Host().Tablets() {
		switch {
		case replica.Failure != "":
			states["failed"]++
		case replica.Leader == c.node.ID():
			states["leader"]++
		default:
			states["follower"]++
		}
	}
	for state, n := range states {
		gauge(replicasDesc, n, state)
	}
	collectSweep(c.node, out)
	checks := consensus.ChecksOf(c.node).Stats()
	counter(scrubbedDesc, checks.ScrubbedBytes)
	for _, status := range consistency.Statuses {
		counter(comparedDesc, checks.Comparisons[status], string(status))
	}
	gauge(overdueDesc, checks.ScrubOverdue.Seconds(), "scrub")
	gauge(overdueDesc, checks.ComparisonOverdue.Seconds(), "consistency")
	usage, err := c.node.Store().Usage()
	if err == nil { // An invalid metric would fail the whole scrape.
		gauge(freeDesc, float64(usage.FreeBytes))
	}
	gauge(diskDesc, float64(usage.DiskBytes))
	gauge(liveDesc, float64(usage.LiveBytes))
	gauge(historyDesc, float64(usage.HistoryBytes))
	gauge(backlogDesc, float64(usage.Compacting))
	gauge(cacheBytesDesc, float64(usage.CacheBytes))
	counter(cacheDesc, usage.CacheHits, "hit")
	counter(cacheDesc, usage.CacheMisses, "miss")
	for name, read := range storage.EncodingsRead() {
		gauge(encodingDesc, map[bool]float64{true: 1}[read], name)
	}
}
