package backup

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/cli/client"
	"skein/internal/metastore"
)

// keepsOrder reports whether a cluster returns the rows of a table in the order of their insertion.
func keepsOrder(cluster *metastore.MetaSnapshot, t *catalog.Table) bool {
	return len(cluster.Nodes) == 1 && t.Keyless()
}

// sortByTablet puts items into the order of the table's tablets. After a split, that is not the order of their ids.
func sortByTablet[T any](ctx context.Context, b *backup, c *client.Client, t *catalog.Table, items []T, tabletOf func(T) int64) (err error) {
	order := tabletIDs(t)
	place := func(item T) int { return slices.Index(order, tabletOf(item)) }
	isNew := func(item T) bool { return place(item) < 0 }
	if slices.ContainsFunc(items, isNew) {
		if order, err = b.currentTablets(ctx, c, t); err != nil {
			return err
		} else if slices.ContainsFunc(items, isNew) {
			return errTabletChanged
		}
	}
	slices.SortStableFunc(items, func(a, b T) int { return place(a) - place(b) })
	return nil
}

func tabletIDs(t *catalog.Table) (ids []int64) {
	for _, tablet := range t.Tablets {
		ids = append(ids, int64(tablet.ID))
	}
	return ids
}

// currentTablets returns the ids of the tablets that now have a table's rows, in order.
func (b *backup) currentTablets(ctx context.Context, c *client.Client, t *catalog.Table) (ids []int64, _ error) {
	now, err := dumpCatalog(ctx, c)
	if err != nil {
		return nil, err
	} else if current := now.Relation(t.ID); current != nil {
		return tabletIDs(current), nil
	}
	// A base backup also copies a table that has been dropped since. Only a scan shows its order.
	query := "SELECT tablet FROM (SELECT tablet, row_number() OVER () AS n FROM " + b.scanOf("stored_rows", t) + ") r GROUP BY 1 ORDER BY min(n)"
	err = eachBatch(ctx, c, query, func(batch arrow.RecordBatch) error {
		ids = append(ids, bigints(batch, 0)...)
		return nil
	})
	return ids, err
}
