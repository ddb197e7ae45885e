package txn

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/gateway/internal/batchutil"
	"skein/internal/base/batchsize"
	"skein/planner"
)

// A query gets a few buffered rows with its start request, so that a transaction reads its own writes without a log
// entry. Such rows have no lasting ids. A scan that returns row ids, as that of an UPDATE does, has them staged instead,
// unless its statement can use TakeBuffered.

// A query carries about sentBytes of buffered rows at most, for each of sentTables scans.
const sentBytes, sentTables = 16 << 10, 16

// buffersOf returns the layers of a table that have buffered rows.
func (s *WriteSet) buffersOf(table *catalog.Table) ([]*tableWrites, error) {
	all, err := s.inAnyLayout(table)
	return slices.DeleteFunc(all, func(w *tableWrites) bool { return w.rows == 0 }), err
}

// maySend reports whether a scan can get some buffers with its query.
func maySend(table *catalog.Table, scan *planner.Scan, buffers []*tableWrites) bool {
	rows, bytes := 0, int64(0)
	for _, w := range buffers {
		rows, bytes = rows+w.rows, bytes+w.bytes
	}
	return rows <= batchsize.SentRows && bytes <= sentBytes && !table.Draft && scan.Table.Version == table.Version &&
		!slices.ContainsFunc(scan.Projection, func(column int) bool { return column < 0 })
}

// encodeOrStage returns the buffered rows of a table by tablet. It stages them instead if they are too large after all.
func (s *WriteSet) encodeOrStage(ctx context.Context, table *catalog.Table) (map[catalog.TabletID][]byte, error) {
	layers, err := s.buffersOf(table)
	if len(layers) == 0 {
		return nil, err
	}
	var batches []*columnar.Batch
	for _, w := range layers {
		batches = append(batches, w.buffer...)
	}
	rows, err := batchutil.Concat(batches)
	if err != nil {
		return nil, err
	}
	ordinals := make([]int32, rows.Len)
	if table.Keyless() { // Every scan reads the last tablet, and an ordered scan reads it last.
		for row := range ordinals {
			ordinals[row] = int32(len(table.Tablets) - 1)
		}
	} else if len(table.Tablets) > 1 {
		router, err := catalog.NewRouter(table)
		if err == nil {
			ordinals, err = router.Route(rows.Cols, rows.Len, ordinals[:0])
		}
		if err != nil {
			return nil, err
		}
	}
	selected := map[int32][]int32{}
	for row, ordinal := range ordinals {
		selected[ordinal] = append(selected[ordinal], int32(row))
	}
	encoded, room := make(map[catalog.TabletID][]byte, len(selected)), 2*sentBytes
	for ordinal, sel := range selected {
		own := flightproto.EncodeRows(&columnar.Batch{Cols: rows.Cols, Len: rows.Len, Sel: sel}, room)
		if own == nil {
			return nil, s.flush(ctx, layers...)
		}
		encoded[table.Tablets[ordinal].ID], room = own, room-len(own)
	}
	return encoded, nil
}
