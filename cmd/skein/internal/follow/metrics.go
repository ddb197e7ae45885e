package follow

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"skein/cmd/skein/internal/ops"
)

type metrics struct {
	registry         *prometheus.Registry
	standby, damaged prometheus.Gauge

	rounds, records, bytes, changes, copies, gaps, bases, errors prometheus.Counter

	started time.Time
	// origin is the cluster's clock at started. With the monotonic clock it gives the cluster's time, also in an outage.
	origin                   atomic.Int64
	complete, base, verified atomic.Int64 // moments, or 0
}

func newMetrics() *metrics {
	m := &metrics{registry: ops.NewProcessRegistry(), started: time.Now()}
	add := promauto.With(m.registry)
	seconds := func(name, help string, microseconds func() int64) {
		add.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(microseconds()) / 1e6 })
	}
	counter := func(name, help string) prometheus.Counter {
		return add.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	seconds("skein_archive_age_seconds", "Age of the last complete moment, or of the process while there is none.", m.age)
	seconds("skein_archive_moment_timestamp_seconds", "The last complete moment, or 0.", m.complete.Load)
	seconds("skein_archive_base_timestamp_seconds", "The moment of the chain's latest base backup, or 0.", m.base.Load)
	seconds("skein_archive_verified_timestamp_seconds", "When this process last finished reading all kept files, or 0.", m.verified.Load)
	m.damaged = add.NewGauge(prometheus.GaugeOpts{Name: "skein_archive_damaged_files", Help: "Kept files that are missing or damaged."})
	m.standby = add.NewGauge(prometheus.GaugeOpts{Name: "skein_archive_standby", Help: "1 while another follower writes to the location."})
	m.rounds = counter("skein_archive_rounds_total", "Intervals that were polled and read.")
	m.records = counter("skein_archive_records_total", "Records that were appended.")
	m.bytes = counter("skein_archive_bytes_total", "Size of the row files of those records.")
	m.changes = counter("skein_archive_changes_total", "Inserts and deletes of rows in those records.")
	m.copies = counter("skein_archive_copies_total", "Copies of tables in those records.")
	m.gaps = counter("skein_archive_gaps_total", "Gaps, and chains that could not be continued.")
	m.bases = counter("skein_archive_bases_total", "Base backups that were completed.")
	m.errors = counter("skein_archive_errors_total", "Failed attempts at a round, a base backup, pruning or verification.")
	return m
}

func (m *metrics) setClock(now int64) { m.origin.Store(now - time.Since(m.started).Microseconds()) }

// now estimates the cluster's clock.
func (m *metrics) now() int64 { return m.origin.Load() + time.Since(m.started).Microseconds() }

func (m *metrics) age() int64 {
	complete := m.complete.Load()
	if complete == 0 {
		return time.Since(m.started).Microseconds()
	}
	return max(m.now()-complete, 0)
}
