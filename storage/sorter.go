package storage

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"sort"
	"time"

	"skein/storage/internal/compaction"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
)

const (
	// A sorting merge may take 1/roomShare of the spare disk space, and all long ones together twice that.
	roomShare = 4
	// retryPause keeps a long merge that has failed from being repeated after each commit.
	retryPause = time.Minute
	// longestTail keeps the unsorted tail short under slow writes, which leave time for one more merge.
	longestTail = 10 * time.Second
)

// sorter starts and advances the sorting merges of a tablet. Each takes one step per turn, so a long merge delays neither
// the tablet's other work nor other tablets. It is guarded by compactor.mu. sortingMerge explains sorted runs.
type sorter struct {
	tablet *Tablet
	merges []*sortingMerge // with disjoint inputs

	instance  uint64          // of the state that merges and freshFrom belong to
	order     *manifest.Order // likewise
	freshFrom uint64          // see compaction.Policy
	retryAt   time.Time

	// These describe the last turn.
	worked  bool // a merge has taken a step; in a VACUUM, one with rows that it must sort
	refused bool // a merge waits for the end of another
	limited bool // a lack of space or a failure may have hidden work
}

// Sortedness returns the number of live rows that are in the order of the table's sort key, and the number of their sorted runs.
func (t *Tablet) Sortedness() (sortedRows uint64, runs int) {
	target, last := compaction.TargetOf(t.Table()), uint64(0)
	if target.Order == nil {
		return 0, 0
	}
	for _, s := range t.views.current().manifest {
		if s.LiveRows() == 0 || !target.Accepts(s.Order) {
			continue
		}
		if runs == 0 || s.FirstRow != last {
			runs, last = runs+1, s.FirstRow
		}
		sortedRows += uint64(s.LiveRows())
	}
	return sortedRows, runs
}

// spareBytes returns the free disk space beyond twice the reserve, so that sorting stops before writes do.
func (s *Store) spareBytes() int64 {
	if space, known := s.Space(); known {
		return space.Spare(space.Reserve)
	}
	return math.MaxInt64
}

// keptBytes returns the size of the replaced segments that readers keep on disk.
func (s *Store) keptBytes() (n int64) {
	for _, t := range s.openTablets() {
		n += t.views.kept.Load()
	}
	return n
}

// plan abandons the merges that are outdated, and starts new ones. It tells the policy which segments they take.
func (s *sorter) plan(v *view, stretches []stretch, cut *cutoffs, p *compaction.Policy, defaults *columnDefaults) {
	store := s.tablet.store
	s.worked, s.refused, s.limited = false, false, false
	if store.format().HasBlocks() && !cut.retired {
		p.Target = compaction.TargetOf(cut.table)
	}
	if s.instance != v.instance || !s.order.Equal(p.Target.Order) {
		s.restart(v, p.Target)
	}
	if s.order == nil {
		return
	}
	spare := store.spareBytes()
	s.abandon(func(m *sortingMerge) bool {
		_, current := locateInputs(v.manifest, m.inputs)
		m.cut.limitTo(cut)
		// The retention may have grown since the merge began.
		losesHistory := m.discarded > cut.expired || m.cut.columns > cut.columns
		lacksSpace := m.size.Stored > spare
		if lacksSpace {
			s.retryAt = store.opts.Now().Add(retryPause)
		}
		return !current || losesHistory || lacksSpace
	})
	p.Room, p.FreshFrom, p.Busy = spare/roomShare, s.freshFrom, map[uint64]bool{}
	p.Overdue = timestampOf(store.opts.Now().Add(-longestTail))
	s.limited, p.Stalled = p.Room < 2*compaction.MaxRunBytes, p.Room <= 0
	for _, m := range s.merges {
		p.Take(m.inputs)
	}
	s.startMerges(v, stretches, cut, p, defaults)
}

// restart forgets the work for another order or state. Runs that are sorted already do not count as fresh.
func (s *sorter) restart(v *view, target compaction.Target) {
	s.abandonAll()
	s.instance, s.order, s.freshFrom = v.instance, target.Order, 0
	for _, seg := range v.manifest {
		if target.Accepts(seg.Order) {
			s.freshFrom = seg.LastRow() + 1
		}
	}
}

// startMerges starts the sorts and then the merges that the policy picks, up to one of each kind per core of compaction.
func (s *sorter) startMerges(v *view, stretches []stretch, cut *cutoffs, p *compaction.Policy, defaults *columnDefaults) {
	segments := startingBelow(v.manifest, cut.sortBelow)
	work, free := pickSorting(stretches, cut.sortBelow, p), s.tablet.store.opts.compactionCores
	hasWork := len(work.Sorts)+len(work.Merges) > 0
	// A merge frees nothing while a reader has its inputs, so sorting could copy the whole table.
	pinned := hasWork && s.tablet.Pins() > 0
	if pinned && s.tablet.store.keptBytes() > p.Room {
		s.limited, s.worked = true, s.worksBelow(cut.sortBelow)
		return
	}
	start := func(inputs []*manifest.Entry, order *manifest.Order) {
		if free == 0 {
			p.Take(inputs) // A later turn starts it, so other compaction must leave the inputs alone.
		} else if m := newSortingMerge(s.tablet, v, inputs, order, cut, p, defaults); s.admit(m, p) {
			s.merges, free = append(s.merges, m), free-1
			p.Take(inputs)
		}
	}
	backlog := len(work.Sorts) > free
	for _, inputs := range slices.Backward(work.Sorts) { // The newest rows are read most.
		start(inputs, s.order)
	}
	// Runs wait for those that are about to appear beside them, or their merge would have to be repeated.
	sortsWait := backlog && free == 0
	runsToCome := sortsWait || p.Quiet && s.worksBelow(cut.sortBelow)
	if !runsToCome {
		free = s.tablet.store.opts.compactionCores
		for _, inputs := range work.Merges {
			start(inputs, inputs[0].Order)
		}
	}
	s.worked = s.worksBelow(cut.sortBelow)
	finished := p.Quiet && !s.worked && !hasWork
	if finished && len(segments) > 0 { // The present runs have had their merge. Only later ones count as fresh.
		s.freshFrom = max(s.freshFrom, segments[len(segments)-1].LastRow()+1)
	}
}

// pickSorting returns the work in the segments of some stretches that start below an id.
func pickSorting(stretches []stretch, below uint64, p *compaction.Policy) (work compaction.Sorting) {
	for _, s := range stretches {
		policy := s.policy(*p)
		own := policy.PickSorting(startingBelow(s.segments, below))
		work.Sorts = append(work.Sorts, own.Sorts...)
		// A closed stretch is to end with one merge, so its runs wait for each other.
		runsToCome := len(own.Sorts) > 0 || slices.ContainsFunc(s.segments, func(seg *manifest.Entry) bool { return p.Busy[seg.ID] })
		if !s.closed() || !runsToCome {
			work.Merges = append(work.Merges, own.Merges...)
		}
	}
	return work
}

func startingBelow(segments []*manifest.Entry, id uint64) []*manifest.Entry {
	return segments[:sort.Search(len(segments), func(i int) bool { return segments[i].FirstRow >= id })]
}

// worksBelow reports whether a merge has rows below an id.
func (s *sorter) worksBelow(id uint64) bool {
	return slices.ContainsFunc(s.merges, func(m *sortingMerge) bool { return m.inputs[0].FirstRow < id })
}

// admit reports whether a merge may begin. One that takes several turns must first reserve disk space for its output.
func (s *sorter) admit(m *sortingMerge, p *compaction.Policy) bool {
	t := s.tablet
	if p.FitsMember(m.size) || len(m.inputs) == 1 {
		return true
	}
	if !p.Force && t.store.opts.Now().Before(s.retryAt) {
		s.limited = true
		return false
	}
	const smallMembers = 8
	large := m.size.Rows > smallMembers*p.MemberRows || m.size.Decoded > smallMembers*p.MaxBytes
	m.claim = &compaction.Claim{Tablet: t.id, Bytes: m.size.Stored, Large: large, Failed: t.Err}
	if m.unsorted != nil {
		m.claim.Bytes *= 2 // with the temporary runs
	}
	admitted := t.store.admission.Admit(m.claim, 2*p.Room)
	s.refused = s.refused || !admitted
	return admitted
}

// advance lets each merge take one step. It follows plan in the same turn, so the inputs are still stored.
func (s *sorter) advance(stop <-chan struct{}) error {
	store := s.tablet.store
	failures := make([]error, len(s.merges))
	store.limits.Spread(len(s.merges), func(i int) bool {
		if kv.Stopped(stop) {
			return false
		}
		failures[i] = s.merges[i].step()
		return true
	})
	for i, m := range s.merges {
		switch err := failures[i]; {
		case errors.Is(err, errMergeTooLarge):
			m.ended, failures[i] = true, nil
		case err != nil:
			m.ended, s.retryAt = true, store.opts.Now().Add(retryPause)
		case m.ended && m.endsFresh:
			s.freshFrom = max(s.freshFrom, m.inputs[len(m.inputs)-1].LastRow()+1)
		}
	}
	s.abandon(func(m *sortingMerge) bool { return m.ended })
	return cmp.Or(failures...)
}

// abandon removes merges, and frees what they have written and not installed.
func (s *sorter) abandon(over func(*sortingMerge) bool) {
	s.merges = slices.DeleteFunc(s.merges, func(m *sortingMerge) bool {
		if !over(m) {
			return false
		}
		if m.claim != nil {
			s.tablet.store.admission.Release(m.claim)
		}
		m.temporary.discard()
		m.output.discard()
		return true
	})
}

func (s *sorter) abandonAll() { s.abandon(func(*sortingMerge) bool { return true }) }
