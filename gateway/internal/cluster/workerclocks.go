package cluster

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skein/internal/metastore"
)

const (
	// The rates of two clocks are assumed to differ by at most 1/driftShare.
	driftShare = 2000
	// sampleLife is how long the clock of a silent worker is extrapolated.
	sampleLife = 30 * time.Second
	// maxSampleTrip is the longest call whose reply bounds a worker's clock by itself. A long poll or a stalled call would put
	// the upper bound far ahead, and the next commits would wait for that time. Its reply only narrows known bounds.
	maxSampleTrip = 250 * time.Millisecond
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
// the number of workers in the cluster. wall is 0 if the worker does not report its clock.
func (w *workerClocks) record(addr string, wall, sent, received time.Duration, workers int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	drift := (received - sent) / driftShare
	sample := offset{wall - received - drift, wall + time.Microsecond - sent + drift, received}
	usable := received-sent <= maxSampleTrip
	if old, ok := w.workers[addr]; ok {
		old = old.aged(received)
		if least, most := max(old.least, sample.least), min(old.most, sample.most); least <= most { // Otherwise the clock was stepped.
			sample.least, sample.most, usable = least, most, true
		}
	}
	if usable && wall != 0 {
		w.workers[addr] = sample
	} else {
		delete(w.workers, addr)
	}
	maps.DeleteFunc(w.workers, func(_ string, o offset) bool { return received-o.at > sampleLife })
	// A concurrent call with other metadata may have added a clock since keepOnly.
	w.majority.Store(w.combine(received, max(workers, len(w.workers))/2+1))
}

// keepOnly forgets the clocks of removed workers. With them, two majorities need not have a clock in common.
func (w *workerClocks) keepOnly(nodes []metastore.NodeInfo) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.workers, func(addr string, _ offset) bool {
		return !slices.ContainsFunc(nodes, func(n metastore.NodeInfo) bool { return n.FlightAddress == addr })
	})
}

// combine returns the bounds of a majority, or nil if no clock is known. The caller holds mu.
func (w *workerClocks) combine(now time.Duration, majority int) *offset {
	if len(w.workers) == 0 {
		return nil
	}
	var least, most []time.Duration
	for _, o := range w.workers {
		o = o.aged(now)
		least, most = append(least, o.least), append(most, o.most)
	}
	slices.Sort(least)
	slices.Sort(most)
	if len(most) < majority { // The gateway's own clock stands for the unknown ones.
		wall := time.Now()
		own := time.Duration(wall.UnixNano()) - wall.Sub(w.origin)
		return &offset{min(least[0], own), max(most[len(most)-1], own), now}
	}
	return &offset{least[len(least)-majority], most[majority-1], now}
}

// bounds returns a time that a majority of the clocks has passed, and one that a majority
// has not passed. While no clock is known, both are the gateway's own time.
func (w *workerClocks) bounds() (passed, ahead time.Time) {
	known := w.majority.Load()
	if known == nil {
		now := time.Now()
		return now, now
	}
	o := known.aged(w.now())
	return time.Unix(0, int64(o.at+o.least)), time.Unix(0, int64(o.at+o.most))
}
