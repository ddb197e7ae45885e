package dml

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/txn"
	"skein/internal/types/datum"
)

// updateOrInsert runs DO UPDATE for rows whose stored rows are known.
//
// It takes them in pieces without a repeated key. A row that repeats a key thus finds whether the first one has affected it.
func (u *upsert) updateOrInsert(ctx context.Context, incoming *columnar.Batch, m *matching) error {
	inPiece := make([]bool, m.values.len())
	var fresh, conflicting []int32
	for row := 0; row < incoming.Len; {
		fresh, conflicting = fresh[:0], conflicting[:0]
		for end := min(row+upsertPieceRows, incoming.Len); row < end; row++ {
			if m.isAffected(row) {
				return u.secondTime()
			}
			if m.storedRow(row) == none {
				u.markAffecting(m, row)
				fresh = append(fresh, int32(row))
				continue
			}
			if inPiece[m.valueOf[row]] {
				break
			}
			inPiece[m.valueOf[row]], conflicting = true, append(conflicting, int32(row))
		}
		if err := u.writePiece(ctx, incoming, m, fresh, conflicting); err != nil {
			return err
		}
		for _, row := range conflicting {
			inPiece[m.valueOf[row]] = false
		}
	}
	return nil
}

// secondTime returns the error for a row whose key the statement has affected already.
func (u *upsert) secondTime() error {
	if u.later {
		return errSetsOverlap
	}
	return errSecondTime()
}

// writePiece inserts some incoming rows, and lets others update their stored rows.
func (u *upsert) writePiece(ctx context.Context, incoming *columnar.Batch, m *matching, fresh, conflicting []int32) error {
	if len(fresh) > 0 {
		rows := gatherRows(u.tableColumns(incoming), fresh)
		u.noteReturned(rows, fresh)
		if err := u.c.write(ctx, rows, nil); err != nil {
			return err
		}
	}
	if len(conflicting) > 0 {
		if err := u.update(ctx, incoming, m, conflicting); err != nil {
			return err
		}
	}
	return cmp.Or(u.returned.flush(ctx, u.c.returnStored), ctx.Err())
}

// update applies WHERE and SET to the stored rows that some incoming rows conflict with.
func (u *upsert) update(ctx context.Context, incoming *columnar.Batch, m *matching, conflicting []int32) error {
	at := make([]int32, len(conflicting))
	for i, row := range conflicting {
		at[i] = m.storedRow(int(row))
	}
	stored := gatherRows(m.stored, at)
	rejected, err := u.assign(ctx, stored, gatherRows(incoming, conflicting), u.kept, func(rows *columnar.Batch) error {
		updated := make([]int32, 0, rows.Rows())
		_ = batchutil.EachRow(rows, func(i int) error {
			u.markAffecting(m, int(conflicting[i]))
			updated = append(updated, int32(i))
			return nil
		})
		u.noteReturned(rows, conflicting)
		return u.replace(ctx, stored, rows, updated)
	})
	if err != nil {
		return err
	}
	return u.noteUnchanged(stored, rejected)
}

// assign applies WHERE and SET to pairs of existing and incoming rows, which are dense. emit gets the new rows, at the
// positions of their pairs. The result has the positions that have failed WHERE. The kept columns must not change.
func (u *upsert) assign(ctx context.Context, existing, incoming *columnar.Batch, kept []int, emit coordinator.BatchFunc) (rejected []int32, err error) {
	both := &columnar.Batch{Cols: slices.Concat(existing.Cols[:len(u.table.Columns)], incoming.Cols), Len: existing.Len}
	if err := u.visible.Stored(ctx, both); err != nil {
		return nil, err
	}
	if u.where != nil {
		both.Sel, rejected, err = u.filter(ctx, both)
		if err != nil || len(both.Sel) == 0 {
			return rejected, err
		}
	}
	if err := u.stored.Stored(ctx, both); err != nil {
		return nil, err
	}
	return rejected, exec.EvalInPieces(ctx, u.c.executor.budget, u.set, both, func(rows *columnar.Batch) error {
		if err := u.updated.New(ctx, rows); err != nil {
			return err
		}
		if err := checkKept(existing, rows, kept); err != nil {
			return err
		}
		return emit(rows)
	})
}

// checkKept fails with errSetsOverlap if a new row differs in some columns from the old one at its position.
func checkKept(old, rows *columnar.Batch, columns []int) error {
	var before, after []byte
	for _, at := range columns {
		err := batchutil.EachRow(rows, func(row int) error {
			before, after = datum.Pack(before[:0], old.Cols[at], row), datum.Pack(after[:0], rows.Cols[at], row)
			if !bytes.Equal(before, after) {
				return errSetsOverlap
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// filter divides rows by the condition of DO UPDATE.
func (u *upsert) filter(ctx context.Context, both *columnar.Batch) (passed, rejected []int32, err error) {
	err = exec.EvalInPieces(ctx, u.c.executor.budget, []*exec.Evaluator{u.where}, both, func(b *columnar.Batch) error {
		holds, err := b.Cols[0].Flatten()
		if err != nil {
			return err
		}
		return batchutil.EachRow(b, func(row int) error {
			if !holds.IsNull(row) && holds.Data[row] != 0 {
				passed = append(passed, int32(row))
			} else {
				rejected = append(rejected, int32(row))
			}
			return nil
		})
	})
	return passed, rejected, err
}

// replace replaces the stored rows at some positions by the new rows at the same positions.
func (u *upsert) replace(ctx context.Context, stored, rows *columnar.Batch, positions []int32) error {
	old := constraint.Columns(stored, slices.Concat(u.merger.foreignKeys, u.merger.referenced))
	located := &columnar.Batch{Cols: slices.Concat(stored.Cols[len(u.table.Columns):], rows.Cols, old), Len: rows.Len}
	return u.merger.apply(ctx, located, &rowActions{removed: positions, written: positions, updated: positions})
}

// noteUnchanged records the stored rows at some positions as having failed the condition of DO UPDATE.
func (u *upsert) noteUnchanged(stored *columnar.Batch, positions []int32) error {
	if len(positions) == 0 {
		return nil
	}
	rows := &columnar.Batch{Cols: stored.Cols, Len: stored.Len, Sel: positions}
	return txn.EachRow(rows, len(u.table.Columns), func(_ int, r txn.Row) { u.unchanged.Add(r) })
}

// noteReturned keeps written rows for RETURNING. places has the incoming row of each position in the batch.
func (u *upsert) noteReturned(rows *columnar.Batch, places []int32) {
	if u.c.result != nil {
		u.returned.add(rows, places)
	}
}

// gatherRows copies some rows of a batch, in any order.
func gatherRows(b *columnar.Batch, rows []int32) *columnar.Batch {
	out := &columnar.Batch{Cols: make([]*columnar.Vector, len(b.Cols)), Len: len(rows)}
	for i, v := range b.Cols {
		out.Cols[i] = columnar.Gather(v, rows, nil)
	}
	return out
}
