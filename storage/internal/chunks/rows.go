package chunks

import (
	"skein/columnar"
	"skein/storage/internal/segment"
)

// DecodeRows returns the rows [from, to) of a column, as one vector for each batch that they touch. It decodes only their
// blocks, and adds nothing to the cache.
func (r *Reader) DecodeRows(id uint64, meta *segment.Meta, col, from, to int) (pieces []*columnar.Vector, err error) {
	var (
		source Source
		cursor Cursor
	)
	scan := Scan{Cache: &r.store.Cache().NewScans(1, 0)[0], Once: true}
	if err := source.Open(r, id, meta, col, &scan, SomeBlocks, uncounted{}); err != nil {
		return nil, err
	}
	defer source.Close()
	for from < to {
		end := min(to, from-from%columnar.BatchRows+columnar.BatchRows)
		cursor.Move(&source, from, end)
		if err := cursor.Fill(nil); err != nil {
			return nil, err
		}
		pieces, from = append(pieces, cursor.Detach()), end
	}
	return pieces, nil
}

// uncounted is the Holder of a caller that has reserved its memory.
type uncounted struct{}

func (uncounted) Hold(int64) {}
