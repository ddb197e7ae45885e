package tablewrite

import (
	"context"
	"slices"

	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/constraint"
	"skein/planner"
)

// locksKeys reports whether the write must lock the values that it gives to unique indexes and foreign
// keys. No other transaction writes to a hidden table.
func (w *Writer) locksKeys() bool {
	named, ok := w.snap.Meta.TableNamed(w.table.Schema, w.table.Name)
	return !w.pending.Empty() && (w.isSubtransaction() || ok && named.ID == w.table.ID)
}

// defersListing reports whether the write calls listKeys only if other transactions have locked values of its keys. An
// autocommit write holds its locks only during the commit, so a lock on all values is harmless if it can be acquired
// without waiting.
func (w *Writer) defersListing() bool {
	return w.delegated() && !w.isSubtransaction() && w.rows > constraint.MaxListed
}

// listKeys reads the keys of the rows that workers have staged, which the gateway has not seen. Without
// them, the write would have to lock all values of its keys.
func (w *Writer) listKeys(ctx context.Context) error {
	if w.rows == 0 || w.rows > constraint.MaxHashed || !w.locksKeys() {
		return nil
	}
	staged := w.stagedRows()
	read := constraint.KeyColumns(w.table)
	scan := &planner.Scan{Table: w.table, Alias: w.table.Name, Projection: slices.Concat(read, []int{planner.RowIDColumn})}
	var listed constraint.Pending
	err := w.cfg.Checker.Queries(w.opts.State)(ctx, constraint.OwnRows(scan), constraint.Read{Validation: staged[0], Others: staged[1:]}, func(b *columnar.Batch) error {
		rows := &columnar.Batch{Cols: make([]*columnar.Vector, len(w.table.Columns)), Len: b.Len, Sel: b.Sel}
		for at, field := range w.Schema().Fields() {
			if i := slices.Index(read, at); i >= 0 {
				rows.Cols[at] = b.Cols[i]
			} else {
				rows.Cols[at] = columnar.NewNull(field.Type, b.Len)
			}
		}
		return listed.Note(ctx, w.cfg.Budget, w.table, rows, w.Assigns)
	})
	if err == nil {
		w.pending = listed
	}
	return err
}

// stagedRows names the staged rows of the write and of its subtransactions, for a query.
func (w *Writer) stagedRows() (staged []*pb.Uncommitted) {
	for _, p := range w.stagedParts() {
		subs := slices.Clone(p.absorbs)
		if n := p.result.GetSegments(); n > 0 {
			subs = append(subs, &pb.Subtransaction{Id: w.txn.id, Segments: n})
		}
		staged = append(staged, &pb.Uncommitted{TabletId: uint64(p.tablet), Subtransactions: subs})
	}
	return staged
}
