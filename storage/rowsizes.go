package storage

import (
	"skein/catalog"
	"skein/columnar"
)

// flatSize is the memory of a decoded column once its dictionary or constant is
// expanded.
func flatSize(v *columnar.Vector) int64 { return flatRange(v, 0, v.Len) }

// flatRange is flatSize of the rows [from, to).
func flatRange(v *columnar.Vector, from, to int) (size int64) {
	rows := int64(to - from)
	switch {
	case rows == 0:
		return 0
	case v.Const:
		return rows * int64(len(v.Data))
	case v.Dict != nil:
		for _, code := range v.Codes[from:to] {
			size += 4 + int64(v.Dict.Offsets[code+1]-v.Dict.Offsets[code])
		}
		return size
	case len(v.Offsets) == 0:
		size = rows * int64(len(v.Data)) / int64(v.Len)
	case len(v.Children) == 0:
		return 4*rows + int64(v.Offsets[to]-v.Offsets[from])
	default:
		size, from, to = 4*rows, int(v.Offsets[from]), int(v.Offsets[to])
	}
	for _, child := range v.Children {
		size += flatRange(child, from, to)
	}
	return size
}

// weighedChunkBytes is the size from which a column's rows are weighed one by one.
const weighedChunkBytes = 64 << 10

// deadWeight is what a segment's deleted rows take in its large columns of
// variable width. A few rows may hold most of the bytes, so their count does not
// tell whether a rewrite pays. Sizes are encoded bytes, estimated from decoded ones.
type deadWeight struct {
	rows   int // that were deleted at the weighing
	bytes  float64
	widest float64 // no row takes more
}

// weighDeleted updates the segments whose deleted rows may have become heavy. The
// caller holds compactMu.
func (t *Tablet) weighDeleted(stop <-chan struct{}) error {
	v, table, old := t.view.Load(), t.Table(), t.deletesStart()
	r := &chunkReader{store: t.store, table: table, tablet: t.id, space: v.space, instance: v.instance, read: t.store.view}
	for _, s := range v.manifest {
		if isStopped(stop) {
			break
		}
		rows, last := s.deletes.countAt(old, 0, s.meta.rows), s.meta.dead
		if s.dropped != 0 || rows == last.rows || rows*deadShare > s.meta.rows {
			continue
		}
		if most := last.bytes + float64(rows-last.rows)*last.widest; last.rows > 0 && most*deadShare <= float64(s.meta.bytes) {
			continue
		}
		s.meta.dead = deadWeight{rows: rows} // a damaged segment is not read again and again
		for col := range table.Columns {
			at := s.meta.find(table.ColumnID(col))
			if at < 0 || s.meta.columns[at].chunk.size < weighedChunkBytes || columnar.Width(catalog.PhysicalType(table.Columns[col].Type)) > 0 {
				continue
			}
			values, err := r.decodeColumn(s.id, s.meta, col)
			if err != nil {
				return err
			}
			s.meta.dead.add(values, s.meta.columns[at].chunk.size, s.deletes, old)
		}
	}
	return nil
}

// add weighs the rows of one column that were deleted at or before old.
func (w *deadWeight) add(v *columnar.Vector, encoded uint32, deletes *deleteMarks, old uint64) {
	var dead, widest int64
	for row := range v.Len {
		widest = max(widest, flatRange(v, row, row+1))
	}
	deletes.each(func(d deleteMark) {
		if d.ts <= old {
			dead += flatRange(v, int(d.row), int(d.row)+1)
		}
	})
	scale := float64(encoded) / float64(max(flatSize(v), 1))
	w.bytes, w.widest = w.bytes+float64(dead)*scale, w.widest+float64(widest)*scale
}
