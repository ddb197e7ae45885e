package ddl

import (
	"context"

	"skein/catalog"
)

// AwaitWrites returns when the rows of a retired table are final, and visible at the gateway's clock. A
// write that was prepared before the table's end may commit after it.
func (e *Executor) AwaitWrites(ctx context.Context, retired *catalog.Table) error {
	t := *retired
	t.Lock = &catalog.WriteLock{Epoch: t.WriteEpoch}
	_, err := e.commits.Fence(ctx, &t)
	return err
}
