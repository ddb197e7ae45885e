package storage

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// sortForTest replaces the manifest by one run that is sorted by a column, whatever compaction would choose. It keeps the
// deleted rows and all timestamps. The tablet must have no other writer.
func sortForTest(t testing.TB, tablet *Tablet, column, memberRows int) {
	t.Helper()
	v, table := tablet.views.pin(), tablet.Table()
	defer tablet.unpin(v)
	columns, ids, deleted, err := storedRowsOf(tablet.store.reader(table, v), v.manifest)
	if err != nil {
		t.Fatal(err)
	}
	keys, order := catalog.EncodeKeys(columns[column:column+1], len(ids)), make([]int32, len(ids))
	for i := range order {
		order[i] = int32(i)
	}
	slices.SortFunc(order, func(a, b int32) int {
		return cmp.Or(bytes.Compare(keys.Key(int(a)), keys.Key(int(b))), cmp.Compare(ids[a], ids[b]))
	})
	err = tablet.switchSegments(v, func(w *localWriter, next *segmentSet) (err error) {
		store := func(parts [][]byte) uint64 {
			w.local.lastSegment++
			for p, part := range parts {
				err = errors.Join(err, w.set(chunks.PartKey(localSegment|w.local.lastSegment, p), part))
			}
			return localSegment | w.local.lastSegment
		}
		for _, s := range w.local.manifest {
			err = errors.Join(err, w.delete(manifestKey(s.Key())))
			w.obsolete = append(w.obsolete, obsoleteSegment{id: s.ID, parts: s.Meta.Parts, meta: s.Meta, deletes: s.Deletes})
		}
		var b manifest.RunBuilder
		next.manifest, next.keys = nil, nil
		for rows := range slices.Chunk(order, memberRows) {
			s, stored := addTestMember(t, &b, table, columns, rows, ids, deleted)
			s.ID, s.Order = store(stored.Parts()), &manifest.Order{Key: []catalog.SortColumn{{Column: table.ColumnID(column)}}}
			next.manifest = append(next.manifest, s)
		}
		run, parts := b.Finish(manifest.CommitsByID(v.manifest))
		run.ID = store(parts)
		for _, s := range next.manifest {
			next.keys = next.keys.Add(s)
			err = errors.Join(err, w.set(manifestKey(s.Key()), s.Encode()))
			if s.Deletes != nil {
				err = errors.Join(err, w.set(deletesKey(s.ID), s.Deletes.Encode()))
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// storedRowsOf returns the columns, ids and delete timestamps of all rows of some entries.
func storedRowsOf(r *chunks.Reader, entries []*manifest.Entry) (columns []*columnar.Vector, ids []int64, deleted []uint64, err error) {
	for _, s := range entries {
		if ids, err = s.ReadIDs(r, ids, 0, s.Meta.Rows); err != nil {
			return nil, nil, nil, err
		}
		deleted = append(deleted, s.DeleteTimes()...)
	}
	for c, column := range r.Table().Columns {
		all, err := columnar.NewBuilder(catalog.PhysicalType(column.Type))
		for i := 0; i < len(entries) && err == nil; i++ {
			var v *columnar.Vector
			if v, err = r.DecodeColumn(entries[i].ID, entries[i].Meta, c); err == nil {
				err = all.AppendVector(v, nil)
			}
		}
		if err != nil {
			return nil, nil, nil, err
		}
		columns = append(columns, all.Finish())
	}
	return columns, ids, deleted, nil
}

func addTestMember(t testing.TB, b *manifest.RunBuilder, table *catalog.Table,
	columns []*columnar.Vector, rows []int32, ids []int64, deleted []uint64) (*manifest.Entry, *segment.Segment) {
	batch, own := &columnar.Batch{Len: len(rows)}, make([]int64, len(rows))
	for _, v := range columns {
		batch.Cols = append(batch.Cols, columnar.Gather(v, rows, nil))
	}
	var marks []manifest.Tombstone
	for i, row := range rows {
		if own[i] = ids[row]; deleted[row] != 0 {
			marks = append(marks, manifest.Tombstone{Row: uint32(i), TS: deleted[row]})
		}
	}
	encoded, err := segment.Encode(table, []*columnar.Batch{batch})
	if err != nil {
		t.Fatal(err)
	}
	s, stored, err := b.Add(encoded, own)
	if err != nil {
		t.Fatal(err)
	}
	s.Deletes = manifest.NewDeleteBitmap(len(rows), marks)
	return s, stored
}
