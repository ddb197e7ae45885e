package scan

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/storage/internal/segment"
)

// RowRange is the rows of a tablet with ids in [First, End).
type RowRange struct {
	Tablet     catalog.TabletID
	First, End uint64
}

// spare reports whether another replica could read a unit instead. Its range of row ids must have no
// row of another unit. That holds unless the snapshot has history segments, which overlap the others.
func (u *scanUnit) spare() bool {
	return u.next.Load() == int64(u.from/segment.BlockRows) && u.wanted() >= max(threshold.StolenRows.Int(), 2) && len(u.scan.snap.Past()) == 0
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

// Give takes up to half of the unstarted segments out of the scan, from the end and only from the given
// tablets. The caller must have those rows read from a snapshot of the same timestamp. No scanner of this
// scan returns them, or has returned them. Give may be called while the scanners run.
func (s *Scanner) Give(tablets []catalog.TabletID) (ranges []RowRange) {
	spare := slices.DeleteFunc(slices.Clone(s.queue.units), func(u *scanUnit) bool { return !u.spare() })
	left := (len(spare) + 1) / 2
	for _, u := range slices.Backward(spare) {
		id := u.scan.snap.Tablet()
		if left == 0 || !slices.Contains(tablets, id) || !u.claim() {
			continue
		}
		left--
		u.given.Store(true)
		r := RowRange{id, u.segment.RowID(u.from), u.segment.RowID(u.to-1) + 1}
		if n := len(ranges); n > 0 && ranges[n-1].Tablet == id && ranges[n-1].First == r.End {
			ranges[n-1].First = r.First
		} else {
			ranges = append(ranges, r)
		}
	}
	return ranges
}
