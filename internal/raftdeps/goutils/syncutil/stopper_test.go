package syncutil

import (
	"sync/atomic"
	"testing"
)

func TestStopWaitsForWorkers(t *testing.T) {
	s := NewStopper()
	var ended atomic.Int32
	for range 10 {
		s.RunWorker(func() {
			<-s.ShouldStop()
			ended.Add(1)
		})
	}
	s.Stop()
	if ended.Load() != 10 {
		t.Errorf("%d of 10 workers have ended", ended.Load())
	}
	s.Stop()
	late := make(chan struct{})
	s.RunWorker(func() { close(late) })
	<-late
}
