package txn

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/tablewrite"
	"skein/internal/base/batchsize"
	"skein/planner"
)

// A statement that reads its transaction's writes stages a subtransaction, and every later query
// pays for each of them. Compaction replaces many small ones by one with their live rows.
const (
	// smallRows is the size below which a subtransaction counts as small in a tablet.
	smallRows = 1024
	// compactedTablets bounds the tablets that one query compacts.
	compactedTablets = 256
)

// Compact compacts the layers of the last level. No Writer may be open.
func (s *WriteSet) Compact(ctx context.Context) {
	for _, writes := range s.lastLayers() {
		s.compact(ctx, writes, batchsize.SmallSubtransactions)
	}
}

// compact compacts the tablets in which a layer has least or more small subtransactions. It changes the ids of the rows
// that it moves, so the layer must be the last of its stack. A failure leaves the layer unchanged.
func (s *WriteSet) compact(ctx context.Context, writes *tableWrites, least int) {
	alone := s.readers.alone() // A running query may still have to open the old subtransactions.
	var due []catalog.TabletID
	for id, tablet := range writes.tablets {
		if writes.table.Keyless() {
			tablet.keepLastSmall()
		}
		if alone && len(tablet.small) >= least {
			due = append(due, id)
		}
	}
	slices.Sort(due)
	// A query visits all tablets of the table, so it takes as many as are likely to fill one small write.
	for n := 1; len(due) > 0; {
		ids := due[:min(n, len(due))]
		fill, err := s.compactTablets(ctx, writes, ids)
		if err != nil {
			for _, id := range ids {
				writes.tablets[id].small = nil // They are not tried again.
			}
			s.log.Info("compacting the writes of a transaction failed", "txn", s.id, "tablets", ids, "err", err)
			fill = float64(len(ids))
		}
		due, n = due[len(ids):], max(min(int(float64(len(ids))/max(fill, 0.25)), compactedTablets), 1)
	}
}

// keepLastSmall exempts the small subtransactions before a large one from compaction, which would move their rows behind it.
func (t *tabletWrites) keepLastSmall() {
	n := 0
	for n < len(t.small) && t.small[len(t.small)-1-n] == t.staged[len(t.staged)-1-n] {
		n++
	}
	t.small = t.small[len(t.small)-n:]
}

// compactTablets compacts some tablets, and returns the size of the moved rows as a fraction of one small write.
func (s *WriteSet) compactTablets(ctx context.Context, writes *tableWrites, ids []catalog.TabletID) (fill float64, _ error) {
	table, err := s.store.latest(writes.table)
	if err != nil {
		return 0, err
	}
	scan := &planner.Scan{Table: table, Alias: table.Name}
	for at := range table.Columns {
		scan.Projection = append(scan.Projection, at)
	}
	scan.Projection = append(scan.Projection, planner.TabletColumn, planner.RowIDColumn)
	small := make([]*pb.Uncommitted, len(ids))
	for i, id := range ids {
		small[i] = &pb.Uncommitted{TabletId: uint64(id), Subtransactions: writes.tablets[id].small}
	}
	merged, dead, width := newLayer(table, writes.level), RowSet{}, len(table.Columns)
	err = s.store.read(ctx, scan, small, func(b *columnar.Batch) error {
		b, err := batchutil.Compact(b)
		if err != nil {
			return err
		}
		tablets, err := b.Cols[width].Flatten()
		if err != nil {
			return err
		}
		live, of := &columnar.Batch{Cols: b.Cols[:width], Len: b.Len, Sel: []int32{}}, columnar.Values[catalog.TabletID](tablets)
		for row, rowID := range columnar.Values[uint64](b.Cols[width+1])[:b.Len] {
			if writes.tablet(of[row]).deleted.Contains(rowID) {
				dead.Add(Row{of[row], rowID})
			} else {
				live.Sel = append(live.Sel, int32(row))
			}
		}
		if len(live.Sel) == 0 {
			return nil
		}
		live = live.Clone()
		return s.buffer(merged, &tableWrites{buffer: []*columnar.Batch{live}, rows: live.Len, bytes: batchutil.VectorBytes(live.Cols)})
	})
	fill = max(float64(merged.rows)/float64(batchsize.HeldRows), float64(merged.bytes)/tablewrite.HoldBytes)
	if err == nil {
		err = s.flush(ctx, merged)
	}
	if err != nil {
		s.drop(merged)
		return fill, err
	}
	replaced := newLayer(table, writes.level)
	for _, id := range ids {
		tablet := writes.tablets[id]
		tablet.staged = slices.DeleteFunc(tablet.staged, func(sub *pb.Subtransaction) bool { return slices.Contains(tablet.small, sub) })
		replaced.tablet(id).staged, tablet.small = tablet.small, nil
		tablet.deleted.AndNot(dead.of(id))
	}
	writes.add(merged)
	s.drop(replaced)
	return fill, nil
}
