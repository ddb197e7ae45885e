package ops

import (
	"errors"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

var errScrapesEnded = errors.New("the process is stopping")

// ScrapeGate is a prometheus.Gatherer that can be closed. The HTTP server answers liveness probes until the process
// ends, and so outlives the parts that the collectors read. A process closes the gate before it closes those parts.
type ScrapeGate struct {
	Source prometheus.Gatherer

	mu     sync.RWMutex
	closed bool
}

// Gather implements prometheus.Gatherer. It fails after Close.
func (g *ScrapeGate) Gather() ([]*dto.MetricFamily, error) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if g.closed {
		return nil, errScrapesEnded
	}
	return g.Source.Gather()
}

// Close waits for the running scrapes, and refuses later ones.
func (g *ScrapeGate) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
}
