package scan

import (
	"slices"
	"sync/atomic"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/storage/internal/segment"
)

// RowRange is the rows of a tablet with ids in [First, End).
type RowRange struct {
	Tablet     catalog.TabletID
	First, End uint64
}

// runUnits is the units of one sorted run. They share a range of ids, so another replica can take only all of them.
type runUnits struct {
	units []*scanUnit
	rows  int
	owner atomic.Int32
}

// The owners of a runUnits. Once it has one, that never changes.
const (
	nobody = iota
	thisScan
	otherReplica
)

// groupRuns sets the run of each unit that reads a member.
func (s *scan) groupRuns() {
	runs := map[uint64]*runUnits{}
	for _, u := range s.units {
		if u.segment.Member == nil {
			continue
		}
		u.run = runs[u.segment.FirstRow]
		if u.run == nil {
			u.run = &runUnits{}
			runs[u.segment.FirstRow] = u.run
		}
		u.run.units, u.run.rows = append(u.run.units, u), u.run.rows+u.wanted()
	}
}

// keep must precede any use of a unit's rows. It fails if its run was given away.
func (u *scanUnit) keep() bool {
	return u.run == nil || u.run.owner.CompareAndSwap(nobody, thisScan) || u.run.owner.Load() == thisScan
}

// spare reports whether another replica could read a unit instead, or its whole run. That range of row ids must have no
// row of another unit, which holds unless the snapshot has history segments, which overlap the others.
func (u *scanUnit) spare() bool {
	unstarted, rows := u.next.Load() == int64(u.from/segment.BlockRows), u.wanted()
	if u.segment.Order == nil && u.scan.reader.Table().HasSortKey() {
		return false // The other replica may have sorted these rows, and would then read a whole run for them.
	}
	if u.run != nil {
		unstarted, rows = u.run.owner.Load() == nobody, u.run.rows
	}
	return unstarted && rows >= max(threshold.StolenRows.Int(), 2) && len(u.scan.snap.Past()) == 0
}

// give takes a spare unit or its run out of the scan, and returns the ids and the number of those units. That is 0 if a
// scanner was faster.
func (u *scanUnit) give() (_ idRange, units int) {
	seg := u.segment
	switch {
	case u.run == nil && u.claim():
		u.given.Store(true)
		return idRange{seg.RowID(u.from), seg.RowID(u.to-1) + 1}, 1
	case u.run != nil && u.run.owner.CompareAndSwap(nobody, otherReplica):
		for _, member := range u.run.units {
			member.next.Store(member.end)
			member.given.Store(true)
		}
		return u.scan.ids.intersect(idRange{seg.FirstRow, seg.LastRow() + 1}), len(u.run.units)
	}
	return idRange{}, 0
}

// Spare returns up to most tablets with rows that Give could return.
func (s *Scanner) Spare(most int) (tablets []catalog.TabletID) {
	for _, u := range slices.Backward(s.queue.units) {
		if id := u.scan.snap.Tablet(); len(tablets) < most && u.spare() && !slices.Contains(tablets, id) {
			tablets = append(tablets, id)
		}
	}
	return tablets
}

// Give takes about half of the unstarted segments out of the scan, from the end and only from the given
// tablets. The caller must have those rows read from a snapshot of the same timestamp. No scanner of this
// scan returns them, or has returned them. Give may be called while the scanners run.
func (s *Scanner) Give(tablets []catalog.TabletID) (ranges []RowRange) {
	spare := slices.DeleteFunc(slices.Clone(s.queue.units), func(u *scanUnit) bool { return !u.spare() })
	left := (len(spare) + 1) / 2
	for _, u := range slices.Backward(spare) {
		id := u.scan.snap.Tablet()
		if left <= 0 || !slices.Contains(tablets, id) {
			continue
		}
		ids, units := u.give()
		if left -= units; units == 0 {
			continue
		}
		if n := len(ranges); n > 0 && ranges[n-1].Tablet == id && ranges[n-1].First == ids.end {
			ranges[n-1].First = ids.first
		} else {
			ranges = append(ranges, RowRange{id, ids.first, ids.end})
		}
	}
	return ranges
}
