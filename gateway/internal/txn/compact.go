package txn

import (
	"context"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/constraint"
	"skein/internal/base/batchsize"
	"skein/planner"
)

// A statement that reads its transaction's writes stages a subtransaction, and every later query
// pays for each of them. Compaction replaces many small ones by one with their live rows.
const (
	// smallRows is the size below which a subtransaction counts as small in a tablet.
	smallRows = 1024
)

// Compact runs inside Write, while no Writer is open. It compacts the layers of the last level.
func (t *Transaction) Compact(ctx context.Context) {
	for _, writes := range t.lastLayers() {
		t.compact(ctx, writes, batchsize.SmallSubtransactions)
	}
}

// compact takes the tablets in which a layer has at least so many small subtransactions. It changes
// the ids of the rows that it moves, so the layer must be the last of its stack. A failure leaves the
// layer as it was.
func (t *Transaction) compact(ctx context.Context, writes *tableWrites, least int) {
	t.mu.Lock()
	alone := t.running <= 1 // A running query may still have to open the old subtransactions.
	t.mu.Unlock()
	for id, tablet := range writes.tablets {
		if !alone || len(tablet.small) < least {
			continue
		}
		if err := t.compactTablet(ctx, writes, id); err != nil {
			tablet.small = nil // They are not tried again.
			t.manager.log.Info("compacting the writes of a transaction failed", "txn", t.id, "tablet", id, "err", err)
		}
	}
}

func (t *Transaction) compactTablet(ctx context.Context, writes *tableWrites, id catalog.TabletID) error {
	table, err := t.latest(writes.table)
	if err != nil {
		return err
	}
	scan := &planner.Scan{Table: table, Alias: table.Name}
	for at := range table.Columns {
		scan.Projection = append(scan.Projection, at)
	}
	scan.Projection = append(scan.Projection, planner.RowIDColumn)
	tablet, width := writes.tablets[id], len(table.Columns)
	merged := newLayer(table, writes.level)
	var dead roaring64.Bitmap
	small := constraint.Read{Validation: &pb.Uncommitted{TabletId: uint64(id), Subtransactions: tablet.small}}
	err = t.manager.checker.Query(ctx, constraint.OwnRows(scan), small, func(b *columnar.Batch) error {
		b, err := batchutil.Compact(b)
		if err != nil {
			return err
		}
		live := &columnar.Batch{Cols: b.Cols[:width], Len: b.Len, Sel: []int32{}}
		for row, rowID := range columnar.Values[uint64](b.Cols[width])[:b.Len] {
			if tablet.deleted.Contains(rowID) {
				dead.Add(rowID)
			} else {
				live.Sel = append(live.Sel, int32(row))
			}
		}
		if len(live.Sel) == 0 {
			return nil
		}
		live = live.Clone()
		return t.buffer(merged, &tableWrites{buffer: []*columnar.Batch{live}, rows: live.Len, bytes: batchutil.VectorBytes(live.Cols)})
	})
	if err == nil {
		err = t.flush(ctx, merged)
	}
	if err != nil {
		t.drop(merged)
		return err
	}
	old := tablet.small
	tablet.staged = slices.DeleteFunc(tablet.staged, func(s *pb.Subtransaction) bool { return slices.Contains(old, s) })
	tablet.small = nil
	tablet.deleted.AndNot(&dead)
	writes.add(merged)
	t.drop(&tableWrites{tablets: map[catalog.TabletID]*tabletWrites{id: {staged: old}}})
	return nil
}
