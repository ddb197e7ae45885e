package constraint

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/internal/exec/indexkey"
	"skein/planner"
)

// Remaining returns the values that the transaction's own rows still have.
func (k UniqueKeys) Remaining(ctx context.Context, query QueryFunc, read Read, table *catalog.Table) (UniqueKeys, error) {
	out := UniqueKeys{}
	err := k.each(ctx, table, func(x *indexkey.Key, keys *Keys) (err error) {
		out[indexkey.Name(x.Index)], err = keys.remaining(ctx, query, read, x)
		return err
	})
	return out, err
}

// Remaining restricts a check of new children to the keys that the transaction's own rows still have.
func (c ReferenceCheck) Remaining(ctx context.Context, query QueryFunc, read Read) (_ ReferenceCheck, err error) {
	c.Keys, err = c.Keys.remaining(ctx, query, read, indexkey.OfColumns(c.Child, c.ChildOrdinals()))
	return c, err
}

func (k *Keys) remaining(ctx context.Context, query QueryFunc, read Read, x *indexkey.Key) (_ *Keys, err error) {
	out, projection := &Keys{}, slices.Concat(x.Columns, []int{planner.RowIDColumn})
	rows := scanOf(x.Table, projection)
	if k.Listed() {
		if rows, err = lookup(x, projection, k); rows == nil {
			return out, err
		}
	}
	hashes, all := k.Hashes()
	seen := make([]bool, len(hashes))
	var value []byte
	err = query(ctx, WithoutNulls(valuesOf(x, OwnRows(rows)), firstColumns(len(x.Parts))), read, func(b *columnar.Batch) error {
		kept := &columnar.Batch{Cols: b.Cols[:len(x.Parts)], Len: b.Len}
		_ = batchutil.EachRow(b, func(row int) error {
			if !all {
				value = catalog.AppendKey(value[:0], kept.Cols, row)
				at, found := slices.BinarySearch(hashes, Hash(value))
				if !found || seen[at] {
					return nil
				}
				seen[at] = true
			}
			kept.Sel = append(kept.Sel, int32(row))
			return nil
		})
		if kept.Sel != nil {
			out.addValues(kept)
		}
		return nil
	})
	return out, err
}
