package registry

import (
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
)

const (
	defaultLag   = 5 * time.Second
	pollInterval = 250 * time.Millisecond
	cachedMisses = 4096
	// missLifetime is how long a miss is answered without a request.
	missLifetime = 2 * time.Second
	// After maxVainWaits ids have stayed missing, no id is waited for until the waitPeriod ends, so junk cannot stall a topic.
	maxVainWaits = 3
	waitPeriod   = time.Minute
)

// misses decides how long to wait for an id or a GUID that the registry lacks. It is safe for concurrent use.
type misses struct {
	lag  time.Duration
	byID *lru.Cache[any, miss]

	mu        sync.Mutex
	periodEnd time.Time
	vainWaits int // in the period
}

type miss struct {
	err error
	at  time.Time
}

func newMisses(lag time.Duration) (*misses, error) {
	byID, err := lru.New[any, miss](cachedMisses)
	return &misses{lag: lag, byID: byID}, err
}

// check returns the error of an id that was just missing, or else the time until which to ask for it.
func (m *misses) check(id any, now time.Time) (deadline time.Time, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch last, known := m.recent(id, now); {
	case known && now.Sub(last.at) < missLifetime:
		return now, last.err
	case known, m.vainWaits >= maxVainWaits && now.Before(m.periodEnd):
		return now, nil
	}
	return now.Add(m.lag), nil
}

func (m *misses) recent(id any, now time.Time) (miss, bool) {
	last, ok := m.byID.Get(id)
	return last, ok && now.Sub(last.at) < waitPeriod
}

// add notes that an id was still missing at its deadline.
func (m *misses) add(id any, err error, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !now.Before(m.periodEnd) {
		m.periodEnd, m.vainWaits = now.Add(waitPeriod), 0
	}
	if _, known := m.recent(id, now); !known {
		m.vainWaits++
	}
	m.byID.Add(id, miss{err, now})
}
