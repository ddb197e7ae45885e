package storage

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/wire"
	"skein/storage/internal/chunks"
	"skein/storage/internal/compaction"
	"skein/storage/internal/hashindex"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Compaction merges adjacent small segments, in RowID order, so that inserts of
// a few rows do not leave scans with a segment each, and leaves out rows that
// were deleted so long ago that no reader asks for them. It is local to a
// replica: the ids, times and keys of the rows that remain stay what they are.
//
// Segments are merged when there are enough of a size class and together at
// least twice the largest, so a row is rewritten a logarithmic number of times.
// A tablet that nobody has written to for a while is tidied up further: scans
// are fastest where segments are large and have no marks.

// longRuns of row times are shortened by themselves when they are old.
const longRuns = 64

// turnBytes of merged segments end a tablet's turn.
const turnBytes = 8 << 20

// compact takes one turn of merges and deletes what no reader needs any more. It
// reports whether there was nothing to merge. It reads segments of a view that it
// does not pin, so one at a time does either.
func (t *Tablet) compact(stop <-chan struct{}) (done bool, err error) {
	t.compactMu.Lock()
	defer t.compactMu.Unlock()
	if err := t.trimRuns(); err != nil {
		return false, fmt.Errorf("forgetting row times of tablet %d: %w", t.id, err)
	}
	if err := t.weighDeleted(stop); err != nil {
		return false, fmt.Errorf("weighing deleted rows of tablet %d: %w", t.id, err)
	}
	if done, err = t.compactOnce(stop, false); err != nil {
		return false, fmt.Errorf("compacting tablet %d: %w", t.id, err)
	}
	v := t.view.Load()
	indexed, err := t.indexes.Build(hashindex.Tablet{
		DB: t.store.db, Space: v.space, Instance: v.instance, Segments: v.manifest, Reader: t.store.reader(t.Table(), v),
	}, stop)
	if err != nil {
		return false, fmt.Errorf("indexing tablet %d: %w", t.id, err)
	}
	return done && indexed, t.collect()
}

// compactOnce does the most worthwhile pieces of work, up to turnBytes, and
// reports whether there were none. With force set, any garbage is worth a rewrite.
func (t *Tablet) compactOnce(stop <-chan struct{}, force bool) (done bool, err error) {
	v, table := t.view.Load(), t.Table()
	defaults := t.store.defaultsOf(table)
	p := compaction.Policy{
		Table: table, MinSegments: t.store.opts.CompactAfter, Horizon: t.deletesStart(), MaxBytes: t.store.opts.mergeBytes(),
		Quiet: force || t.quiet(), Force: force, KnowsDefault: defaults.known,
	}
	runs, written := p.Pick(v.manifest), 0
	for _, run := range runs {
		if kv.Stopped(stop) || written >= turnBytes {
			break
		}
		m := newMerge(run, p.Horizon)
		if m.rows > 0 {
			m.segment, err = t.encodeMerged(v, table, m, defaults)
			if errors.Is(err, errMergeTooLarge) {
				continue
			}
			if err != nil {
				return false, err
			}
			written += segment.MetaOf(m.segment).ChunkBytes
		}
		t.store.opts.fault(kv.FaultMerged)
		if err := t.replace(v, m); err != nil {
			return false, err
		}
	}
	return runs == nil, nil
}

// merge is the work of making one segment of a run.
type merge struct {
	run     []*manifest.Entry
	keep    [][]int32 // the rows that remain, by segment; nil for all
	rows    int
	horizon uint64           // readers below it miss rows that were left out
	segment *segment.Segment // nil when no rows remain
}

func newMerge(run []*manifest.Entry, old uint64) *merge {
	m := &merge{run: run, keep: make([][]int32, len(run))}
	for i, s := range run {
		if s.Dropped != 0 && s.Dropped <= old {
			m.keep[i] = []int32{}
			m.horizon = max(m.horizon, s.Dropped)
			continue
		}
		if s.Deletes.CountAt(old, 0, s.Meta.Rows) == 0 && !stillborn(s) {
			m.rows += s.Meta.Rows
			continue
		}
		m.keep[i] = m.remaining(s, old)
		m.rows += len(m.keep[i])
	}
	return m
}

// stillborn reports whether rows may have been deleted as they were inserted,
// so that nobody ever saw them.
func stillborn(s *manifest.Entry) bool { return s.Deletes != nil && s.Deletes.MinTS <= s.MaxTS }

// remaining lists the rows of a segment that are not left out.
func (m *merge) remaining(s *manifest.Entry, old uint64) []int32 {
	keep := make([]int32, 0, s.Meta.Rows)
	next, run := int32(0), 0
	s.Deletes.Each(func(d manifest.Tombstone) {
		for run+1 < len(s.Commits) && s.Commits[run+1].Row <= d.Row {
			run++
		}
		switch {
		case d.TS == s.Commits[run].TS: // never seen
		case d.TS <= old:
			m.horizon = max(m.horizon, d.TS)
		default:
			return
		}
		for ; next < int32(d.Row); next++ {
			keep = append(keep, next)
		}
		next++
	})
	for ; next < int32(s.Meta.Rows); next++ {
		keep = append(keep, next)
	}
	return keep
}

// errMergeTooLarge says that a run decodes to more than mergeBytes. The sizes
// are recorded, so the next pick chooses a shorter run.
var errMergeTooLarge = errors.New("the segments are too large to merge")

// encodeMerged encodes the rows that remain as one segment. It reads past the
// cache, as nobody will ask for these chunks again.
func (t *Tablet) encodeMerged(v *view, table *catalog.Table, m *merge, defaults *columnDefaults) (*segment.Segment, error) {
	r := t.store.reader(table, v).WithDefaults(func(c int) *columnar.Vector { return defaults.values[c] })
	present, ordinals := presentColumns(table, m.run)
	var batches []*columnar.Batch
	var total int64
	for i, seg := range m.run {
		if m.keep[i] != nil && len(m.keep[i]) == 0 {
			continue
		}
		cols, err := r.DecodeColumns(seg.ID, seg.Meta, ordinals)
		if err != nil {
			return nil, err
		}
		var size int64
		for _, col := range cols {
			size += flatSize(col)
		}
		seg.Meta.DecodedBytes.Store(max(size, seg.Meta.DecodedBytes.Load()))
		if total += size; total > t.store.opts.mergeBytes() && len(m.run) > 1 {
			return nil, errMergeTooLarge
		}
		batches = append(batches, &columnar.Batch{Len: seg.Meta.Rows, Cols: cols, Sel: m.keep[i]})
	}
	return segment.Encode(present, batches)
}

// presentColumns returns the table less the columns that no segment of a run
// has, and the ordinals of the others.
func presentColumns(table *catalog.Table, run []*manifest.Entry) (*catalog.Table, []int) {
	present := *table
	present.Columns, present.PrimaryKey = nil, make([]int, len(table.PrimaryKey))
	var ordinals []int
	for i, c := range table.Columns {
		c.ID = table.ColumnID(i)
		if !slices.ContainsFunc(run, func(s *manifest.Entry) bool { return s.Meta.ColumnIndex(c.ID) >= 0 }) {
			continue
		}
		for k, ord := range table.PrimaryKey {
			if ord == i {
				present.PrimaryKey[k] = len(ordinals)
			}
		}
		present.Columns = append(present.Columns, c)
		ordinals = append(ordinals, i)
	}
	return &present, ordinals
}

// replace switches the manifest from a run of segments to the merged one. Marks
// that were made meanwhile move along.
func (t *Tablet) replace(v *view, m *merge) error {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	if err := t.failure(); err != nil {
		return err
	}
	st := t.state
	run := m.current(v, st)
	if run == nil {
		return nil // replaced or truncated meanwhile: look again
	}
	at := sort.Search(len(st.manifest), func(i int) bool { return st.manifest[i].FirstRow >= run[0].FirstRow })
	a := &applier{t: t, st: st, batch: t.store.db.NewAtomicBatch()}
	defer a.batch.Discard()
	dead := make([]deadSegment, len(run))
	for i, s := range run {
		if err := a.delete(manifestKey(s.FirstRow)); err != nil {
			return t.fail(err)
		}
		dead[i] = deadSegment{
			id: s.ID, parts: s.Meta.Parts, chunks: len(s.Meta.Columns), deletes: s.Deletes,
		}
	}
	var merged []*manifest.Entry
	horizon := m.horizon
	if m.segment != nil {
		ref, forgotten, err := a.writeMerged(m, run)
		if err != nil {
			return t.fail(err)
		}
		merged = []*manifest.Entry{ref}
		horizon = max(horizon, forgotten)
	}
	manifest := slices.Concat(st.manifest[:at], merged, st.manifest[at+len(run):])
	keys := st.keys
	for _, s := range run {
		keys = keys.Remove(s)
	}
	for _, s := range merged {
		keys = keys.Add(s)
	}
	t.store.opts.fault(kv.FaultManifestSwitch)
	if err := a.switchManifest(manifest, keys, horizon); err != nil {
		return t.fail(err)
	}
	t.store.opts.fault(kv.FaultSwitched)
	t.bury(deadData{space: st.space, instance: st.instance, segments: dead})
	return nil
}

// current returns the run as it is now, with marks made since, or nil if it can
// no longer be replaced.
func (m *merge) current(v *view, st *tabletState) []*manifest.Entry {
	at := sort.Search(len(st.manifest), func(i int) bool { return st.manifest[i].FirstRow >= m.run[0].FirstRow })
	if st.instance != v.instance || at+len(m.run) > len(st.manifest) {
		return nil
	}
	run := st.manifest[at : at+len(m.run)]
	for i, s := range run {
		if s.ID != m.run[i].ID || s.Dropped != m.run[i].Dropped {
			return nil
		}
	}
	return slices.Clone(run)
}

// writeMerged writes the merged segment and its manifest record. It returns the
// latest row time that was forgotten on the way.
func (a *applier) writeMerged(m *merge, run []*manifest.Entry) (*manifest.Entry, uint64, error) {
	times, ids, marks := m.rowDetails(run)
	runs, forgotten := shorten(times, a.t.historyStart())
	a.st.local++
	ref := manifest.NewEntry(localSegment|a.st.local, segment.MetaOf(m.segment), ids[0].ID, runs)
	if len(ids) > 1 {
		ref.RowIDs = manifest.NewRowIDs(ids)
	}
	ref.Deletes = manifest.NewDeleteBitmap(m.rows, marks)
	for p, part := range m.segment.Parts() {
		if err := a.set(chunks.PartKey(ref.ID, p), part); err != nil {
			return nil, 0, err
		}
	}
	if ref.Deletes != nil {
		if err := a.set(deletesKey(ref.ID), ref.Deletes.Encode()); err != nil {
			return nil, 0, err
		}
	}
	return ref, forgotten, a.set(manifestKey(ref.FirstRow), ref.Encode())
}

// rowDetails lists the times, ids and marks of the rows that remain, numbered
// as in the merged segment.
func (m *merge) rowDetails(run []*manifest.Entry) (times []manifest.CommitRun, ids []manifest.IDRun, marks []manifest.Tombstone) {
	base := uint32(0)
	for i, s := range run {
		keep := m.keep[i]
		times, ids = appendDetails(times, ids, s, keep, base)
		next := 0
		s.Deletes.Each(func(d manifest.Tombstone) {
			if keep == nil {
				marks = append(marks, manifest.Tombstone{Row: base + d.Row, TS: d.TS})
				return
			}
			for next < len(keep) && keep[next] < int32(d.Row) {
				next++
			}
			if next < len(keep) && keep[next] == int32(d.Row) {
				marks = append(marks, manifest.Tombstone{Row: base + uint32(next), TS: d.TS})
			}
		})
		if keep == nil {
			base += uint32(s.Meta.Rows)
		} else {
			base += uint32(len(keep))
		}
	}
	return times, ids, marks
}

// appendDetails appends the runs of times and ids of a segment's rows, or of
// those in keep if it is not nil, which become rows from base on.
func appendDetails(times []manifest.CommitRun, ids []manifest.IDRun, s *manifest.Entry, keep []int32, base uint32) ([]manifest.CommitRun, []manifest.IDRun) {
	if keep == nil {
		for _, r := range s.Commits {
			times = append(times, manifest.CommitRun{Row: base + r.Row, TS: r.TS})
		}
		if s.RowIDs == nil {
			ids = manifest.AppendID(ids, base, s.FirstRow)
		}
		for _, r := range s.RowIDs.Runs() {
			ids = manifest.AppendID(ids, base+r.Row, r.ID)
		}
		return times, ids
	}
	run, all := 0, s.AppendRowIDs(make([]int64, 0, s.Meta.Rows), 0, s.Meta.Rows)
	for i, row := range keep {
		for run+1 < len(s.Commits) && int32(s.Commits[run+1].Row) <= row {
			run++
		}
		if n := len(times); n == 0 || times[n-1].TS != s.Commits[run].TS {
			times = append(times, manifest.CommitRun{Row: base + uint32(i), TS: s.Commits[run].TS})
		}
		ids = manifest.AppendID(ids, base+uint32(i), uint64(all[row]))
	}
	return times, ids
}

// switchManifest commits a local change and publishes it.
func (a *applier) switchManifest(manifest []*manifest.Entry, keys *manifest.KeyTree, horizon uint64) error {
	if horizon > a.st.horizon {
		if err := a.set([]byte{keyHorizon}, wire.BigEndian64(horizon)); err != nil {
			return err
		}
		a.st.horizon = horizon
	}
	if err := a.flush(a.st.counters.applied); err != nil {
		return err
	}
	a.st.manifest, a.st.keys = manifest, keys
	a.t.publish()
	return nil
}

// quiet reports whether nobody has written to the tablet for a while.
func (t *Tablet) quiet() bool {
	return t.store.opts.Now().UnixNano()-t.written.Load() >= int64(t.store.opts.QuietAfter)
}

// historyStart is the timestamp before which row times may be forgotten.
func (t *Tablet) historyStart() uint64 { return t.store.historyBefore(t.store.opts.History) }

// deletesStart is the timestamp up to which deleted rows may be left out.
func (t *Tablet) deletesStart() uint64 { return t.store.historyBefore(t.store.opts.DeletedHistory) }

// RetainHistory keeps what readers at a timestamp and later need, beyond Options.History and
// Options.DeletedHistory. It replaces the previous request. Neither 0 nor a future time keeps anything.
func (s *Store) RetainHistory(ts uint64) { s.retained.Store(ts) }

// historyBefore is the timestamp that lies so far in the past, or the retained one.
func (s *Store) historyBefore(d time.Duration) uint64 {
	if retained := s.retained.Load(); retained != 0 {
		return min(retained, s.opts.before(d))
	}
	return s.opts.before(d)
}

// before is the timestamp that lies so far in the past.
func (o Options) before(d time.Duration) uint64 {
	const logicalBits = 12 // of a timestamp; the rest are microseconds
	return uint64(max(o.Now().Add(-d).UnixMicro(), 0)) << logicalBits
}

// shorten joins neighbours with equal times, and those at or below old into one
// with the latest of their times: readers at that time and later see the same.
// It returns that latest time, 0 if no times were forgotten.
func shorten(runs []manifest.CommitRun, old uint64) (out []manifest.CommitRun, horizon uint64) {
	for _, r := range runs {
		if n := len(out); n > 0 {
			last := &out[n-1]
			if last.TS == r.TS {
				continue
			}
			if last.TS <= old && r.TS <= old {
				last.TS = max(last.TS, r.TS)
				horizon = max(horizon, last.TS)
				continue
			}
		}
		out = append(out, r)
	}
	return out, horizon
}

// worthTrimming reports whether there are many row times of which about half
// are old: rows come nearly in the order of their times.
func worthTrimming(s *manifest.Entry, old uint64) bool {
	return len(s.Commits) > longRuns && s.Commits[len(s.Commits)/2].TS <= old
}

// trimRuns rewrites the manifest records of segments with many row times that
// nobody needs any more.
func (t *Tablet) trimRuns() error {
	old := t.historyStart()
	if !slices.ContainsFunc(t.view.Load().manifest, func(s *manifest.Entry) bool { return worthTrimming(s, old) }) {
		return nil
	}
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	if err := t.failure(); err != nil {
		return err
	}
	a := &applier{t: t, st: t.state, batch: t.store.db.NewAtomicBatch()}
	defer a.batch.Discard()
	entries := slices.Clone(t.state.manifest)
	var latest uint64
	changed := false
	for i, s := range entries {
		if !worthTrimming(s, old) {
			continue
		}
		runs, horizon := shorten(s.Commits, old)
		if len(runs) > len(s.Commits)/2 {
			continue
		}
		changed, latest = true, max(latest, horizon)
		ref := manifest.NewEntry(s.ID, s.Meta, s.FirstRow, runs)
		ref.RowIDs, ref.Dropped, ref.Deletes = s.RowIDs, s.Dropped, s.Deletes
		entries[i] = ref
		if err := a.set(manifestKey(s.FirstRow), entries[i].Encode()); err != nil {
			return t.fail(err)
		}
	}
	if !changed {
		return nil
	}
	if err := a.switchManifest(entries, t.state.keys, latest); err != nil {
		return t.fail(err)
	}
	return nil
}

// mergeBytes bounds the decoded input of a merge of several segments. Scans decode
// a segment's column as a whole, so the bound follows the cache.
func (o *Options) mergeBytes() int64 { return min(max(o.CacheBytes/4, 8<<20), 64<<20) }

// columnDefaults are what the columns of a table read as in rows that are older
// than the columns, asked for once.
type columnDefaults struct {
	store  *Store
	table  *catalog.Table
	asked  []bool
	failed []bool
	values []*columnar.Vector // nil for NULL
}

func (s *Store) defaultsOf(table *catalog.Table) *columnDefaults {
	n := len(table.Columns)
	return &columnDefaults{store: s, table: table, asked: make([]bool, n), failed: make([]bool, n), values: make([]*columnar.Vector, n)}
}

// known reports whether a column's default can be had; a failure is logged, and
// leaves segments as they are.
func (d *columnDefaults) known(c int) bool {
	if d.asked[c] || d.table.Columns[c].MissingValue() == "" {
		return !d.failed[c]
	}
	d.asked[c] = true
	if d.store.opts.DefaultOf == nil {
		d.failed[c] = true
		return false
	}
	v, err := d.store.opts.DefaultOf(d.table, c)
	if err != nil {
		d.failed[c] = true
		d.store.log.Warn("a column's default cannot be read: segments with and without it stay apart",
			"table", d.table.QualifiedName(), "column", d.table.Columns[c].Name, "error", err)
		return false
	}
	d.values[c] = v
	return true
}
