package storage

import (
	"cmp"
	"errors"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/compaction"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Compaction moves deleted rows into history segments, merges these, and removes them as
// they expire. Rows keep their ids and times.

// historyRow is a deleted row that a merge moves to a history segment.
type historyRow struct {
	source, at         int32 // the segment within the merge's run, and the position there
	id                 uint64
	committed, deleted uint64
}

// newHistorySegment is a new history segment.
type newHistorySegment struct {
	entry   *manifest.Entry
	segment *segment.Segment
}

// encodeHistory encodes a merge's history rows as history segments. decoded holds the columns of each input segment.
func (s *Store) encodeHistory(table *catalog.Table, past []historyRow, decoded []columnar.Batch) (out []newHistorySegment, err error) {
	slices.SortFunc(past, func(a, b historyRow) int { return cmp.Compare(a.id, b.id) })
	for rows := range slices.Chunk(past, segment.MaxRows) {
		var (
			batches []*columnar.Batch
			times   []manifest.CommitRun
			ids     []manifest.IDRun
		)
		sel, marks, start := make([]int32, len(rows)), make([]manifest.Tombstone, len(rows)), 0
		for i, row := range rows {
			sel[i], marks[i] = row.at, manifest.Tombstone{Row: uint32(i), TS: row.deleted}
			ids = manifest.AppendID(ids, uint32(i), row.id)
			if i == 0 || rows[i-1].committed != row.committed {
				times = append(times, manifest.CommitRun{Row: uint32(i), TS: row.committed})
			}
			if i+1 == len(rows) || rows[i+1].source != row.source {
				batch := decoded[row.source]
				batch.Sel = sel[start : i+1]
				batches, start = append(batches, &batch), i+1
			}
		}
		encoded, err := segment.EncodeYielding(s.format(), table, batches, s.yield)
		if err != nil {
			return nil, err
		}
		entry := manifest.NewEntry(0, segment.MetaOf(encoded), ids[0].ID, times)
		entry.Deletes = manifest.NewDeleteBitmap(len(rows), marks)
		if len(ids) > 1 {
			entry.RowIDs = manifest.NewRowIDs(ids)
		}
		out = append(out, newHistorySegment{entry, encoded})
	}
	return out, nil
}

// changeHistory removes history segments and adds those of entries.
func (w *localWriter) changeHistory(removed []*manifest.HistorySegment, added []*manifest.Entry) (history, error) {
	for _, h := range removed {
		if err := w.delete(historyKey(h.ID)); err != nil {
			return history{}, err
		}
		w.obsolete = append(w.obsolete, obsoleteSegment{id: h.ID, parts: h.Meta.Parts, meta: h.Meta, history: true})
	}
	segments := make([]*manifest.HistorySegment, len(added))
	for i, entry := range added {
		segments[i] = manifest.NewHistorySegment(entry)
		w.local.hasHistory = true
		if err := errors.Join(w.set(historyKey(entry.ID), segments[i].Encode()), w.set(historyRowsKey(entry.ID), entry.EncodeWhole())); err != nil {
			return history{}, err
		}
	}
	return w.local.history.with(removed, segments), nil
}

// deadRows limits the rows that one removeDead handles, because it blocks Apply.
const deadRows = 4 * segment.MaxRows

// dead reports whether a whole segment can leave the manifest. A cold one stays until it has expired, so that its span keeps the object.
func (c *cutoffs) dead(s *manifest.Entry) bool {
	if isCold(s) {
		return s.AllDeleted(c.expired)
	}
	return s.AllDeleted(c.moved)
}

// horizonWithout returns the oldest readable timestamp once a segment of expired rows is discarded.
func (c *cutoffs) horizonWithout(s *manifest.Entry) uint64 {
	if s.Member != nil { // Only its ids would tell which rows were never visible.
		return min(s.LastDelete(), c.expired)
	}
	return newMerge([]*manifest.Entry{s}, c.moved, c.expired).horizon
}

// removeDead takes the segments without live rows out of the manifest. Those that have not expired
// become history segments without a copy. It reports whether the view has any.
func (c *compactor) removeDead(v *view, cut *cutoffs) (found bool, err error) {
	if !slices.ContainsFunc(v.manifest, cut.dead) {
		return false, nil
	}
	return true, c.tablet.switchSegments(v, func(w *localWriter, next *segmentSet) (err error) {
		var kept []*manifest.Entry
		rows := 0
		next.manifest = make([]*manifest.Entry, 0, len(w.local.manifest))
		for _, s := range w.local.manifest {
			if rows >= deadRows || !cut.dead(s) {
				next.manifest = append(next.manifest, s)
				continue
			}
			next.keys, rows = next.keys.Remove(s), rows+max(s.Meta.Rows, segment.BlockRows/8)
			if s.AllDeleted(cut.expired) {
				next.horizon = max(next.horizon, cut.horizonWithout(s))
				w.obsolete = append(w.obsolete, obsoleteSegmentOf(s.ID, s.Meta))
			} else if own, err := s.WithOwnCommits(c.tablet.store.reader(cut.table, v)); err == nil {
				kept = append(kept, own)
			} else { // The reader has reported the damage, which must not stop the tablet.
				kept = append(kept, s)
			}
			if err := errors.Join(w.delete(manifestKey(s.Key())), deleteTombstoneRecords(w.batch, w.local.space, s.ID, s.Deletes)); err != nil {
				return err
			}
		}
		next.history, err = w.changeHistory(nil, kept)
		return err
	})
}

// expireHistory removes the history segments whose rows have all expired.
func (c *compactor) expireHistory(v *view, cut *cutoffs) (found bool, err error) {
	var expired []*manifest.HistorySegment
	for _, h := range v.history.segments {
		if h.End() <= cut.expired && len(expired) < 1024 {
			expired = append(expired, h)
		}
	}
	if expired == nil {
		return false, nil
	}
	return true, c.tablet.switchSegments(v, func(w *localWriter, next *segmentSet) (err error) {
		for _, h := range expired {
			next.horizon = max(next.horizon, h.End())
		}
		next.history, err = w.changeHistory(expired, nil)
		return err
	})
}

// compactHistory merges or rewrites one group of history segments, if there is any worth it.
func (c *compactor) compactHistory(v *view, cut *cutoffs, p compaction.Policy, defaults *columnDefaults) (found bool, err error) {
	group := p.PickHistory(v.history.segments, cut.expired, cut.short)
	if group == nil {
		return false, nil
	}
	r, run := c.tablet.store.reader(cut.table, v), make([]*manifest.Entry, len(group))
	for i, h := range group {
		run[i], err = readEntry(r, h)
		if err != nil {
			return true, err
		}
	}
	m, err := loadMerge(r, run, v.history.end, cut.expired)
	if err != nil {
		return true, err
	}
	m.group = group
	return true, c.rewrite(v, cut, m, defaults)
}
