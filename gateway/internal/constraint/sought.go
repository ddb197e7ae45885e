package constraint

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/internal/exec/indexkey"
	"skein/planner"
)

// seeking returns a Read whose scans may skip the rows that have none of some values in a unique index.
func (r Read) seeking(x *indexkey.Key, hashes []uint64) Read {
	if len(hashes) > 0 {
		r.Sought = &pb.SoughtKeys{TableId: uint64(x.Table.ID), Index: indexkey.Name(x.Index), Hashes: hashes}
	}
	return r
}

// hashesIn returns the hashes of listed values. It returns nil for a single one, which a filter finds as fast, and if
// the key's types have changed since they were written.
func (k *Keys) hashesIn(x *indexkey.Key) []uint64 {
	if k.rows < 2 {
		return nil
	}
	sameType := func(v *columnar.Vector, part planner.Expr) bool {
		return arrow.TypeEqual(v.Type, catalog.PhysicalType(part.Type()))
	}
	for _, b := range k.batches {
		if !slices.EqualFunc(b.Cols, x.Parts, sameType) {
			return nil
		}
	}
	return appendHashes(nil, k.batches...)
}

// keyScan reads the columns of a key, and the row ids.
func keyScan(x *indexkey.Key) planner.Node {
	return scanOf(x.Table, slices.Concat(x.Columns, []int{planner.RowIDColumn}))
}

// readValues adds the values of some rows of keyScan to keys, and returns keys. With more than most values, it returns Many.
func readValues(ctx context.Context, query QueryFunc, read Read, x *indexkey.Key, rows planner.Node, keys *Keys, most int) (*Keys, error) {
	parts, n := firstColumns(len(x.Parts)), 0
	root := &planner.Limit{Input: WithoutNulls(valuesOf(x, rows), parts), Limit: int64(most) + 1}
	err := query(ctx, root, read, func(b *columnar.Batch) error {
		n += b.Rows()
		keys.Add(b, parts)
		return nil
	})
	if n > most {
		return Many(), err
	}
	return keys, err
}
