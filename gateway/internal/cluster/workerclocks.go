package cluster

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// The rates of two clocks are assumed to differ by at most 1/driftShare.
	driftShare = 2000
	// sampleLife is how long the clock of a silent worker is extrapolated.
	sampleLife = 30 * time.Second
)

// offset bounds the difference between a remote clock and the gateway's monotonic clock.
type offset struct {
	least, most time.Duration
	at          time.Duration // the monotonic time at which the bounds held
}

// aged returns the bounds that hold at a later time.
func (o offset) aged(now time.Duration) offset {
	drift := max(now-o.at, 0) / driftShare
	return offset{o.least - drift, o.most + drift, now}
}

// workerClocks keeps a lower and an upper bound on the physical clock of each worker. The bounds come from round trips,
// and widen with the assumed drift. Clock explains how reads and commits use them.
type workerClocks struct {
	origin   time.Time // of the monotonic times
	majority atomic.Pointer[offset]

	mu      sync.Mutex
	workers map[string]offset // by address
}

func newWorkerClocks() *workerClocks {
	return &workerClocks{origin: time.Now(), workers: map[string]offset{}}
}

func (w *workerClocks) now() time.Duration { return time.Since(w.origin) }

// record records that a worker's clock read wall between the monotonic times sent and received. The last argument is
// the number of workers in the cluster.
func (w *workerClocks) record(addr string, wall, sent, received time.Duration, workers int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	drift := (received - sent) / driftShare
	sample := offset{wall - received - drift, wall + time.Microsecond - sent + drift, received}
	if old, ok := w.workers[addr]; ok {
		old = old.aged(received)
		if least, most := max(old.least, sample.least), min(old.most, sample.most); least <= most { // Otherwise the clock was stepped.
			sample.least, sample.most = least, most
		}
	}
	w.workers[addr] = sample
	maps.DeleteFunc(w.workers, func(_ string, o offset) bool { return received-o.at > sampleLife })
	var least, most []time.Duration
	for _, o := range w.workers {
		o = o.aged(received)
		least, most = append(least, o.least), append(most, o.most)
	}
	slices.Sort(least)
	slices.Sort(most)
	n := min(workers/2+1, len(most))
	w.majority.Store(&offset{least[len(least)-n], most[n-1], received})
}

// bounds returns a time that a majority of the clocks has passed, and one that a majority
// has not passed. Before any worker has answered, both are the gateway's own time.
func (w *workerClocks) bounds() (passed, ahead time.Time) {
	known := w.majority.Load()
	if known == nil {
		now := time.Now()
		return now, now
	}
	o := known.aged(w.now())
	return time.Unix(0, int64(o.at+o.least)), time.Unix(0, int64(o.at+o.most))
}
