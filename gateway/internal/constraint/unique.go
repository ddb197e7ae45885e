package constraint

import (
	"context"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/internal/exec/indexkey"
)

// Collisions fails if one of the transaction's staged rows shares a unique key with another row.
func (k UniqueKeys) Collisions(ctx context.Context, query QueryFunc, read Read, table *catalog.Table) error {
	return k.each(ctx, table, func(x *indexkey.Key, keys *Keys) error { return collisionsIn(ctx, query, read, x, keys) })
}

// collisionsIn is Collisions for one index.
func collisionsIn(ctx context.Context, query QueryFunc, read Read, x *indexkey.Key, keys *Keys) (err error) {
	if !keys.Listed() { // The stored hashes may be from before a change of the key's types.
		if keys, err = readValues(ctx, query, read, x, OwnRows(keyScan(x)), &Keys{many: true}, MaxHashed); err != nil {
			return err
		}
	}
	return collisionsAmong(ctx, query, read, x, keys)
}

// collisionsAmong fails if a row of the transaction shares one of some values with another row.
func collisionsAmong(ctx context.Context, query QueryFunc, read Read, x *indexkey.Key, values *Keys) error {
	hashes := values.hashes
	if values.Listed() {
		hashes = values.hashesIn(x)
	} else if len(hashes) == 0 && !values.all {
		return nil
	}
	root, err := collisionQuery(x, values)
	if root == nil {
		return err
	}
	return query(ctx, root, read.seeking(x, hashes), func(b *columnar.Batch) error {
		found, err := batchutil.Compact(b)
		if err != nil || found.Len == 0 {
			return err
		}
		return collisionOf(x, found)
	})
}

// Taken fails if the listed values of a write contain a duplicate, or if an existing row has one of them.
func (k UniqueKeys) Taken(ctx context.Context, query QueryFunc, read Read, table *catalog.Table) error {
	return k.each(ctx, table, func(x *indexkey.Key, keys *Keys) error {
		written := map[string]bool{}
		for _, key := range keys.Encoded() {
			if written[string(key)] {
				return violation(x, key)
			}
			written[string(key)] = true
		}
		root, err := lookup(x, x.Columns, keys)
		if root != nil {
			var key []byte
			err = query(ctx, valuesOf(x, root), read.seeking(x, keys.hashesIn(x)), func(b *columnar.Batch) error {
				return batchutil.EachRow(b, func(row int) error {
					if key = catalog.AppendKey(key[:0], b.Cols, row); written[string(key)] {
						return blockedBy(violation(x, key), x, b, row)
					}
					return nil
				})
			})
		}
		return err
	})
}
