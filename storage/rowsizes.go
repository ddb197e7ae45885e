package storage

import (
	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/compaction"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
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

// weighedChunkBytes is the chunk size from which the sizes of a column's rows are measured individually.
const weighedChunkBytes = 64 << 10

// weighDeleted updates Meta.Garbage for the segments whose deleted rows may hold a large share of the bytes. The caller
// holds c.mu.
func (c *compactor) weighDeleted(stop <-chan struct{}, old uint64) error {
	t := c.tablet
	v, table := t.views.current(), t.Table()
	r := t.store.reader(table, v)
	for _, s := range v.manifest {
		if kv.Stopped(stop) {
			break
		}
		rows, last := s.Deletes.TotalAt(old), s.Meta.Garbage
		if s.Dropped != 0 || isCold(s) || rows == last.Rows || rows*compaction.DeadShare > s.Meta.Rows {
			continue
		}
		if most := last.Bytes + float64(rows-last.Rows)*last.MaxRowBytes; last.Rows > 0 && most*compaction.DeadShare <= float64(s.Meta.ChunkBytes) {
			continue
		}
		s.Meta.Garbage = segment.Garbage{Rows: rows} // a damaged segment is not read again and again
		for col := range table.Columns {
			at := s.Meta.ColumnIndex(table.ColumnID(col))
			if at < 0 || s.Meta.Columns[at].Chunk.Size < weighedChunkBytes || columnar.Width(catalog.PhysicalType(table.Columns[col].Type)) > 0 {
				continue
			}
			t.store.yield()
			values, err := r.DecodeColumn(s.ID, s.Meta, col)
			if err != nil {
				return err
			}
			weighColumn(&s.Meta.Garbage, values, s.Meta.Columns[at].Chunk.Size, s.Deletes, old)
		}
	}
	return nil
}

// weighColumn adds to w the rows of one column that were deleted at or before old.
func weighColumn(w *segment.Garbage, v *columnar.Vector, encoded uint32, deletes *manifest.DeleteBitmap, old uint64) {
	var dead, widest int64
	for row := range v.Len {
		widest = max(widest, flatRange(v, row, row+1))
	}
	deletes.Each(func(d manifest.Tombstone) {
		if d.TS <= old {
			dead += flatRange(v, int(d.Row), int(d.Row)+1)
		}
	})
	scale := float64(encoded) / float64(max(flatSize(v), 1))
	w.Bytes, w.MaxRowBytes = w.Bytes+float64(dead)*scale, w.MaxRowBytes+float64(widest)*scale
}

// flatPrefix is the flatSize of the first rows of several columns.
func flatPrefix(columns []*columnar.Vector, rows int) (size int64) {
	for _, v := range columns {
		size += flatRange(v, 0, rows)
	}
	return size
}

// noteDecoded returns the flatSize of whole columns of a segment, and records it for the choice of later merges.
func noteDecoded(m *segment.Meta, columns []*columnar.Vector) int64 {
	size := flatPrefix(columns, m.Rows)
	m.DecodedBytes.Store(max(size, m.DecodedBytes.Load()))
	return size
}
