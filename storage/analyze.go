package storage

import (
	"context"
	"fmt"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/hll"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Analyze rebuilds the statistics from the live rows. The statistics that writes maintain
// still count deleted rows and may ignore small segments. Only a large tablet saves the new sketches.
func (t *Tablet) Analyze(ctx context.Context) error {
	t.compactor.mu.Lock() // keeps the segments of the view readable
	defer t.compactor.mu.Unlock()
	if err := t.Err(); err != nil {
		return err
	}
	v, table := t.views.current(), t.Table()
	r := t.store.reader(table, v)
	fresh := &sketches{seen: map[uint64]bool{}, columns: map[int]*columnSketch{}}
	live := map[uint64]*segment.Meta{}
	for _, seg := range v.manifest {
		t.store.yield()
		err := ctx.Err()
		rows := seg.LiveRows()
		switch {
		case err != nil || rows == 0:
		case rows == seg.Meta.Rows && seg.Meta.Sketches.Size > 0:
			err = fresh.add(r, seg)
		default:
			live[seg.ID], err = fresh.addRows(r, table, seg)
		}
		if err != nil {
			return fmt.Errorf("analyzing tablet %d: %w", t.id, err)
		}
		if rows > 0 {
			fresh.seen[seg.ID] = true
			fresh.rows += uint64(rows)
		}
	}
	k := &t.sketches
	k.mu.Lock()
	defer k.mu.Unlock()
	k.instance, k.seen, k.rows, k.columns, k.summary, k.live = v.instance, fresh.seen, fresh.rows, fresh.columns, nil, live
	k.analyses.Add(1)
	k.outdated.Store(len(v.manifest) >= savedTogether)
	return nil
}

// addRows adds the live rows of one segment, a column at a time, and describes them.
func (k *sketches) addRows(r *chunks.Reader, table *catalog.Table, seg *manifest.Entry) (*segment.Meta, error) {
	var sel []int32
	if seg.LiveRows() < seg.Meta.Rows {
		sel = make([]int32, 0, seg.LiveRows())
		for row, deleted := range seg.DeleteTimes() {
			if deleted == 0 {
				sel = append(sel, int32(row))
			}
		}
	}
	live := &segment.Meta{Rows: seg.LiveRows(), Columns: make([]segment.ColumnMeta, len(seg.Meta.Columns))}
	r.PrefetchChunks(seg.Meta)
	for at := range seg.Meta.Columns {
		id := seg.Meta.Columns[at].ID
		ordinal := table.ColumnByID(id)
		if ordinal < 0 {
			live.Columns[at] = segment.ColumnMeta{ID: id, Nulls: seg.Meta.Columns[at].Nulls, Zone: seg.Meta.Columns[at].Zone}
			continue
		}
		cols, err := r.DecodeColumns(seg.ID, seg.Meta, []int{ordinal})
		if err != nil {
			return nil, err
		}
		batch := &columnar.Batch{Len: seg.Meta.Rows, Cols: cols, Sel: sel}
		live.Columns[at], err = segment.Summarize(table.Columns[ordinal], batch, func(s *hll.Sketch, frequent []segment.FrequentValue) {
			k.merge(id, s, frequent)
		})
		if err != nil {
			return nil, err
		}
	}
	return live, nil
}
