package gateway

import (
	"github.com/prometheus/client_golang/prometheus"

	"skein/gateway/internal/admission"
)

// metrics are the gateway's counters, by kind of statement.
type metrics struct {
	statements *prometheus.CounterVec
	duration   *prometheus.HistogramVec
	slow       *prometheus.CounterVec
	rowsSent   prometheus.Counter
	shared     prometheus.Counter
	rowsWrote  prometheus.Counter
	admission  prometheus.Histogram
	logins     *prometheus.CounterVec
	expired    prometheus.Counter
	passes     *prometheus.CounterVec
}

func newMetrics() *metrics {
	m := &metrics{
		statements: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "skein_gateway_statements_total", Help: "Statements ended, by kind and SQLSTATE (00000: success).",
		}, []string{"kind", "sqlstate"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "skein_gateway_statement_duration_seconds", Help: "Time from the start of execution to the last row.",
			Buckets: prometheus.ExponentialBuckets(0.001, 2, 16),
		}, []string{"kind"}),
		slow: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "skein_gateway_slow_statements_total", Help: "Statements that took at least as long as the setting slow_statement, by kind.",
		}, []string{"kind"}),
		rowsSent: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skein_gateway_rows_sent_total", Help: "Rows streamed to clients.",
		}),
		shared: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skein_gateway_shared_results_total", Help: "Queries whose result an identical one has computed.",
		}),
		rowsWrote: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skein_gateway_rows_written_total", Help: "Rows committed by writes.",
		}),
		admission: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "skein_gateway_admission_wait_seconds", Help: "Time that queries waited to be admitted, of those that had to.",
			Buckets: prometheus.ExponentialBuckets(0.001, 4, 9),
		}),
	}
	m.logins = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "skein_gateway_logins_total", Help: "Logins with a password or a token of single sign-on, by result: ok, failed, or refused as too many.",
	}, []string{"result"})
	m.expired = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "skein_gateway_expired_rows_total", Help: "Rows that this gateway has removed because of a ttl.",
	})
	m.passes = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "skein_gateway_expiry_passes_total", Help: "Searches of a table for expired rows, by result: done, interrupted or failed.",
	}, []string{"result"})
	return m
}

// register adds the counters, and gauges that read a gateway's state, to a
// registry. Reg may be nil.
func (m *metrics) register(reg prometheus.Registerer, g *Server) error {
	if reg == nil {
		return nil
	}
	for _, c := range append(g.history.Collectors(),
		m.statements, m.duration, m.slow, m.rowsSent, m.shared, m.rowsWrote, m.admission, m.logins, m.expired, m.passes, g.schedule, clusterCollector{g.cluster},
		g.writes.Collector(),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skein_gateway_admission_queue", Help: "Queries that wait to be admitted.",
		}, func() float64 { return float64(g.ledger.Stats().Waiting) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skein_gateway_admitted_fragments", Help: "Fragments of the queries that are admitted.",
		}, func() float64 { return float64(g.ledger.Stats().Held.Fragments) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skein_gateway_admitted_bytes", Help: "Estimated memory of the queries that are admitted.",
		}, func() float64 { return float64(g.ledger.Stats().Held.Bytes) }),
		denials(g, admission.LimitFragments), denials(g, admission.LimitBytes), denials(g, admission.LimitQueue), denials(g, admission.LimitWait),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skein_gateway_running_statements", Help: "Statements running now.",
		}, func() float64 { return float64(len(g.queries.List())) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skein_gateway_memory_bytes", Help: "Bytes reserved by coordinator operators.",
		}, func() float64 { return float64(g.budget.Used()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skein_gateway_sessions", Help: "Sessions of clients.",
		}, func() float64 { return float64(g.sessions.Count()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skein_gateway_postgres_connections", Help: "Connections of PostgreSQL clients that have logged in.",
		}, func() float64 { clients, _ := g.postgres.Connections(); return float64(clients) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skein_gateway_postgres_pending_connections", Help: "Connections of PostgreSQL clients that have not logged in yet.",
		}, func() float64 { _, pending := g.postgres.Connections(); return float64(pending) }),
		planRequests("hit", func() uint64 { return g.compiler.CacheStats().Hits }),
		planRequests("miss", func() uint64 { return g.compiler.CacheStats().Misses }),
		planRequests("custom", func() uint64 { return g.compiler.CacheStats().Custom }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "skein_gateway_plan_cache_evictions_total", Help: "Statements and plans dropped to make room for others.",
		}, func() float64 {
			return float64(g.compiler.CacheStats().Evictions)
		}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skein_gateway_plan_cache_bytes", Help: "Estimated bytes of the statements and plans kept.",
		}, func() float64 { return float64(g.compiler.CacheStats().Bytes) }),
	) {
		if err := reg.Register(c); err != nil {
			return err
		}
	}
	return nil
}

// denials counts the queries that admission control has refused, by the setting whose limit they hit.
func denials(g *Server, limit string) prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "skein_gateway_admission_denied_total", Help: "Queries that were not admitted, by the setting that bounds them.",
		ConstLabels: prometheus.Labels{"limit": limit},
	}, func() float64 { return float64(g.ledger.Stats().Denied[limit]) })
}

// planRequests counts query executions by their use of the plan cache: a hit, a miss, or a plan that depends on its
// parameter values and cannot be cached.
func planRequests(result string, count func() uint64) prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "skein_gateway_plan_cache_requests_total", Help: "Executions of queries, by where their plan came from.",
		ConstLabels: prometheus.Labels{"result": result},
	}, func() float64 { return float64(count()) })
}
