package ops

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

func TestNoScrapeRunsAfterTheGateCloses(t *testing.T) {
	var partsClosed atomic.Bool
	scraping, finish := make(chan struct{}), make(chan struct{})
	gate := &ScrapeGate{Source: prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		close(scraping)
		<-finish
		if partsClosed.Load() {
			return nil, errors.New("a collector has read a closed part")
		}
		return nil, nil
	})}
	var running sync.WaitGroup
	running.Go(func() {
		if _, err := gate.Gather(); err != nil {
			t.Error(err)
		}
	})
	<-scraping
	if gate.mu.TryLock() {
		t.Fatal("Close would not wait for the running scrape")
	}
	running.Go(func() {
		gate.Close()
		partsClosed.Store(true)
	})
	close(finish)
	running.Wait()
	if _, err := gate.Gather(); !errors.Is(err, errScrapesEnded) {
		t.Errorf("a scrape after Close gives %v", err)
	}
}
