package cluster

import (
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/activity"
)

// noteResources adds the status that has just arrived to the worker's history of CPU and memory use.
func (r *tracked) noteResources(status *flightproto.WorkerStatus) {
	sample := activity.Sample{
		CoreTime:    time.Duration(status.CoreMicros) * time.Microsecond,
		Cores:       status.Cores,
		Memory:      status.ProcessBytes,
		QueryMemory: status.MemoryBytes,
	}
	if r.resources == nil {
		r.resources = activity.NewResources(r.statusAt, sample)
		return
	}
	r.resources.Add(r.statusAt, sample)
}

// Resources lists what a worker has used in the last hour, as far as this gateway has seen it.
func (m *Monitor) Resources(node catalog.NodeID) []activity.Usage {
	m.reports.mu.Lock()
	defer m.reports.mu.Unlock()
	r := m.reports.latest[node]
	if r == nil || r.resources == nil {
		return nil
	}
	return r.resources.Intervals(time.Now())
}
