package app

import (
	"github.com/prometheus/client_golang/prometheus"

	"skein/consensus"
)

var (
	sweptDesc        = prometheus.NewDesc("skein_bucket_swept_objects_total", "Objects that this worker has deleted from the bucket.", nil, nil)
	sweepStoppedDesc = prometheus.NewDesc("skein_bucket_sweep_stopped", "1 while the cluster's sweep waits for an operator.", nil, nil)
	garbageDesc      = prometheus.NewDesc("skein_bucket_garbage_bytes", "Size of the cluster's objects that wait for their deletion.", nil, nil)
	faultsDesc       = prometheus.NewDesc("skein_bucket_faulty_objects", "Objects of the cluster that are known to be missing or damaged.", nil, nil)
)

// collectSweep reports on the sweep of the bucket.
func collectSweep(node *consensus.Node, out chan<- prometheus.Metric) {
	state, stopped := node.Meta().Local().Sweep, 0.0
	if state.Stopped != "" {
		stopped = 1
	}
	out <- prometheus.MustNewConstMetric(sweptDesc, prometheus.CounterValue, float64(consensus.ChecksOf(node).SweptObjects()))
	out <- prometheus.MustNewConstMetric(sweepStoppedDesc, prometheus.GaugeValue, stopped)
	out <- prometheus.MustNewConstMetric(garbageDesc, prometheus.GaugeValue, float64(state.Report.Garbage.Bytes))
	out <- prometheus.MustNewConstMetric(faultsDesc, prometheus.GaugeValue, float64(len(state.Faults)))
}
