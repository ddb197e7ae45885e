package storage

import (
	"errors"
	"fmt"
	"slices"
	"sort"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/wire"
	"skein/storage/internal/chunks"
	"skein/storage/internal/compaction"
	"skein/storage/internal/disk"
	"skein/storage/internal/hashindex"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Compaction merges adjacent small segments, in RowID order, so that inserts of
// a few rows do not leave scans with a segment each, and takes deleted rows
// out: into history segments, or for good if they have expired. It is local to a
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
	cut, known := t.cutoffs()
	if !known {
		return true, t.collect()
	}
	if err := t.trimRuns(cut.times); err != nil {
		return false, fmt.Errorf("forgetting row times of tablet %d: %w", t.id, err)
	}
	if err := t.weighDeleted(stop, cut.moved); err != nil {
		return false, fmt.Errorf("weighing deleted rows of tablet %d: %w", t.id, err)
	}
	if done, err = t.compactOnce(stop, &cut, false); err != nil {
		// What has expired is freed also when there is no room for a merge.
		return false, errors.Join(fmt.Errorf("compacting tablet %d: %w", t.id, err), t.collect())
	}
	indexed, err := t.buildIndexes(stop)
	if err != nil {
		return false, fmt.Errorf("indexing tablet %d: %w", t.id, err)
	}
	return done && indexed, t.collect()
}

// IndexBytes returns the size of the pages that each secondary index has so far, by its name.
func (t *Tablet) IndexBytes() map[string]int64 { return t.indexes.Bytes() }

// buildIndexes takes one turn of index builds, and reports whether none is left.
func (t *Tablet) buildIndexes(stop <-chan struct{}) (done bool, err error) {
	v, table := t.view.Load(), t.Table()
	state := hashindex.Tablet{
		DB: t.store.db, Space: v.space, Instance: v.instance, Segments: v.manifest, Reader: t.store.reader(table, v), Yield: t.store.yield, Log: t.store.log,
	}
	if keys := t.store.opts.ComputedKeys; keys != nil {
		if state.Computed, err = keys(table); err != nil {
			state.Log.Warn("the partial and expression indexes of a table cannot be built", "table", table.QualifiedName(), "err", err)
		}
	}
	return t.indexes.Build(state, stop)
}

// compactOnce does the most worthwhile pieces of work, up to turnBytes, and
// reports whether there were none. With force set, any garbage is worth a rewrite.
func (t *Tablet) compactOnce(stop <-chan struct{}, cut *cutoffs, force bool) (done bool, err error) {
	// These two come first because they need no room. Under steady deletes they find work in
	// every turn, so they do not end it.
	expired, err := t.expireHistory(t.view.Load(), cut)
	if err != nil {
		return false, err
	}
	dead, err := t.removeDead(t.view.Load(), cut)
	v := t.view.Load()
	if err != nil || slices.ContainsFunc(v.manifest, cut.dead) { // A merge would copy those that are left.
		return false, err
	}
	defaults := t.store.defaultsOf(cut.table)
	p := compaction.Policy{
		Table: cut.table, MinSegments: t.store.opts.CompactAfter, Horizon: cut.moved, MaxBytes: t.store.opts.mergeBytes(),
		Quiet: force || t.idleFor(t.store.opts.QuietAfter), Force: force, KnowsDefault: defaults.known,
	}
	runs, written := p.Pick(v.manifest), 0
	for _, run := range runs {
		if kv.Stopped(stop) || written >= turnBytes {
			break
		}
		m := newMerge(run, cut.moved, cut.expired)
		if err := t.rewrite(v, cut, m, defaults); err != nil {
			return false, err
		}
		written += m.bytes
	}
	found, err := t.compactHistory(t.view.Load(), cut, p, defaults)
	return runs == nil && !found && !expired && !dead, err
}

// merge is the work of making one segment of a run, and history segments of its deleted rows.
type merge struct {
	run     []*manifest.Entry
	group   []*manifest.HistorySegment // those of run, if it is not of the manifest
	keep    [][]int32                  // the rows that remain, by segment; nil for all
	rows    int
	past    []pastRow
	horizon uint64 // readers below it miss what was left out
	times   uint64 // see cutoffs

	segment  *segment.Segment // nil when no rows remain
	id       uint64           // of segment
	archived []archived
	bytes    int // of all new segments
}

// newMerge takes the rows out that were deleted up to moved, and discards those up to expired.
func newMerge(run []*manifest.Entry, moved, expired uint64) *merge {
	m := &merge{run: run, keep: make([][]int32, len(run))}
	for i, s := range run {
		switch {
		case s.Dropped != 0 && s.Dropped <= expired:
			m.keep[i] = []int32{}
			m.horizon = max(m.horizon, s.Dropped)
		case s.Dropped == 0 && s.Deletes.CountAt(moved, 0, s.Meta.Rows) == 0 && !stillborn(s):
			m.rows += s.Meta.Rows
		default:
			m.keep[i] = m.remaining(i, moved, expired)
			m.rows += len(m.keep[i])
		}
	}
	return m
}

// stillborn reports whether rows may have been deleted as they were inserted,
// so that nobody ever saw them.
func stillborn(s *manifest.Entry) bool { return s.Deletes != nil && s.Deletes.MinTS <= s.MaxTS }

// remaining lists the rows of a segment that stay in it, and notes those that become history.
func (m *merge) remaining(source int, moved, expired uint64) []int32 {
	s := m.run[source]
	keep, run := make([]int32, 0, s.Meta.Rows), 0
	ids := s.AppendRowIDs(make([]int64, 0, s.Meta.Rows), 0, s.Meta.Rows)
	for row, deleted := range s.DeleteTimes() {
		for run+1 < len(s.Commits) && int(s.Commits[run+1].Row) <= row {
			run++
		}
		switch committed := s.Commits[run].TS; {
		case deleted == committed: // never seen
		case deleted == 0 || deleted > moved:
			keep = append(keep, int32(row))
		case deleted <= expired:
			m.horizon = max(m.horizon, deleted)
		default:
			m.past = append(m.past, pastRow{int32(source), int32(row), uint64(ids[row]), committed, deleted})
		}
	}
	return keep
}

// rewrite encodes the segments of a merge and puts them in the place of its run.
func (t *Tablet) rewrite(v *view, cut *cutoffs, m *merge, defaults *columnDefaults) error {
	m.times = cut.times
	if m.rows+len(m.past) > 0 {
		if err := t.encodeMerged(v, cut.table, m, defaults); errors.Is(err, errMergeTooLarge) {
			return nil
		} else if err != nil {
			return err
		}
		if err := t.store.db.AdmitRewrite(int64(m.bytes)); err != nil {
			return err
		}
		m.horizon = max(m.horizon, cut.lost(m.run...))
	}
	t.store.opts.fault(kv.FaultMerged)
	var unstored error
	err := t.switchSegments(v, func(a *applier, next *segmentSet) (err error) {
		at, current := m.locate(a.st.manifest)
		if m.group == nil && !current {
			return errNoSwitch
		}
		if unstored = a.storeParts(m); unstored != nil {
			return errNoSwitch
		}
		if next.horizon = max(next.horizon, m.horizon); m.group == nil {
			if err := a.replace(m, at, next); err != nil {
				return err
			}
		}
		added := make([]*manifest.Entry, len(m.archived))
		for i := range added {
			added[i] = m.archived[i].entry
		}
		next.history, err = a.changeHistory(m.group, added)
		return err
	})
	return errors.Join(err, unstored)
}

// locate finds the run in a manifest. It returns false if the run was truncated meanwhile.
func (m *merge) locate(entries []*manifest.Entry) (at int, current bool) {
	at = sort.Search(len(entries), func(i int) bool { return entries[i].FirstRow >= m.run[0].FirstRow })
	return at, slices.EqualFunc(entries[at:min(at+len(m.run), len(entries))], m.run,
		func(now, then *manifest.Entry) bool { return now.ID == then.ID && now.Dropped == then.Dropped })
}

// storeParts numbers the new segments of a merge and writes their parts ahead of the applier's
// batch. Nothing refers to them yet, so a full disk leaves the tablet intact.
func (a *applier) storeParts(m *merge) (err error) {
	batch := a.t.store.db.NewBulkBatch()
	defer batch.Discard()
	var stored []deadSegment
	store := func(s *segment.Segment) (id uint64) {
		a.st.local++
		id = localSegment | a.st.local
		stored = append(stored, deadSegment{id: id, parts: len(s.Parts())})
		for p, part := range s.Parts() {
			if err == nil {
				err = batch.Set(a.st.space.Key(chunks.PartKey(id, p)), part)
			}
		}
		return id
	}
	if m.segment != nil {
		m.id = store(m.segment)
	}
	for _, past := range m.archived {
		past.entry.ID = store(past.segment)
	}
	if err == nil {
		err = batch.Commit()
	}
	if err != nil {
		a.t.bury(a.st.deadData(stored))
	}
	return disk.WrapError(err, "writing tablet %d", a.t.id)
}

// errMergeTooLarge says that a run decodes to more than mergeBytes. The sizes
// are recorded, so the next pick chooses a shorter run.
var errMergeTooLarge = errors.New("the segments are too large to merge")

// encodeMerged encodes the rows that remain as one segment, and those that become history as
// others. It reads past the cache, as nobody will ask for these chunks again.
func (t *Tablet) encodeMerged(v *view, table *catalog.Table, m *merge, defaults *columnDefaults) (err error) {
	r := t.store.reader(table, v).WithDefaults(func(c int) *columnar.Vector { return defaults.values[c] })
	present, ordinals := presentColumns(table, m.run)
	hasPast, decoded := make([]bool, len(m.run)), make([][]*columnar.Vector, len(m.run))
	for _, row := range m.past {
		hasPast[row.source] = true
	}
	var batches []*columnar.Batch
	var total int64
	for i, seg := range m.run {
		remains := m.keep[i] == nil || len(m.keep[i]) > 0
		if !remains && !hasPast[i] {
			continue
		}
		t.store.yield()
		if decoded[i], err = r.DecodeColumns(seg.ID, seg.Meta, ordinals); err != nil {
			return err
		}
		var size int64
		for _, col := range decoded[i] {
			size += flatSize(col)
		}
		seg.Meta.DecodedBytes.Store(max(size, seg.Meta.DecodedBytes.Load()))
		if total += size; total > t.store.opts.mergeBytes() && len(m.run) > 1 {
			return errMergeTooLarge
		}
		if remains {
			batches = append(batches, &columnar.Batch{Len: seg.Meta.Rows, Cols: decoded[i], Sel: m.keep[i]})
		}
	}
	if m.archived, err = encodePast(present, m, decoded, t.store.yield); err != nil {
		return err
	}
	for _, past := range m.archived {
		m.bytes += past.segment.Bytes()
	}
	if m.rows == 0 {
		return nil
	}
	if m.segment, err = segment.EncodeYielding(present, batches, t.store.yield); err == nil {
		m.bytes += m.segment.Bytes()
	}
	return err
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
func (a *applier) replace(m *merge, at int, next *segmentSet) error {
	st := a.st
	run := st.manifest[at : at+len(m.run)]
	for _, s := range run {
		if err := a.delete(manifestKey(s.FirstRow)); err != nil {
			return err
		}
		a.dead = append(a.dead, deadSegment{id: s.ID, parts: s.Meta.Parts, meta: s.Meta, deletes: s.Deletes})
		next.keys = next.keys.Remove(s)
	}
	var merged []*manifest.Entry
	if m.segment != nil {
		ref, forgotten, err := a.writeMerged(m, run)
		if err != nil {
			return err
		}
		merged, next.keys, next.horizon = []*manifest.Entry{ref}, next.keys.Add(ref), max(next.horizon, forgotten)
	}
	next.manifest = slices.Concat(st.manifest[:at], merged, st.manifest[at+len(run):])
	return nil
}

// writeMerged writes the records of the merged segment. It returns the
// latest row time that was forgotten on the way.
func (a *applier) writeMerged(m *merge, run []*manifest.Entry) (*manifest.Entry, uint64, error) {
	times, ids, marks := m.rowDetails(run)
	runs, forgotten := shorten(times, m.times)
	ref := manifest.NewEntry(m.id, segment.MetaOf(m.segment), ids[0].ID, runs)
	if len(ids) > 1 {
		ref.RowIDs = manifest.NewRowIDs(ids)
	}
	ref.Deletes = manifest.NewDeleteBitmap(m.rows, marks)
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

// segmentSet is the part of a tablet's state that compaction replaces.
type segmentSet struct {
	manifest []*manifest.Entry
	keys     *manifest.KeyTree
	history  history
	horizon  uint64
}

// errNoSwitch says that a change has written nothing, for example because the log has outdated it.
var errNoSwitch = errors.New("the segments stay as they are")

// switchSegments commits a local change and publishes it, unless a Raft snapshot has replaced
// the state of a view. change writes the records and edits next.
func (t *Tablet) switchSegments(v *view, change func(a *applier, next *segmentSet) error) error {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	st := t.state
	if err := t.failure(); err != nil || st.instance != v.instance {
		return err
	}
	a := &applier{t: t, st: st, batch: t.store.db.NewAtomicBatch()}
	defer a.batch.Discard()
	next := segmentSet{st.manifest, st.keys, st.history, st.horizon}
	err := change(a, &next)
	if errors.Is(err, errNoSwitch) {
		return nil
	}
	if err == nil && next.horizon > st.horizon {
		err = a.set([]byte{keyHorizon}, wire.BigEndian64(next.horizon))
	}
	t.store.opts.fault(kv.FaultManifestSwitch)
	if err == nil {
		err = a.flush(st.counters.applied)
	}
	if err != nil {
		return t.fail(err)
	}
	st.manifest, st.keys, st.history, st.horizon = next.manifest, next.keys, next.history, next.horizon
	t.publish()
	t.store.opts.fault(kv.FaultSwitched)
	t.bury(st.deadData(a.dead))
	return nil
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
func (t *Tablet) trimRuns(old uint64) error {
	v := t.view.Load()
	if !slices.ContainsFunc(v.manifest, func(s *manifest.Entry) bool { return worthTrimming(s, old) }) {
		return nil
	}
	return t.switchSegments(v, func(a *applier, next *segmentSet) error {
		next.manifest = slices.Clone(next.manifest)
		changed := false
		for i, s := range next.manifest {
			if !worthTrimming(s, old) {
				continue
			}
			runs, horizon := shorten(s.Commits, old)
			if len(runs) > len(s.Commits)/2 {
				continue
			}
			changed, next.horizon = true, max(next.horizon, horizon)
			ref := manifest.NewEntry(s.ID, s.Meta, s.FirstRow, runs)
			ref.RowIDs, ref.Dropped, ref.Deletes = s.RowIDs, s.Dropped, s.Deletes
			next.manifest[i] = ref
			if err := a.set(manifestKey(s.FirstRow), ref.Encode()); err != nil {
				return err
			}
		}
		if !changed {
			return errNoSwitch
		}
		return nil
	})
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
