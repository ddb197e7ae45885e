package storage

import (
	"sync"
	"sync/atomic"

	"skein/internal/schema/roworigin"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
)

// view is what readers see. It is immutable.
type view struct {
	seq      uint64
	space    *kv.Space
	instance uint64
	applied  uint64
	manifest []*manifest.Entry
	keys     *manifest.KeyTree
	runs     hashrun.Directory
	history  history
	prepared []InDoubt
	horizon  uint64
	rows     uint64
	lastTS   uint64
	nextRow  uint64
	hold     holdCounters
	seal     sealCounters
	// unfinished is the number of staged or prepared transactions.
	unfinished int
	commits    int // number of commit records

	confinement confinement
	spans       *spanState
	installed   []*claim
	backupMarks []roworigin.Mark

	writeSets []*writeSet   // of the prepared transactions
	replaced  chan struct{} // closed when the next view is published
}

// views holds a tablet's current view, its readers' pins, and the obsolete data that awaits deletion. The zero value is
// ready for publish.
//
// Data is deleted only when no pinned view references it. Views are numbered, and obsolete data carries the number of a
// view that no longer has it, so it can go once all lower numbers are unpinned. This relies on publish preceding
// markObsolete, and on pin reading the view and counting the pin under one lock. Otherwise a reader could pin a view
// whose segments are already being deleted.
type views struct {
	// mu guards pins, obsolete and stores to latest, so that a reader pins the view that it reads. No other lock is
	// acquired under it.
	mu       sync.Mutex
	latest   atomic.Pointer[view]
	pins     map[uint64]int // open snapshots by view.seq
	obsolete []obsoleteData
	// kept is the size of the obsolete segments that the last takeUnneeded has left for pinned views.
	kept atomic.Int64
}

// current returns the view without a pin. Its segments may be deleted at any time, unless the
// caller holds compactor.mu.
func (s *views) current() *view { return s.latest.Load() }

// publish numbers a view and makes it the current one.
func (s *views) publish(v *view) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v.replaced = make(chan struct{})
	if old := s.latest.Load(); old != nil {
		v.seq = old.seq + 1
		defer close(old.replaced)
	} else {
		s.pins = map[uint64]int{}
	}
	s.latest.Store(v)
}

// pin returns the current view, whose data stays until unpin.
func (s *views) pin() *view {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.latest.Load()
	s.pins[v.seq]++
	return v
}

// unpin releases one pin, and reports whether obsolete data awaits deletion.
func (s *views) unpin(v *view) (waiting bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pins[v.seq]--
	if s.pins[v.seq] == 0 {
		delete(s.pins, v.seq)
	}
	return len(s.obsolete) > 0
}

// pinned counts the pins.
func (s *views) pinned() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, open := range s.pins {
		n += open
	}
	return n
}

// markObsolete queues data for deletion. The caller must already have published a view without it.
func (s *views) markObsolete(d obsoleteData) {
	if len(d.segments) == 0 && !d.whole {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	d.seq = s.latest.Load().seq
	s.obsolete = append(s.obsolete, d)
}

// takeUnneeded removes and returns the obsolete data that no pinned view references.
func (s *views) takeUnneeded() (free []obsoleteData) {
	s.mu.Lock()
	defer s.mu.Unlock()
	oldest := ^uint64(0)
	for seq := range s.pins {
		oldest = min(oldest, seq)
	}
	var keep []obsoleteData
	var bytes int64
	for _, d := range s.obsolete {
		if d.seq <= oldest {
			free = append(free, d)
		} else {
			keep, bytes = append(keep, d), bytes+d.bytes()
		}
	}
	s.obsolete = keep
	s.kept.Store(bytes)
	return free
}

// obsoleteObjects lists the objects that only pinned views may still read.
func (s *views) obsoleteObjects() (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.obsolete {
		names = append(names, d.objectNames()...)
	}
	return names
}

// unpin releases a view from views.pin, and schedules the deletion of any obsolete data.
func (t *Tablet) unpin(v *view) {
	if t.views.unpin(v) {
		t.store.scheduleCompaction(t.id)
	}
}

// Pins is how many snapshots and copies of the tablet are open.
func (t *Tablet) Pins() int { return t.views.pinned() }
