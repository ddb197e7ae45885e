package storage

import (
	"errors"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/usage"
	"skein/storage/internal/kv"
)

const (
	maintainEvery = 10 * time.Second
	idleTurns     = 1024 // see dueTablets
	// reclaimPause is the wait between two turns of a tablet while garbage is
	// being collected. Compaction would otherwise make garbage faster than it goes.
	reclaimPause = time.Second
	// Every commit asks for a turn, and the search for work visits all tombstones. After a search in vain, a tablet therefore
	// rests for restFactor times as long as that took, and at most for longestRest.
	restFactor, longestRest = 50, 100 * time.Millisecond
)

// scheduleCompaction asks for a turn of a tablet.
func (s *Store) scheduleCompaction(id catalog.TabletID) { s.turns.Request(id) }

// maintain asks for the periodic turns, and watches the free space, until the store closes.
func (s *Store) maintain() {
	ticker := time.NewTicker(maintainEvery)
	defer ticker.Stop()
	var pressure <-chan time.Time
	if s.opts.HistoryMinFree > 0 || s.HasBucket() {
		ticker := time.NewTicker(pressureEvery)
		defer ticker.Stop()
		pressure = ticker.C
	}
	for ticks := uint64(0); ; {
		var due []*Tablet
		select {
		case <-s.stop:
			return
		case <-ticker.C:
			s.turns.Prune()
			ticks++
			due = s.dueTablets(ticks)
		case <-pressure:
			s.trimBucketCache()
			if space, ok := s.Space(); ok && s.opts.HistoryMinFree > 0 && s.relieve(uint64(space.Free), uint64(space.Total), s.turns.Busy()) {
				due = s.openTablets()
			}
		}
		for _, t := range due {
			s.scheduleCompaction(t.id)
		}
	}
}

// takeTurns compacts tablets until the store closes. One goroutine runs it for each of compaction's cores.
//
// Tablets with much work alternate. Those that were loaded together share value log files, so turns empty whole files, and
// garbage collection has little to copy.
func (s *Store) takeTurns() {
	for id, ok := s.turns.Next(s.stop); ok; id, ok = s.turns.Next(s.stop) {
		s.limits.OnCore(func() {
			began := time.Now()
			switch more := s.compactTablet(id); {
			case !more:
				s.turns.Rest(id, min(restFactor*time.Since(began), longestRest))
			case s.db.Collecting():
				s.turns.Continue(id, reclaimPause)
			default:
				s.turns.Continue(id, 0)
			}
		})
	}
}

// dueTablets returns the tablets that get a periodic turn at a tick. Those that have long been idle wait only for their
// history to expire, so about idleTurns of them get one.
func (s *Store) dueTablets(tick uint64) []*Tablet {
	tablets := s.openTablets()
	period := uint64(len(tablets)/idleTurns + 1)
	return slices.DeleteFunc(tablets, func(t *Tablet) bool {
		return (uint64(t.id)+tick)%period != 0 && t.expiry.idleFor(s.opts.QuietAfter+2*maintainEvery) && !t.compactor.compacting.Load()
	})
}

// yield gives the processor to waiting queries, except under disk pressure. The caller may hold no lock but a
// compactor's mu, which neither queries nor Apply need.
func (s *Store) yield() {
	if !s.pressure.short.Load() {
		s.background.Yield(s.stop)
	}
	usage.Background()
}

// compactTablet gives a tablet one turn and reports whether it needs another.
func (s *Store) compactTablet(id catalog.TabletID) bool {
	t := s.tablet(id)
	if t == nil || t.Err() != nil {
		return false
	}
	done, err := t.compactor.compact(s.stop)
	t.compactor.compacting.Store(!done || err != nil)
	if err != nil && !errors.Is(err, kv.ErrClosed) {
		s.log.Warn("tablet maintenance failed", "tablet", uint64(id), "error", err)
	}
	return !done && err == nil
}
