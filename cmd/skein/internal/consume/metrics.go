package consume

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/ops"
	"skein/internal/cli/client"
)

type metrics struct {
	registry                                   *prometheus.Registry
	running, partitions, lagRecords            prometheus.Gauge
	records, rejects, unknown, commits, errors prometheus.Counter
	outdated                                   prometheus.Counter
	unordered                                  prometheus.Gauge
	unreachable                                *prometheus.GaugeVec
	// waiting lists the unreachable partitions of this process. It changes only between pipelines.
	waiting []int32
	// asOf is the oldest AsOf of the partitions, in Unix microseconds.
	asOf atomic.Int64
	// progressed is set whenever the consumer has committed records, or has had none to commit.
	progressed atomic.Bool
}

func newMetrics(topic string, table client.Table) *metrics {
	m := &metrics{registry: ops.NewProcessRegistry()}
	m.asOf.Store(time.Now().UnixMicro())
	name := strings.TrimPrefix(table.Schema+"."+table.Name, ".")
	add := promauto.With(prometheus.WrapRegistererWith(prometheus.Labels{"topic": strings.ToValidUTF8(topic, "?"), "table": strings.ToValidUTF8(name, "?")}, m.registry))
	gauge := func(name, help string) prometheus.Gauge {
		return add.NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	}
	counter := func(name, help string) prometheus.Counter {
		return add.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	add.NewGaugeFunc(prometheus.GaugeOpts{Name: "skein_consumer_lag_seconds", Help: "Age of the time up to which the table has the records of this process's partitions."},
		func() float64 { return max(time.Since(time.UnixMicro(m.asOf.Load())).Seconds(), 0) })
	m.lagRecords = gauge("skein_consumer_lag_records", "Offsets between the stored positions and the last known ends of those partitions.")
	m.partitions = gauge("skein_consumer_partitions", "Partitions that the group has assigned to this process.")
	m.unreachable = add.NewGaugeVec(prometheus.GaugeOpts{Name: "skein_consumer_partition_unreachable",
		Help: "1 for each partition that waits because its leader is missing or does not answer."}, []string{"partition"})
	m.running = gauge("skein_consumer_running", "1 while the consumer is in its group and connected to Skein.")
	m.records = counter("skein_consumer_records_total", "Records that were committed, including rejects.")
	m.rejects = counter("skein_consumer_rejects_total", "Records that went to the table of rejects.")
	m.unknown = counter("skein_consumer_unknown_fields_total", "Values that were not stored because their field has no column.")
	m.outdated = counter("skein_consumer_outdated_total", "Changes that were older than the stored version of their key.")
	m.unordered = gauge("skein_consumer_unordered", "1 once a consumer without --version-by has found that the order of a key's changes is unknown.")
	m.commits = counter("skein_consumer_commits_total", "Transactions that were committed.")
	m.errors = counter("skein_consumer_errors_total", "Failures after which the consumer tried again.")
	return m
}

func (m *metrics) committed(records, rejects int, progress map[int32]sink.Progress) {
	m.commits.Inc()
	m.records.Add(float64(records))
	m.rejects.Add(float64(rejects))
	lag := m.setLag(progress)
	for _, p := range m.waiting {
		lag -= progress[p].End - progress[p].Offset
	}
	if records > 0 || lag == 0 {
		m.progressed.Store(true)
	}
}

func (m *metrics) setWaiting(partitions []int32) {
	for _, p := range m.waiting {
		if !slices.Contains(partitions, p) {
			m.unreachable.DeleteLabelValues(fmt.Sprint(p))
		}
	}
	for _, p := range partitions {
		m.unreachable.WithLabelValues(fmt.Sprint(p)).Set(1)
	}
	m.waiting = partitions
}

// setLag returns the lag in offsets.
func (m *metrics) setLag(progress map[int32]sink.Progress) (lag int64) {
	oldest := time.Now().UnixMicro()
	for _, p := range progress {
		lag += p.End - p.Offset
		if p.AsOf.IsZero() {
			oldest = min(oldest, m.asOf.Load())
		} else {
			oldest = min(oldest, p.AsOf.UnixMicro())
		}
	}
	m.asOf.Store(oldest)
	m.lagRecords.Set(float64(lag))
	m.partitions.Set(float64(len(progress)))
	return lag
}
