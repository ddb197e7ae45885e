package ingest

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

// mayWrite checks INSERT on the columns that an ingest sends. Replacing a row sets all its columns but the
// primary key, also those that are not sent, and so takes UPDATE on each.
func mayWrite(access metastore.Access, t *catalog.Table, sent []int, replaces bool) error {
	if err := access.Columns(t, privilege.Insert, sent...); err != nil || !replaces {
		return err
	}
	var set []int
	for i, c := range t.Columns {
		if c.Generated == "" && !slices.Contains(t.PrimaryKey, i) {
			set = append(set, i)
		}
	}
	return access.Columns(t, privilege.Update, set...)
}
