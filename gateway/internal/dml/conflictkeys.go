package dml

import (
	"context"

	"skein/catalog"
	"skein/internal/exec/indexkey"
	"skein/sql"
)

// conflictColumns returns the column ordinals of the plain keys that are the arbiters of an INSERT's ON CONFLICT.
func conflictColumns(b *sql.Insert) [][]int {
	if b.Conflict.OnPrimaryKey() && len(b.Table.PrimaryKey) > 0 {
		return [][]int{b.Table.PrimaryKey}
	}
	return b.Conflict.Keys
}

// canConflict reports whether an INSERT has ON CONFLICT with at least one arbiter key.
func canConflict(b *sql.Insert) bool {
	return b.Conflict != nil && len(conflictColumns(b))+len(b.Conflict.Computed) > 0
}

// uniqueKeys returns plain keys and those of computed indexes in one list.
func uniqueKeys(ctx context.Context, t *catalog.Table, plain [][]int, computed []catalog.Index) (keys []*indexkey.Key, err error) {
	for _, ordinals := range plain {
		keys = append(keys, indexkey.OfColumns(t, ordinals))
	}
	for _, x := range computed {
		key, err := indexkey.Of(ctx, t, x)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return keys, nil
}
