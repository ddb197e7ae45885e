package cluster

import (
	"cmp"
	"sync"
	"time"
)

// readHoldLife is how long a hold lasts without a renewal. A client that has stopped reading must not keep the deleted
// rows of all tables for ever.
const readHoldLife = 10 * time.Minute

// ReadHolds are the snapshots of running queries that may have to be read again on other replicas. The zero value is
// empty. It is safe for concurrent use.
type ReadHolds struct {
	mu    sync.Mutex
	holds map[string]readHold // by query id
}

type readHold struct {
	snapshot uint64
	renewed  time.Time
}

// Renew starts or extends the hold of a query.
func (r *ReadHolds) Renew(id string, snapshot uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.holds == nil {
		r.holds = map[string]readHold{}
	}
	r.holds[id] = readHold{snapshot, time.Now()}
}

// Release ends the hold of a query, if it has one.
func (r *ReadHolds) Release(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.holds, id)
}

// Oldest returns the oldest snapshot that is held at a time, or 0.
func (r *ReadHolds) Oldest(now time.Time) (oldest uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, h := range r.holds {
		if now.Sub(h.renewed) < readHoldLife {
			oldest = min(cmp.Or(oldest, h.snapshot), h.snapshot)
		}
	}
	return oldest
}
