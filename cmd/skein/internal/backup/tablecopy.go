package backup

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/internal/cli/client"
)

// tableCopy backs up one table by the origins of its rows. It reads only the rows that no intact file has.
type tableCopy struct {
	*backup
	client *client.Client
	proof  *proof
	table  *catalog.Table
	shape  string
	taken  time.Time // of the backup
	// inOrder says that a restore must keep the order of the rows.
	inOrder bool

	listed atomic.Bool // whether any tablet's ids were read
	marks  tabletMarks // of the current run
}

// run fills the table's entry in the manifest. It may be repeated after an error.
func (tc *tableCopy) run(ctx context.Context, into *rows, last *inventory) error {
	parts, kept, err := tc.takeInventory(ctx, last)
	if err != nil {
		return err
	}
	if tc.inOrder {
		parts, err = tc.orderParts(ctx, parts)
	} else {
		slices.SortFunc(parts, byOrigin)
	}
	if err == nil && tc.listed.Load() {
		err = tc.proof.advance(ctx, tc.client)
	}
	if err != nil {
		return err
	}
	chunks := chunksOf(parts)
	tc.marks, err = tc.markTablets(ctx, chunks, kept)
	if err != nil {
		return err
	}
	files := make([][]file, len(chunks))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(tc.Jobs)
	for i, k := range chunks {
		group.Go(func() (err error) {
			files[i], err = tc.filesFor(ctx, k)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	into.Files = append([]file{}, slices.Concat(files...)...)
	into.Inventory = &inventory{Mark: tc.proof.own, TabletMarks: tc.marks.all(), Snapshot: tc.proof.snapshot, Shape: tc.shape, Parts: parts}
	return nil
}

// lastInventory returns the table's inventory in the last backup, if that still holds. Otherwise it notes why all rows are read.
func (tc *tableCopy) lastInventory() *inventory {
	last := tc.known.tables[tc.table.ID]
	switch {
	case last == nil || len(last.Files) == 0:
	case last.Inventory == nil:
		tc.note("all rows are copied again, because the last backup has no row ids: it is of an earlier release, or older than the end of the upgrade")
	case !tc.proof.holds(last.Inventory.Mark):
		tc.note("all rows are copied again, because the cluster does not remember the last backup, as after a recovery or a return to an older copy of its disks")
	case last.Inventory.Shape != tc.shape && tc.Keys.Encrypts():
		tc.note("%s is copied again, because its columns or its sort key have changed, or the cluster's signing key", described(tc.table))
	case last.Inventory.Shape != tc.shape:
		tc.note("%s is copied again, because its columns or its sort key have changed", described(tc.table))
	default:
		return last.Inventory
	}
	return nil
}
