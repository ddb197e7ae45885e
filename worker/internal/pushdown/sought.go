package pushdown

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/internal/exec/indexkey"
	"skein/storage"
)

// Sought returns the values of a unique index that have some hashes. name is the index's indexkey.Name.
// It returns nil if the table has no such index, because a scan needs none.
func Sought(ctx context.Context, t *catalog.Table, name string, hashes []uint64) *storage.SoughtValues {
	at := slices.IndexFunc(t.Indexes, func(x catalog.Index) bool { return x.Unique && indexkey.Name(x) == name })
	if at < 0 {
		return nil
	}
	if x := t.Indexes[at]; !x.Computed() {
		return &storage.SoughtValues{Columns: x.Columns, Hashes: hashes}
	}
	key, err := indexkey.Of(ctx, t, t.Indexes[at])
	if err != nil {
		return nil
	}
	return &storage.SoughtValues{Computed: keyID(key.Tolerant()), Hashes: hashes}
}
