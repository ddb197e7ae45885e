package backup

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/internal/client"
	"skein/internal/metastore"
)

// keepsOrder reports whether a cluster returns the rows of a table in the order of their insertion.
func keepsOrder(cluster *metastore.MetaSnapshot, t *catalog.Table) bool {
	return len(cluster.Nodes) == 1 && t.Keyless()
}

// sortChunks puts chunks into the order of the table's tablets. After a split, that is not the order of their ids.
func sortChunks(ctx context.Context, c *client.Client, t *catalog.Table, chunks []chunk) error {
	place := func(k chunk) int {
		return slices.IndexFunc(t.Tablets, func(tablet catalog.Tablet) bool { return int64(tablet.ID) == k.tablet })
	}
	isNew := func(k chunk) bool { return place(k) < 0 }
	if slices.ContainsFunc(chunks, isNew) {
		now, err := dumpCatalog(ctx, c)
		if err != nil {
			return err
		}
		if t = now.Relation(t.ID); t == nil || slices.ContainsFunc(chunks, isNew) {
			return errTabletChanged
		}
	}
	slices.SortStableFunc(chunks, func(a, b chunk) int { return place(a) - place(b) })
	return nil
}
