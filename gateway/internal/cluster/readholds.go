package cluster

import (
	"cmp"
	"sync"
	"time"
)

// ReadHolds are the snapshots of running queries that may have to be read again on other replicas. The zero value is
// empty. It is safe for concurrent use.
type ReadHolds struct {
	mu    sync.Mutex
	holds map[string]readHold // by query id
}

type readHold struct {
	snapshot uint64
	expires  time.Time
}

// Renew starts or extends the hold of a query.
func (r *ReadHolds) Renew(id string, snapshot uint64, expires time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.holds == nil {
		r.holds = map[string]readHold{}
	}
	r.holds[id] = readHold{snapshot, expires}
}

// Release ends the hold of a query, if it has one.
func (r *ReadHolds) Release(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.holds, id)
}

// Oldest returns the oldest snapshot that is held now, or 0. It forgets the expired holds.
func (r *ReadHolds) Oldest(now time.Time) (oldest uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, h := range r.holds {
		if now.Before(h.expires) {
			oldest = min(cmp.Or(oldest, h.snapshot), h.snapshot)
		} else {
			delete(r.holds, id)
		}
	}
	return oldest
}
