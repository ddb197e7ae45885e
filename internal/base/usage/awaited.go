package usage

import (
	"sync"
	"time"
)

// This file lets a statement end before the last reports of its workers have arrived. The client thus waits for none of them.

// awaitedReports counts the reports that are on their way.
type awaitedReports struct {
	mu    sync.Mutex
	count int
	then  []func() // to call when none is left
}

// Expect notes that a report is on its way. The Meter is incomplete until arrived is called, or for patience at most.
func (m *Meter) Expect(patience time.Duration) (arrived func()) {
	if m == nil {
		return func() {}
	}
	m.awaited.mu.Lock()
	defer m.awaited.mu.Unlock()
	m.awaited.count++
	done := sync.OnceFunc(m.awaited.done)
	timer := time.AfterFunc(patience, done)
	return func() {
		timer.Stop()
		done()
	}
}

func (a *awaitedReports) done() {
	var then []func()
	a.mu.Lock()
	a.count--
	if a.count == 0 {
		then, a.then = a.then, nil
	}
	a.mu.Unlock()
	for _, f := range then {
		f()
	}
}

// Complete reports whether no report is on its way.
func (m *Meter) Complete() bool {
	if m == nil {
		return true
	}
	m.awaited.mu.Lock()
	defer m.awaited.mu.Unlock()
	return m.awaited.count == 0
}

// WhenComplete calls f as soon as no report is on its way, which may be at once. f must not block.
func (m *Meter) WhenComplete(f func()) {
	if m == nil || !m.awaited.postpone(f) {
		f()
	}
}

// postpone keeps f for later, unless no report is on its way.
func (a *awaitedReports) postpone(f func()) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.count == 0 {
		return false
	}
	a.then = append(a.then, f)
	return true
}

// Await waits until no report is on its way, and returns the totals.
func (m *Meter) Await() Totals {
	if !m.Complete() {
		complete := make(chan struct{})
		m.WhenComplete(func() { close(complete) })
		<-complete
	}
	return m.Totals()
}
