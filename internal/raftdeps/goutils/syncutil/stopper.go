// Package syncutil runs goroutines that stop together.
package syncutil

import "sync"

// Stopper owns a set of goroutines. It is safe for concurrent use.
type Stopper struct {
	stop chan struct{}

	mu      sync.Mutex // guards stopped
	stopped bool
	running sync.WaitGroup
}

// NewStopper returns a Stopper without goroutines.
func NewStopper() *Stopper { return &Stopper{stop: make(chan struct{})} }

// RunWorker calls f in a new goroutine. dragonboat still calls it while its transport stops. After Stop, f still runs
// so that it can release its resources, but nothing waits for it.
func (s *Stopper) RunWorker(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		go f()
		return
	}
	s.running.Go(f)
}

// ShouldStop returns the channel that Stop closes.
func (s *Stopper) ShouldStop() chan struct{} { return s.stop }

// Stop tells the goroutines to return, and waits for them.
func (s *Stopper) Stop() {
	s.mu.Lock()
	if !s.stopped {
		s.stopped = true
		close(s.stop)
	}
	s.mu.Unlock()
	s.running.Wait()
}
