package scan

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/cache"
	"skein/storage/internal/chunks"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// ChangeScanner returns part of the inserted and deleted rows of an interval. It offers none of a
// Scanner's shortcuts, because those describe the visible rows.
type ChangeScanner struct{ rows *Scanner }

// Next returns the next batch, nil at the end. The batch has two columns after those of the
// options: the text insert or delete, and the time of the commit.
func (s ChangeScanner) Next(ctx context.Context) (*columnar.Batch, error) { return s.rows.Next(ctx) }

// ScanStats is Scanner.ScanStats.
func (s ChangeScanner) ScanStats() ScanStats { return s.rows.ScanStats() }

// Progress is Scanner.Progress.
func (s ChangeScanner) Progress() (done, blocks int) { return s.rows.Progress() }

// Tablet is Scanner.Tablet.
func (s ChangeScanner) Tablet() catalog.TabletID { return s.rows.Tablet() }

// Parts is Scanner.Parts.
func (s ChangeScanner) Parts() int { return s.rows.Parts() }

// OpenChanges is Open for the changes after a timestamp, up to that of the snapshot. The snapshot's
// Segments must list all segments with such a change.
func OpenChanges(s Snapshot, after uint64, r *chunks.Reader, db *kv.DB, decoded *cache.Cache, opts ScanOptions) ([]ChangeScanner, error) {
	filters, err := segment.CompilePredicates(r.Table(), opts.Predicates)
	if err != nil {
		return nil, err
	}
	sc := &scan{reader: r, db: db, ts: s.Timestamp(), after: max(after, 1), columns: opts.Columns, snap: s, cache: decoded}
	for _, seg := range s.Segments() {
		if max(seg.MaxTS, seg.LastDelete()) > after && !segment.Prune(r.Table(), seg.Meta, filters) {
			sc.planChanges(seg, true)
			sc.planChanges(seg, false)
		}
	}
	return changeScanners(newScanners([]*scan{sc}, opts.Parallelism)), nil
}

// JoinChanges is Join for scans of changes.
func JoinChanges(scanners []ChangeScanner, parallelism int) []ChangeScanner {
	rows := make([]*Scanner, len(scanners))
	for i, s := range scanners {
		rows[i] = s.rows
	}
	return changeScanners(Join(rows, parallelism))
}

func changeScanners(rows []*Scanner) (scanners []ChangeScanner) {
	for _, s := range rows {
		scanners = append(scanners, ChangeScanner{s})
	}
	return scanners
}

// planChanges adds a unit with the blocks of a segment that have a delete, or an insert.
func (s *scan) planChanges(seg *manifest.Entry, deletes bool) {
	var skip []bool
	rows, changed := seg.Meta.Rows, 0
	manifest.Changes{After: s.after, UpTo: s.ts, Deletes: deletes}.Each(seg, 0, rows, func(row int, _ int64) {
		if changed++; skip == nil {
			skip = slices.Repeat([]bool{true}, (rows+segment.BlockRows-1)/segment.BlockRows)
		}
		skip[row/segment.BlockRows] = false
	})
	if changed > 0 {
		u := newScanUnit(seg, 0, rows, skip)
		u.deletes, u.sparse = deletes, changed*sparseShare < rows
		s.units = append(s.units, u)
	}
}

// changed returns the changes among the rows [from, to) of a unit, which has some there. It
// decodes from the first changed row to the last.
func (s *scan) changed(u *scanUnit, from, to int) (*columnar.Batch, error) {
	var sel []int32
	var times []int64
	manifest.Changes{After: s.after, UpTo: s.ts, Deletes: u.deletes}.Each(u.segment, from, to, func(row int, micros int64) {
		if sel == nil {
			from = row
		}
		sel, times = append(sel, int32(row-from)), append(times, make([]int64, row-from+1-len(times))...)
		times[row-from] = micros
	})
	b := &columnar.Batch{Len: len(times)}
	if len(sel) < b.Len {
		b.Sel = sel
	}
	if u.sparse {
		database := s.db.NewReader()
		defer database.Close()
		var err error
		if b.Cols, err = s.rowsOf(s.reader.Through(database.Read), u, from, from+b.Len); err != nil {
			return nil, err
		}
	} else {
		whole, err := s.decoded(u)
		if err != nil {
			return nil, err
		}
		for _, c := range whole.columns {
			b.Cols = append(b.Cols, c.Range(from, from+b.Len))
		}
	}
	kind := "insert"
	if u.deletes {
		kind = "delete"
	}
	b.Cols = append(b.Cols, columnar.NewConst(catalog.Text, []byte(kind), b.Len), &columnar.Vector{Type: catalog.TimestampTZ, Len: b.Len, Data: columnar.Bytes(times)})
	return b, nil
}
