package manifest

import (
	"iter"
	"math/bits"
	"sort"
)

// logicalBits are the bits of a timestamp below its microsecond.
const logicalBits = 12

// Changes selects the inserts or the deletes with a timestamp in (After, UpTo].
//
// It leaves out a row that was deleted by the end of the microsecond of its insert. No read of
// the past sees such a row. That covers holes, and rows that their own transaction has deleted.
type Changes struct {
	After, UpTo uint64
	Deletes     bool
	// Packed lets Each report the changed rows of a page as if they were its first ones. That suffices to count them, or
	// to find their blocks.
	Packed bool
}

func (c Changes) covers(ts uint64) bool { return c.After < ts && ts <= c.UpTo }

// Each visits runs of changed rows of a segment within [from, to) in order, with the microsecond of
// the change. It skips the commit runs and the pages of deletes that have no change.
func (c Changes) Each(s *Entry, from, to int, visit func(first, end int, micros int64)) {
	switch {
	case s.MinTS > c.UpTo:
	case !c.Deletes && s.MaxTS > c.After:
		c.eachInsert(s, from, to, visit)
	case c.Deletes && s.LastDelete() > c.After:
		c.eachDelete(s, from, to, visit)
	}
}

func (c Changes) eachInsert(s *Entry, from, to int, visit func(int, int, int64)) {
	for i := s.runOf(from); i < len(s.Commits) && int(s.Commits[i].Row) < to; i++ {
		run := s.Commits[i]
		if !c.covers(run.TS) {
			continue
		}
		first, end, micros := max(from, int(run.Row)), min(to, s.runEnd(i)), int64(run.TS>>logicalBits)
		switch seen := endOfMicrosecond(run.TS); {
		case first >= end, s.Dropped != 0 && s.Dropped <= seen:
		case s.Deletes == nil || s.Deletes.MinTS > seen:
			visit(first, end, micros)
		case c.Packed:
			s.Deletes.eachLiveCount(seen, first, end, func(first, count int) { visit(first, first+count, micros) })
		default:
			s.Deletes.eachLiveRun(seen, first, end, func(first, end int) { visit(first, end, micros) })
		}
	}
}

func endOfMicrosecond(ts uint64) uint64 { return ts | (1<<logicalBits - 1) }

// eachLiveRun visits runs of the rows within [from, to) that are not deleted at ts.
func (d *DeleteBitmap) eachLiveRun(ts uint64, from, to int, visit func(first, end int)) {
	for k := from / deletePageRows; k*deletePageRows < to; k++ {
		for i, w := range d.deadInPage(k, ts) {
			base := k*deletePageRows + 64*i
			for live := ^w & wordMask(base, from, to); live != 0; {
				first := bits.TrailingZeros64(live)
				end := first + bits.TrailingZeros64(^(live >> first))
				visit(base+first, base+end)
				live = live >> end << end
			}
		}
	}
}

// eachLiveCount is eachLiveRun with one visit for each page that has such rows. first is where [from, to) enters the page.
func (d *DeleteBitmap) eachLiveCount(ts uint64, from, to int, visit func(first, count int)) {
	for k := from / deletePageRows; k*deletePageRows < to; k++ {
		count := 0
		for i, w := range d.deadInPage(k, ts) {
			count += bits.OnesCount64(^w & wordMask(k*deletePageRows+64*i, from, to))
		}
		if count > 0 {
			visit(max(from, k*deletePageRows), count)
		}
	}
}

func (d *DeleteBitmap) deadInPage(k int, ts uint64) (dead [deletePageBits]uint64) {
	if k < len(d.pages) && d.pages[k] != nil {
		return d.pages[k].deadAt(ts)
	}
	return dead
}

func (c Changes) eachDelete(s *Entry, from, to int, visit func(int, int, int64)) {
	check := func(row int) {
		if deleted := s.deletedAt(row); c.covers(deleted) && deleted>>logicalBits > s.Commits[s.runOf(row)].TS>>logicalBits {
			visit(row, row+1, int64(deleted>>logicalBits))
		}
	}
	if c.covers(s.Dropped) {
		if from < to && s.Deletes == nil && s.Dropped>>logicalBits > s.MaxTS>>logicalBits {
			visit(from, to, int64(s.Dropped>>logicalBits))
			return
		}
		for row := from; row < to; row++ {
			check(row)
		}
		return
	}
	for k := from / deletePageRows; s.Deletes != nil && k < len(s.Deletes.pages) && k*deletePageRows < to; k++ {
		p := s.Deletes.pages[k]
		if p == nil || p.maxTS <= c.After || p.minTS > c.UpTo {
			continue
		}
		allSeen := s.Dropped == 0 && max(p.minTS, c.After+1)>>logicalBits > max(s.MinTS, s.MaxTS)>>logicalBits
		wholePage := from <= k*deletePageRows && min((k+1)*deletePageRows, s.Meta.Rows) <= to
		if c.Packed && allSeen && wholePage {
			c.eachPacked(p, k*deletePageRows, visit)
			continue
		}
		before := p.deadAt(max(c.After, endOfMicrosecond(s.MinTS))) // Holes are no changes.
		for i, w := range p.deadAt(c.UpTo) {
			base := k*deletePageRows + 64*i
			for w &= ^before[i] & wordMask(base, from, to); w != 0; w &= w - 1 {
				if row := base + bits.TrailingZeros64(w); allSeen {
					deleted, _ := p.at(row % deletePageRows)
					visit(row, row+1, int64(deleted>>logicalBits))
				} else {
					check(row)
				}
			}
		}
	}
}

// eachPacked visits the changes of a page that has some, as consecutive rows from first on.
func (c Changes) eachPacked(p *deletePage, first int, visit func(int, int, int64)) {
	times := p.laterTimes()
	if c.covers(p.minTS) {
		end := first + p.count() - len(times)
		visit(first, end, int64(p.minTS>>logicalBits))
		first = end
	}
	if newer, newest := countTimes(times, c.After, p.maxTS); newest > 0 && newer == newest && c.covers(p.maxTS) {
		visit(first, first+newest, int64(p.maxTS>>logicalBits))
		return
	}
	end, last := first, uint64(0)
	for _, ts := range times {
		if !c.covers(ts) {
			continue
		}
		if ts != last && end > first {
			visit(first, end, int64(last>>logicalBits))
			first = end
		}
		end, last = end+1, ts
	}
	if end > first {
		visit(first, end, int64(last>>logicalBits))
	}
}

// countTimes counts the timestamps above after, and those that equal last.
func countTimes(times []uint64, after, last uint64) (newer, newest int) {
	for _, ts := range times {
		if ts > after {
			newer++
		}
		if ts == last {
			newest++
		}
	}
	return newer, newest
}

// runOf returns the index of the commit run that has a row.
func (s *Entry) runOf(row int) int {
	return sort.Search(len(s.Commits), func(i int) bool { return int(s.Commits[i].Row) > row }) - 1
}

// deletedAt returns when a row was deleted, alone or with its segment. It is 0 for a live row.
func (s *Entry) deletedAt(row int) uint64 {
	if ts, ok := s.Deletes.DeletedAt(row); ok && (s.Dropped == 0 || ts < s.Dropped) {
		return ts
	}
	return s.Dropped
}

// InsertedIDs yields the ascending ranges [first, end) of a run's ids that were committed in the interval.
func (c Changes) InsertedIDs(run *Run) iter.Seq2[uint64, uint64] {
	return func(yield func(first, end uint64) bool) {
		for i, commit := range run.Commits {
			end := run.Last + 1
			if i+1 < len(run.Commits) {
				end = run.Commits[i+1].ID
			}
			if c.covers(commit.TS) && !yield(max(commit.ID, run.First), end) {
				return
			}
		}
	}
}

// OnlyDeletes returns an entry in which Changes.Each finds the deletes of a member without its ids. It may also find those
// of the rows that no read has seen.
func (s *Entry) OnlyDeletes() *Entry {
	return &Entry{Meta: s.Meta, Commits: []CommitRun{{}}, MinTS: s.MinTS, Dropped: s.Dropped, Deletes: s.Deletes}
}

// OfMember returns the microsecond of the change of a member's row, if it has one.
func (c Changes) OfMember(s *Entry, row int, id uint64) (micros int64, ok bool) {
	inserted, deleted := s.Member.Run.CommittedAt(id), s.deletedAt(row)
	seen := deleted == 0 || deleted>>logicalBits > inserted>>logicalBits
	if c.Deletes {
		return int64(deleted >> logicalBits), seen && c.covers(deleted)
	}
	return int64(inserted >> logicalBits), seen && c.covers(inserted)
}

// FollowInserts reports whether the interval starts after the microsecond of a segment's last insert.
func (c Changes) FollowInserts(s *Entry) bool { return (c.After+1)>>logicalBits > s.MaxTS>>logicalBits }
