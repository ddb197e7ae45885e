package scan

import (
	"cmp"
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
// Scanner's shortcuts, because those describe the visible rows. The only scanner of a scan returns the
// inserts in stored order.
type ChangeScanner struct {
	rows *Scanner
	few  *coalescer
	runs *[]changeRun // the buffer of changeRuns
}

// Next returns the next batch, nil at the end. The batch has two columns after those of the
// options: the text insert or delete, and the time of the commit. It may have rows of several tablets.
func (s ChangeScanner) Next(ctx context.Context) (*columnar.Batch, error) {
	database := s.rows.scan.db.NewReader()
	defer database.Close()
	for {
		if full, err := s.few.fill(); full != nil || err != nil {
			return full, err
		}
		from, to, err := s.rows.nextBlock(ctx)
		if err != nil {
			return nil, err
		}
		u := s.rows.unit
		if u == nil {
			return s.few.finish(), nil
		}
		r := u.scan.reader.Through(database.Read)
		runs, rows, err := s.changeRuns(r, from, to)
		if err != nil {
			return nil, err
		}
		if len(u.scan.columns) == 0 {
			packRuns(runs)
		}
		if rows >= fewChanges {
			b, err := s.changed(r, runs)
			if err != nil {
				return nil, err
			}
			return s.few.pass(b), nil
		}
		for len(runs) > 0 {
			n := 1
			for n < len(runs) && runs[n].first-runs[n-1].end <= longestGap {
				n++
			}
			b, err := s.changed(r, runs[:n])
			if err != nil {
				return nil, err
			}
			s.few.add(b)
			runs = runs[n:]
		}
	}
}

const (
	// A block with fewer than fewChanges shares a batch with others, because each batch has a fixed cost in every operator.
	fewChanges = 128
	// longestGap is the most unchanged rows that are decoded between two changes of such a block.
	longestGap = 256
)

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
	sc := &scan{db: db, ts: s.Timestamp(), after: max(after, 1), columns: opts.Columns, snap: s, cache: decoded, ids: allIDs}
	sc.count(r, opts.Meter)
	var members []*manifest.Entry // that may have inserts
	for _, seg := range s.Segments() {
		if max(seg.MaxTS, seg.LastDelete()) <= after || segment.Prune(r.Table(), seg.Meta, filters) {
			continue
		}
		if sc.planChanges(seg, true); seg.Member == nil {
			sc.planChanges(seg, false)
		} else if seg.MaxTS > after && seg.MinTS <= sc.ts {
			members = append(members, seg)
		}
	}
	for run := range searchGroups(members) {
		if err := sc.planRunInserts(r, run); err != nil {
			return nil, err
		}
	}
	// History segments are listed in the order of their deletes.
	slices.SortStableFunc(sc.units, func(a, b *scanUnit) int { return cmp.Compare(a.segment.FirstRow, b.segment.FirstRow) })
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
		scanners = append(scanners, ChangeScanner{s, &coalescer{}, new([]changeRun)})
	}
	return scanners
}

func (s *scan) changes(deletes bool) manifest.Changes {
	return manifest.Changes{After: s.after, UpTo: s.ts, Deletes: deletes}
}

// planChanges adds a unit with the blocks of a segment that have a delete, or an insert. See also planRunInserts.
func (s *scan) planChanges(seg *manifest.Entry, deletes bool) {
	var skip []bool
	rows, changed, times := seg.Meta.Rows, 0, seg
	if seg.Member != nil {
		times = seg.OnlyDeletes()
	}
	changes := s.changes(deletes)
	changes.Packed = true
	changes.Each(times, 0, rows, func(first, end int, _ int64) {
		if changed += end - first; skip == nil {
			skip = slices.Repeat([]bool{true}, (rows+segment.BlockRows-1)/segment.BlockRows)
		}
		for block := first / segment.BlockRows; block*segment.BlockRows < end; block++ {
			skip[block] = false
		}
	})
	if changed > 0 {
		u := newScanUnit(seg, 0, rows, skip)
		u.deletes, u.sparse = deletes, changed*sparseShare < rows
		s.units = append(s.units, u)
	}
}

// changeRun is the rows [first, end) of a segment, which changed in one microsecond.
type changeRun struct {
	first, end int
	micros     int64
}

// changeRuns lists and counts the changes among the rows [from, to) of the current unit.
func (s ChangeScanner) changeRuns(r *chunks.Reader, from, to int) (runs []changeRun, rows int, err error) {
	runs = (*s.runs)[:0]
	err = s.rows.eachChange(r, from, to, func(first, end int, micros int64) {
		rows += end - first
		if last := len(runs) - 1; last >= 0 && runs[last].end == first && runs[last].micros == micros {
			runs[last].end = end
		} else {
			runs = append(runs, changeRun{first, end, micros})
		}
	})
	*s.runs = runs
	return runs, rows, err
}

// packRuns closes the gaps between the runs of a block. Without columns, the positions of the rows do not matter.
func packRuns(runs []changeRun) {
	for i := 1; i < len(runs); i++ {
		gap := runs[i].first - runs[i-1].end
		runs[i].first, runs[i].end = runs[i].first-gap, runs[i].end-gap
	}
}

// changed returns the rows of some runs of one block. It decodes from the first of them to the last.
func (s ChangeScanner) changed(r *chunks.Reader, runs []changeRun) (*columnar.Batch, error) {
	u, from := s.rows.unit, runs[0].first
	b := &columnar.Batch{Len: runs[len(runs)-1].end - from}
	b.Sel = selectRuns(runs)
	r.CountScanned(u.segment.Meta, u.scan.columns, b.Len)
	var err error
	if s.rows.queue.ahead.enter(s.rows, u); u.sparse {
		b.Cols, err = u.scan.rowsOf(r, u, from, from+b.Len)
	} else {
		b.Cols, err = s.rows.show(u, from, from+b.Len)
		if err == nil {
			err = s.rows.fillAll(b.Sel)
		}
	}
	if err != nil {
		return nil, err
	}
	kind := "insert"
	if u.deletes {
		kind = "delete"
	}
	b.Cols = append(b.Cols, columnar.NewConst(catalog.Text, []byte(kind), b.Len), commitTimes(runs, b.Len))
	return b, nil
}

// selectRuns returns the rows of some runs, counted from the first one, or nil if they have no gaps.
func selectRuns(runs []changeRun) []int32 {
	from, rows := runs[0].first, 0
	for _, run := range runs {
		rows += run.end - run.first
	}
	if from+rows == runs[len(runs)-1].end {
		return nil
	}
	sel := make([]int32, 0, rows)
	for _, run := range runs {
		for row := run.first; row < run.end; row++ {
			sel = append(sel, int32(row-from))
		}
	}
	return sel
}

// commitTimes returns a column of the times of some runs, from the first one on.
func commitTimes(runs []changeRun, rows int) *columnar.Vector {
	if !slices.ContainsFunc(runs, func(run changeRun) bool { return run.micros != runs[0].micros }) {
		return columnar.NewConst(catalog.TimestampTZ, columnar.Bytes([]int64{runs[0].micros}), rows)
	}
	times := make([]int64, rows)
	for _, run := range runs {
		for row := run.first; row < run.end; row++ {
			times[row-runs[0].first] = run.micros
		}
	}
	return &columnar.Vector{Type: catalog.TimestampTZ, Len: rows, Data: columnar.Bytes(times)}
}
