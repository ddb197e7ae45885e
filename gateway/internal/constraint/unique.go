package constraint

import (
	"context"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
)

// Collisions fails if one of the transaction's staged rows shares a unique key with another row.
func (k UniqueKeys) Collisions(ctx context.Context, query QueryFunc, read Read, table *catalog.Table) error {
	return k.each(table, func(x catalog.Index, keys *Keys) error {
		root, err := collisionQuery(table, x, keys)
		if root != nil {
			err = query(ctx, root, read, func(b *columnar.Batch) error {
				found, err := batchutil.Compact(b)
				if err != nil || found.Len == 0 {
					return err
				}
				return collisionOf(table, x, found)
			})
		}
		return err
	})
}

// Taken fails if the listed values of a write repeat, or if a row has one of them already.
func (k UniqueKeys) Taken(ctx context.Context, query QueryFunc, read Read, table *catalog.Table) error {
	return k.each(table, func(x catalog.Index, keys *Keys) error {
		written := map[string]bool{}
		for _, key := range keys.Encoded() {
			if written[string(key)] {
				return Violation(table, x, key)
			}
			written[string(key)] = true
		}
		columns := table.Ordinals(x.Columns)
		root, err := Lookup(table, columns, columns, keys)
		if root != nil {
			var key []byte
			err = query(ctx, root, read, func(b *columnar.Batch) error {
				return batchutil.EachRow(b, func(row int) error {
					if key = catalog.AppendKey(key[:0], b.Cols, row); written[string(key)] {
						return Violation(table, x, key)
					}
					return nil
				})
			})
		}
		return err
	})
}
