package storage

import (
	"errors"
	"slices"
	"time"

	"skein/catalog"
	"skein/storage/internal/kv"
)

const (
	maintainEvery = 10 * time.Second
	idleTurns     = 1024 // see dueTablets
	// reclaimPause is the wait between two rounds of compaction while garbage is
	// being collected. Compaction would otherwise make garbage faster than it goes.
	reclaimPause = time.Second
	// Every commit asks for a turn, and the search for work visits all tombstones. After a search in vain, a tablet therefore
	// rests for restFactor times as long as that took, and at most for longestRest.
	restFactor, longestRest = 50, 100 * time.Millisecond
)

// scheduleCompaction queues a tablet for the maintenance goroutine. If the queue is full, that goroutine visits all
// tablets at its next tick instead.
func (s *Store) scheduleCompaction(id catalog.TabletID) {
	select {
	case s.work <- id:
	default:
		s.overflowed.Store(true)
	}
}

// maintain compacts tablets until the store closes. Tablets with much work take
// turns. Those that were loaded together share value log files, so turns empty
// whole files, and garbage collection has little to copy.
func (s *Store) maintain() {
	ticker, round := time.NewTicker(maintainEvery), time.NewTimer(0)
	defer ticker.Stop()
	defer round.Stop()
	var pressure <-chan time.Time
	if s.opts.HistoryMinFree > 0 {
		ticker := time.NewTicker(pressureEvery)
		defer ticker.Stop()
		pressure = ticker.C
	}
	pending := map[catalog.TabletID]bool{}
	resting := map[catalog.TabletID]time.Time{} // until when
	postponed, wake := map[catalog.TabletID]bool{}, time.NewTimer(longestRest)
	defer wake.Stop()
	turn := func(id catalog.TabletID) {
		began := time.Now()
		delete(postponed, id)
		if pending[id] = !kv.Stopped(s.stop) && s.compactTablet(id); !pending[id] {
			delete(pending, id)
			resting[id] = time.Now().Add(min(restFactor*time.Since(began), longestRest))
		}
	}
	all := func() {
		for _, t := range s.openTablets() {
			pending[t.id] = true
		}
	}
	for scheduled, ticks := true, uint64(0); ; {
		select {
		case <-s.stop:
			return
		case id := <-s.work:
			if !time.Now().Before(resting[id]) {
				turn(id)
				break
			}
			if len(postponed) == 0 {
				wake.Reset(time.Until(resting[id]))
			}
			postponed[id] = true
		case <-wake.C:
			for id := range postponed {
				if !time.Now().Before(resting[id]) {
					turn(id)
				}
			}
			if len(postponed) > 0 {
				wake.Reset(longestRest / 4)
			}
		case <-ticker.C:
			clear(resting)
			ticks++
			for _, t := range s.dueTablets(ticks) {
				pending[t.id] = true
			}
		case <-pressure:
			if space, ok := s.Space(); ok && s.relieve(uint64(space.Free), uint64(space.Total), len(pending) > 0) {
				all()
			}
		case <-round.C:
			scheduled = false
			for id := range pending {
				turn(id)
			}
		}
		if len(pending) > 0 && !scheduled {
			var pause time.Duration
			if s.db.Collecting() {
				pause = reclaimPause
			}
			round.Reset(pause)
			scheduled = true
		}
	}
}

// dueTablets returns the tablets that get a periodic turn at a tick. Those that have long been idle wait only for their
// history to expire, so about idleTurns of them get one.
func (s *Store) dueTablets(tick uint64) []*Tablet {
	tablets := s.openTablets()
	period := uint64(len(tablets)/idleTurns + 1)
	if s.overflowed.Swap(false) {
		return tablets
	}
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
