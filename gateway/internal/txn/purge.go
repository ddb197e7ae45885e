package txn

import (
	"context"
	"maps"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/gateway/internal/stmtstate"
	"skein/internal/proto/lockmode"
)

// DeleteAvailable deletes rows in a transaction of its own, and returns their number. It never waits for a lock, and
// skips the rows that are locked, changed or deleted. No foreign key may reference the table. confirm is passed to
// twophase.Commit.
func (m *Manager) DeleteAvailable(ctx context.Context, table *catalog.Table, rows RowSet, confirm func(context.Context) error) (deleted int64, err error) {
	err = m.Implicit(ctx, stmtstate.None, false, func(ctx context.Context, env Env) error {
		t := env.Tx
		t.Locks.purges = true
		if err := t.Catalog.use(table); err != nil {
			return err
		}
		for _, id := range slices.Sorted(maps.Keys(rows)) {
			omitted := roaring64.New()
			if _, err := t.Locks.trySkipping(ctx, table, id, lockmode.Change, rows[id], roaring64.New(), omitted, omitted); err != nil {
				return err
			}
			if locked := roaring64.AndNot(rows[id], omitted); !locked.IsEmpty() {
				t.Writes.top(table).tablet(id).deleted.Or(locked)
				deleted += int64(locked.GetCardinality())
			}
		}
		t.confirm = confirm
		return nil
	})
	if err != nil {
		return 0, err
	}
	return deleted, nil
}
