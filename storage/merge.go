package storage

import (
	"errors"
	"slices"
	"sort"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/chunks"
	"skein/storage/internal/compaction"
	"skein/storage/internal/encoding"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// merge rewrites a run of adjacent segments as one segment, and moves their deleted rows to history segments.
// A member of a sorted run is rewritten alone.
type merge struct {
	run         []*manifest.Entry
	group       []*manifest.HistorySegment // set if run consists of history segments
	keep        [][]int32                  // the rows that remain, by segment; nil for all
	rows        int
	historyRows []historyRow
	horizon     uint64          // reads below it would miss discarded rows
	times       uint64          // see cutoffs
	order       *manifest.Order // of the rows, if that is known

	memory *compaction.Reservation // for the decoded input

	segment  *segment.Segment // nil when no rows remain
	member   *manifest.Entry  // of segment, if it replaces a member
	id       uint64           // of segment
	archived []newHistorySegment
	bytes    int // of all new segments
}

// newMerge plans a merge. Rows deleted at or before moved leave the segment, and those deleted at or before expired are
// discarded. Members of sorted runs must be loaded.
func newMerge(run []*manifest.Entry, moved, expired uint64) *merge {
	m := &merge{run: run, keep: make([][]int32, len(run))}
	if len(run) == 1 {
		m.order = run[0].Order
	}
	for i, s := range run {
		switch {
		case s.Dropped != 0 && s.Dropped <= expired:
			m.keep[i] = []int32{}
			m.horizon = max(m.horizon, s.Dropped)
		case s.Dropped == 0 && s.Deletes.TotalAt(moved) == 0 && !mayHaveInvisibleRows(s):
			m.rows += s.Meta.Rows
		default:
			m.keep[i] = m.remaining(i, moved, expired)
			m.rows += len(m.keep[i])
		}
	}
	return m
}

// loadMerge is newMerge for any segments.
func loadMerge(r *chunks.Reader, run []*manifest.Entry, moved, expired uint64) (_ *merge, err error) {
	loaded := make([]*manifest.Entry, len(run))
	for i, s := range run {
		loaded[i], err = s.Load(r, 0, s.Meta.Rows)
		if err != nil {
			return nil, err
		}
	}
	return newMerge(loaded, moved, expired), nil
}

// mayHaveInvisibleRows reports whether a row may have been deleted at its own commit timestamp, so that no read sees
// it.
func mayHaveInvisibleRows(s *manifest.Entry) bool {
	return s.Deletes != nil && s.Deletes.MinTS <= s.MaxTS
}

// remaining returns the rows of a segment that stay, and adds those that move to history segments to m.historyRows.
func (m *merge) remaining(source int, moved, expired uint64) []int32 {
	s := m.run[source]
	keep, run := make([]int32, 0, s.Meta.Rows), 0
	ids := s.AppendRowIDs(make([]int64, 0, s.Meta.Rows), 0, s.Meta.Rows)
	for row, deleted := range s.DeleteTimes() {
		for run+1 < len(s.Commits) && int(s.Commits[run+1].Row) <= row {
			run++
		}
		switch committed := s.Commits[run].TS; {
		case deleted == committed: // never visible
		case deleted == 0 || deleted > moved:
			keep = append(keep, int32(row))
		case deleted <= expired:
			m.horizon = max(m.horizon, deleted)
		default:
			m.historyRows = append(m.historyRows, historyRow{int32(source), int32(row), uint64(ids[row]), committed, deleted})
		}
	}
	return keep
}

// rewrite encodes the output of a merge and replaces the merge's input with it. Merges of disjoint runs may run
// concurrently.
func (c *compactor) rewrite(v *view, cut *cutoffs, m *merge, defaults *columnDefaults) error {
	t := c.tablet
	m.times = cut.times
	if m.rows+len(m.historyRows) > 0 {
		m.memory = t.store.limits.Reserve(t.store.opts.mergeBytes()) // Only decoding shows the real size.
		defer m.memory.Release()
		if err := c.encodeMerged(v, cut.table, m, defaults); errors.Is(err, errMergeTooLarge) {
			return nil
		} else if err != nil {
			return err
		}
		m.horizon = max(m.horizon, cut.horizonAfterRewrite(m.run...))
	}
	t.store.opts.fault(kv.FaultMerged)
	output := unreferenced{tablet: t, instance: v.instance}
	defer output.discard()
	if err := m.store(&output); errors.Is(err, errNoSwitch) {
		return nil
	} else if err != nil {
		return err
	}
	return t.switchSegments(v, func(w *localWriter, next *segmentSet) (err error) {
		at, current := locateInputs(w.local.manifest, m.run)
		if m.group == nil && !current {
			return errNoSwitch
		}
		output.keep()
		next.horizon = max(next.horizon, m.horizon)
		if m.group == nil {
			merged, forgotten := m.entries(w.local.manifest[at : at+len(m.run)])
			next.horizon = max(next.horizon, forgotten)
			if err := w.replace(at, len(m.run), merged, next); err != nil {
				return err
			}
		}
		added := make([]*manifest.Entry, len(m.archived))
		for i := range added {
			added[i] = m.archived[i].entry
		}
		next.history, err = w.changeHistory(m.group, added)
		return err
	})
}

// locateInputs finds the inputs of a merge in a manifest. It returns false if one was truncated or removed meanwhile.
func locateInputs(entries, inputs []*manifest.Entry) (at int, current bool) {
	at = sort.Search(len(entries), func(i int) bool { return entries[i].Key() >= inputs[0].Key() })
	return at, slices.EqualFunc(entries[at:min(at+len(inputs), len(entries))], inputs,
		func(now, then *manifest.Entry) bool { return now.ID == then.ID && now.Dropped == then.Dropped })
}

// store writes the parts of the new segments, and assigns their ids.
func (m *merge) store(output *unreferenced) (err error) {
	if m.segment != nil {
		m.id, err = output.store(m.segment.Parts())
	}
	for i := 0; i < len(m.archived) && err == nil; i++ {
		m.archived[i].entry.ID, err = output.store(m.archived[i].segment.Parts())
	}
	return err
}

// errMergeTooLarge says that a run decodes to more than mergeBytes. The sizes
// are recorded, so the next pick chooses a shorter run.
var errMergeTooLarge = errors.New("the segments are too large to merge")

// encodeMerged encodes the remaining rows as one segment, and the moved rows as history segments. It bypasses the
// cache, because the input chunks are about to become obsolete.
func (c *compactor) encodeMerged(v *view, table *catalog.Table, m *merge, defaults *columnDefaults) (err error) {
	t := c.tablet
	r := defaults.reader(v)
	present, ordinals := presentColumns(table, m.run)
	hasHistory, decoded := make([]bool, len(m.run)), make([]columnar.Batch, len(m.run))
	for _, row := range m.historyRows {
		hasHistory[row.source] = true
	}
	var batches []*columnar.Batch
	var total, kept int64 // decoded bytes of all inputs, and of those that lose no row
	for i, seg := range m.run {
		remains := m.keep[i] == nil || len(m.keep[i]) > 0
		if !remains && !hasHistory[i] {
			continue
		}
		t.store.yield()
		decoded[i].Len = seg.Meta.Rows
		decoded[i].Cols, err = r.DecodeColumns(seg.ID, seg.Meta, ordinals)
		if err != nil {
			return err
		}
		size := noteDecoded(seg.Meta, decoded[i].Cols)
		if total += size; total > t.store.opts.mergeBytes() && len(m.run) > 1 {
			return errMergeTooLarge
		}
		if m.keep[i] == nil {
			kept += size
		}
		if remains {
			batches = append(batches, &columnar.Batch{Len: seg.Meta.Rows, Cols: decoded[i].Cols, Sel: m.keep[i]})
		}
	}
	m.memory.Shrink(total)
	m.archived, err = t.store.encodeHistory(present, m.historyRows, decoded)
	if err != nil {
		return err
	}
	for _, past := range m.archived {
		m.bytes += past.segment.Bytes()
	}
	if m.rows == 0 {
		return nil
	}
	if m.run[0].Member != nil {
		err = m.encodeMember(t.store.sortedFormat(), present, batches, t.store.yield)
	} else {
		m.segment, err = segment.EncodeYielding(t.store.format(), present, batches, t.store.yield)
	}
	if err == nil {
		m.bytes += m.segment.Bytes()
		segment.MetaOf(m.segment).DecodedBytes.Store(kept)
	}
	return err
}

// encodeMember encodes the remaining rows of a member with their ids.
func (m *merge) encodeMember(format encoding.Format, table *catalog.Table, batches []*columnar.Batch, yield func()) error {
	encoded, err := segment.EncodeYielding(format, table, batches, yield)
	if err != nil {
		return err
	}
	old := m.run[0]
	ids := old.AppendRowIDs(nil, 0, old.Meta.Rows)
	for i, row := range m.keep[0] {
		ids[i] = ids[row]
	}
	m.member, m.segment, err = old.Rewritten(encoded, m.keep[0], ids[:m.rows])
	return err
}

// presentColumns returns the table reduced to the columns that some segment of the run has, and their original
// ordinals.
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

// replace substitutes new entries for n adjacent ones of the manifest.
func (w *localWriter) replace(at, n int, entries []*manifest.Entry, next *segmentSet) error {
	for _, s := range next.manifest[at : at+n] {
		if err := w.delete(manifestKey(s.Key())); err != nil {
			return err
		}
		w.obsolete = append(w.obsolete, obsoleteSegment{id: s.ID, parts: s.Meta.Parts, meta: s.Meta, deletes: s.Deletes})
		next.keys = next.keys.Remove(s)
	}
	for _, s := range entries {
		if s.Deletes != nil {
			if err := w.set(deletesKey(s.ID), s.Deletes.Encode()); err != nil {
				return err
			}
		}
		if err := w.set(manifestKey(s.Key()), s.Encode()); err != nil {
			return err
		}
		next.keys = next.keys.Add(s)
	}
	next.manifest = slices.Concat(next.manifest[:at], entries, next.manifest[at+n:])
	return nil
}

// entries returns the entry of the merged segment, if there is one. It takes the current entries of the inputs, so tombstones
// that were added during the merge are carried over. It also returns the horizon that coalescing old commit timestamps requires.
func (m *merge) entries(run []*manifest.Entry) (_ []*manifest.Entry, horizon uint64) {
	if m.segment == nil {
		return nil, 0
	}
	deletes := manifest.NewDeleteBitmap(m.rows, m.tombstones(run))
	if m.member != nil {
		m.member.ID, m.member.Deletes = m.id, deletes
		return []*manifest.Entry{m.member}, 0
	}
	var (
		times []manifest.CommitRun
		ids   []manifest.IDRun
		base  uint32
	)
	for i, s := range run {
		times, ids = appendDetails(times, ids, s, m.keep[i], base)
		base += m.remainingRows(i)
	}
	times, horizon = coalesceRuns(times, m.times)
	merged := manifest.NewEntry(m.id, segment.MetaOf(m.segment), ids[0].ID, times)
	merged.Order, merged.Deletes = m.order, deletes
	if len(ids) > 1 {
		merged.RowIDs = manifest.NewRowIDs(ids)
	}
	manifest.AssertMerged(run, merged, horizon)
	return []*manifest.Entry{merged}, horizon
}

func (m *merge) remainingRows(source int) uint32 {
	if keep := m.keep[source]; keep != nil {
		return uint32(len(keep))
	}
	return uint32(m.run[source].Meta.Rows)
}

// tombstones returns those of the remaining rows, by their positions in the merged segment.
func (m *merge) tombstones(run []*manifest.Entry) (marks []manifest.Tombstone) {
	base := uint32(0)
	for i, s := range run {
		keep := m.keep[i]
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
		base += m.remainingRows(i)
	}
	return marks
}

// appendDetails appends the commit runs and id runs of a segment's rows, or only of keep if it is not nil. The rows are
// renumbered from base.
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

// mergeBytes bounds the decoded input of a merge of several segments. Scans decode
// a segment's column as a whole, so the bound follows the cache.
func (o *Options) mergeBytes() int64 { return min(max(o.CacheBytes/4, 8<<20), 64<<20) }

// compactionBytes bounds the decoded input of all running merges. It lets a merge begin beside one of half the largest size.
func (o *Options) compactionBytes() int64 { return max(o.CacheBytes/4, o.mergeBytes()*3/2) }
