package worker

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"skein/internal/exec/querycache"
)

// registerMetrics registers the worker's metrics. It does nothing for a nil registerer.
func registerMetrics(to prometheus.Registerer, fragments *fragmentService, writes *writeService) error {
	if to == nil {
		return nil
	}
	gauge := func(name, help string, f func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, f)
	}
	for _, c := range append(slices.Concat(fragments.reads.counts.collectors(), queryCacheCollectors(fragments.queryCache)),
		gauge("skein_worker_queries", "Queries with fragments here.", func() float64 {
			n, _ := fragments.registry.size()
			return float64(n)
		}),
		gauge("skein_worker_fragments", "Fragments started and not ended.", func() float64 {
			_, n := fragments.registry.size()
			return float64(n)
		}),
		gauge("skein_worker_memory_bytes", "Bytes reserved by operators.", func() float64 { return float64(fragments.budget.Used()) }),
		gauge("skein_worker_file_cache_bytes", "Bytes of lake tables' files in the cache.", func() float64 { return float64(fragments.fileCache.Bytes()) }),
		gauge("skein_worker_writes", "Streams of rows being written.", func() float64 { return float64(writes.openStreams()) }),
		gauge("skein_worker_commit_records", "Commit records of groups led here that wait for their participants.", func() float64 {
			return float64(releaser{writes}.pendingCount())
		}),
		gauge("skein_worker_dropped_tablets", "Dropped tablets in the cluster that have yet to hand over their commit records.", func() (n float64) {
			for _, d := range writes.node.Metadata().Dropped {
				n += float64(len(d.Table.Tablets))
			}
			return n
		}),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "skein_worker_update_shared_rows_total", Help: "Rows that came as changed columns and were staged without their other columns.",
		}, func() float64 { return float64(writes.sharedRows.Load()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "skein_worker_update_copied_rows_total", Help: "Rows that came as changed columns and were staged with a copy of their other columns.",
		}, func() float64 { return float64(writes.copiedRows.Load()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "skein_worker_spilled_bytes_total", Help: "Bytes that operators out of memory have written to disk.",
		}, func() float64 { return float64(fragments.spilled.Load()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "skein_worker_reads_total", Help: "Queries and key lookups that have started here.",
		}, func() float64 { return float64(fragments.readCount.Load()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "skein_worker_scanned_tablets_total", Help: "Tablets that scans have opened here.",
		}, func() float64 { return float64(fragments.scannedTablets.Load()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "skein_worker_given_ranges_total", Help: "Ranges of rows that other replicas have taken from scans that were behind.",
		}, func() float64 { return float64(fragments.givenRanges.Load()) }),
	) {
		if err := to.Register(c); err != nil {
			return fmt.Errorf("registering the worker's metrics: %w", err)
		}
	}
	return nil
}

func (c *readCounts) collectors() (all []prometheus.Collector) {
	add := func(name, help, label string, counts map[string]*atomic.Int64) {
		for value, n := range counts {
			options := prometheus.CounterOpts{Name: name, Help: help, ConstLabels: prometheus.Labels{label: value}}
			all = append(all, prometheus.NewCounterFunc(options, func() float64 { return float64(n.Load()) }))
		}
	}
	add("skein_worker_follower_reads_total", "Reads of follower replicas, by what has made them readable.",
		"by", map[string]*atomic.Int64{"promise": &c.byPromise, "barrier": &c.byBarrier, "log": &c.byLog})
	add("skein_worker_barrier_calls_total", "Calls to leaders, for waiting reads or to renew promises.",
		"kind", map[string]*atomic.Int64{"read": &c.calls, "renewal": &c.renewals})
	add("skein_worker_revocations_total", "Promises to followers that a write or a leadership transfer has ended.",
		"outcome", map[string]*atomic.Int64{"answered": &c.revoked, "expired": &c.unrevoked})
	return all
}

// queryCacheCollectors report zeros for a nil cache.
func queryCacheCollectors(cache *querycache.Cache) []prometheus.Collector {
	segments := func(outcome string, count func() float64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "skein_worker_query_cache_segments_total", ConstLabels: prometheus.Labels{"outcome": outcome},
			Help: "Segments whose partial aggregates queries have taken from the query cache, or have computed for it.",
		}, count)
	}
	return []prometheus.Collector{
		segments("reused", func() float64 { return float64(cache.Stats().Reused) }),
		segments("stored", func() float64 { return float64(cache.Stats().Stored) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "skein_worker_query_cache_evictions_total", Help: "Entries that have left the query cache to make room.",
		}, func() float64 { return float64(cache.Stats().Evictions) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skein_worker_query_cache_bytes", Help: "Bytes of partial aggregates in the query cache.",
		}, func() float64 { return float64(cache.Stats().Bytes) }),
	}
}
