package viewschedule

import (
	"cmp"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skein/gateway/internal/matview"
)

const resultFailed = "failed"

var (
	ageDesc      = viewDesc("skein_view_age_seconds", "Time since a scheduled view was last known to equal its query.")
	intervalDesc = viewDesc("skein_view_refresh_interval_seconds", "The option refresh_every of a view.")
	durationDesc = viewDesc("skein_view_last_refresh_duration_seconds", "Duration of a scheduled view's last successful refresh, with its mode.", "mode")
	failuresDesc = viewDesc("skein_view_refresh_failures", "Scheduled refreshes of a view that have failed in a row, with the last SQLSTATE.", "sqlstate")
	lateDesc     = viewDesc("skein_view_late_rows", "Rows that have arrived for the frozen periods of a scheduled view, and are missing from it.")
	inputLagDesc = viewDesc("skein_view_input_lag_seconds", "How far the inputs of a scheduled rollup were behind at its last refresh, or 0 for another view.")
)

func viewDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, append([]string{"schema", "view"}, labels...), nil)
}

func newRefreshCounter() *prometheus.CounterVec {
	counter := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "skein_gateway_view_refreshes_total", Help: "Scheduled refreshes, by result: incremental, full, unchanged or failed.",
	}, []string{"result"})
	for _, result := range []matview.Mode{matview.ModeIncremental, matview.ModeFull, matview.ModeUnchanged, resultFailed} {
		counter.WithLabelValues(string(result))
	}
	return counter
}

// Describe implements prometheus.Collector.
func (s *Scheduler) Describe(out chan<- *prometheus.Desc) {
	s.refreshes.Describe(out)
	for _, d := range []*prometheus.Desc{ageDesc, intervalDesc, durationDesc, failuresDesc, lateDesc, inputLagDesc} {
		out <- d
	}
}

// Collect implements prometheus.Collector. It sends no request, so only the holder of the lock reports the views.
func (s *Scheduler) Collect(out chan<- prometheus.Metric) {
	s.refreshes.Collect(out)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.queue.views {
		gauge := func(d *prometheus.Desc, value float64, labels ...string) {
			m, err := prometheus.NewConstMetric(d, prometheus.GaugeValue, value, append([]string{v.table.Schema, v.table.Name}, labels...)...)
			if err != nil {
				m = prometheus.NewInvalidMetric(d, err)
			}
			out <- m
		}
		gauge(ageDesc, max(time.Since(cmp.Or(v.current, v.listed)), 0).Seconds())
		gauge(intervalDesc, v.every().Seconds())
		gauge(failuresDesc, float64(v.failure.Count), cmp.Or(string(v.failure.Code), "00000"))
		if v.table.IsRollup() && v.checkpoint.Mode != "" {
			gauge(lateDesc, float64(v.checkpoint.Late.Rows))
		}
		gauge(inputLagDesc, v.inputLag().Seconds())
		if v.checkpoint.Mode != "" {
			gauge(durationDesc, v.checkpoint.Duration.Seconds(), string(v.checkpoint.Mode))
		}
	}
}
