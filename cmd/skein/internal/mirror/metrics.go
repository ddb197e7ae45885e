package mirror

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"skein/cmd/skein/internal/ops"
)

type metrics struct {
	registry        *prometheus.Registry
	connected       prometheus.Gauge
	changes, copied prometheus.Counter
	tables          *prometheus.GaugeVec

	position, sourcePosition atomic.Uint64
	current                  atomic.Int64 // in Unix microseconds
	oldest                   atomic.Int64 // likewise, of the tables that are behind
}

func newMetrics(name string) *metrics {
	m := &metrics{registry: ops.NewProcessRegistry()}
	m.applied(0, time.Now())
	add := promauto.With(prometheus.WrapRegistererWith(prometheus.Labels{"mirror": name}, m.registry))
	add.NewGaugeFunc(prometheus.GaugeOpts{Name: "skein_mirror_lag_seconds", Help: "Age of the latest state of PostgreSQL that Skein is known to have."},
		func() float64 {
			return max(time.Since(time.UnixMicro(min(m.current.Load(), m.oldest.Load()))).Seconds(), 0)
		})
	add.NewGaugeFunc(prometheus.GaugeOpts{Name: "skein_mirror_lag_bytes", Help: "WAL between the stored position and the last known end."},
		func() float64 { return max(float64(m.sourcePosition.Load())-float64(m.position.Load()), 0) })
	m.connected = add.NewGauge(prometheus.GaugeOpts{Name: "skein_mirror_following", Help: "1 while the mirror reads the stream."})
	m.changes = add.NewCounter(prometheus.CounterOpts{Name: "skein_mirror_changes_total", Help: "Changes of rows and truncations that were committed in Skein."})
	m.copied = add.NewCounter(prometheus.CounterOpts{Name: "skein_mirror_copied_rows_total", Help: "Rows that copies have read."})
	m.tables = add.NewGaugeVec(prometheus.GaugeOpts{Name: "skein_mirror_tables", Help: "Tables in each state."}, []string{"state"})
	m.setTables(nil)
	return m
}

// setTables counts the tables. The lag includes the tables that are behind.
func (m *metrics) setTables(entries []*entry) {
	s, oldest := state{entries: entries}, int64(math.MaxInt64)
	for _, state := range []tableState{following, copying, catchingUp, failed, skipped, released, dropped} {
		m.tables.WithLabelValues(string(state)).Set(float64(len(s.in(state))))
	}
	for _, e := range s.behind() {
		if e.Table != nil {
			oldest = min(oldest, e.AsOf.UnixMicro())
		}
	}
	m.oldest.Store(oldest)
}

func (m *metrics) stored() pglogrepl.LSN { return pglogrepl.LSN(m.position.Load()) }

// applied records that Skein has the source's changes up to a position and a time.
func (m *metrics) applied(position pglogrepl.LSN, current time.Time) {
	m.position.Store(uint64(position))
	m.current.Store(current.UnixMicro())
}
