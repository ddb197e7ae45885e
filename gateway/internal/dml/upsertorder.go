package dml

import (
	"cmp"
	"context"
	"slices"

	"skein/columnar"
	"skein/gateway/internal/batchutil"
)

// returnOrder holds the rows that an upsert has written, until RETURNING can have them in the order of
// the input. The upsert writes its inserts before its updates, but clients give the n-th returned row
// to the n-th object that they have sent.
type returnOrder struct {
	rows   []*columnar.Batch
	places []int32 // of each row in the input
}

// add copies rows. Place returns where the row at an index of the batch is in the input.
func (o *returnOrder) add(rows *columnar.Batch, place func(row int) int32) {
	o.rows = append(o.rows, rows.Clone())
	_ = batchutil.EachRow(rows, func(row int) error {
		o.places = append(o.places, place(row))
		return nil
	})
}

// flush passes the rows to emit in the order of their places, and forgets them.
func (o *returnOrder) flush(ctx context.Context, emit func(context.Context, *columnar.Batch) error) error {
	if len(o.places) == 0 {
		return nil
	}
	all, err := batchutil.Concat(o.rows)
	if err != nil {
		return err
	}
	order := make([]int32, len(o.places))
	for i := range order {
		order[i] = int32(i)
	}
	slices.SortFunc(order, func(a, b int32) int { return cmp.Compare(o.places[a], o.places[b]) })
	*o = returnOrder{}
	for part := range slices.Chunk(order, columnar.BatchRows) {
		sorted := &columnar.Batch{Len: len(part)}
		for _, column := range all.Cols {
			sorted.Cols = append(sorted.Cols, columnar.Gather(column, part, nil))
		}
		if err := emit(ctx, sorted); err != nil {
			return err
		}
	}
	return nil
}
