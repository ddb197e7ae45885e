package backup

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/catalog"
	"skein/internal/cli/client"
	"skein/internal/metastore"
)

// keepsOrder reports whether a cluster returns the rows of a table in the order of their insertion.
func keepsOrder(cluster *metastore.MetaSnapshot, t *catalog.Table) bool {
	return len(cluster.Nodes) == 1 && t.Keyless()
}

// sortChunks puts chunks into the order of the table's tablets. After a split, that is not the order of their ids.
func (b *backup) sortChunks(ctx context.Context, c *client.Client, t *catalog.Table, chunks []chunk) (err error) {
	order := tabletIDs(t)
	place := func(k chunk) int { return slices.Index(order, k.tablet) }
	isNew := func(k chunk) bool { return place(k) < 0 }
	if slices.ContainsFunc(chunks, isNew) {
		if order, err = b.currentTablets(ctx, c, t); err != nil {
			return err
		} else if slices.ContainsFunc(chunks, isNew) {
			return errTabletChanged
		}
	}
	slices.SortStableFunc(chunks, func(a, b chunk) int { return place(a) - place(b) })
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
	r, err := c.Run(ctx, "SELECT tablet FROM (SELECT tablet, row_number() OVER () AS n FROM "+b.storedRows(t)+") r GROUP BY 1 ORDER BY min(n)")
	if err != nil {
		return nil, err
	}
	defer r.Close()
	for {
		batch, err := r.Next()
		if batch == nil {
			return ids, err
		}
		ids = append(ids, batch.Column(0).(*array.Int64).Int64Values()...)
	}
}
