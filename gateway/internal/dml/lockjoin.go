package dml

import (
	"context"
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/txn"
	"skein/sql/bind"
)

// maxWindowedClaim bounds the rows that a join with SKIP LOCKED holds back between its passes. With a larger OFFSET and
// LIMIT, it makes one pass over all candidates.
const maxWindowedClaim = 1024

// joinClaim chooses and locks the result rows of a join with SKIP LOCKED.
//
// Like lockAvailable, it repeats the query with a growing limit. But row ids do not identify a result row of a join, so
// a pass cannot skip the rows of earlier passes. Only the last pass is emitted instead. It reserves places for the rows
// that earlier passes have locked, so that no claimed row is left out of the result.
type joinClaim struct {
	c        *change
	tables   []claimedTable
	missing  int64          // result rows that no pass has claimed yet
	claimed  map[string]int // how many result rows all passes have claimed, by their locked rows; nil with only one pass
	reserved map[string]int // those of earlier passes that this pass has yet to find
}

type claimedTable struct {
	bind.LockedTable
	keys keyColumns
	busy txn.RowSet // rows that could not be locked
	rows []txn.Row  // by position in the current batch
}

// lockAvailableJoined is lockRows for a join with SKIP LOCKED.
func lockAvailableJoined(ctx context.Context, c *change, b *bind.LockRows, emit coordinator.BatchFunc) error {
	j := &joinClaim{c: c, missing: math.MaxInt64 / 2}
	for _, t := range b.Tables() {
		j.tables = append(j.tables, claimedTable{LockedTable: t, keys: c.referencedKeys(t), busy: txn.RowSet{}})
	}
	offset, limit := b.Bounds()
	if limit == 0 {
		return nil
	} else if limit > 0 && limit < j.missing-offset {
		j.missing = offset + limit
	}
	if j.missing > maxWindowedClaim {
		_, err := j.pass(ctx, b, -1, emit)
		return err
	}
	j.claimed = map[string]int{}
	for window := j.missing + spareCandidates; ; window *= candidateGrowth {
		var held []*columnar.Batch
		last, err := j.pass(ctx, b, window, func(rows *columnar.Batch) error { held = append(held, rows.Clone()); return nil })
		for i := 0; last && err == nil && i < len(held); i++ {
			err = emit(held[i])
		}
		if last || err != nil {
			return err
		}
	}
}

// pass emits the claimed rows among the first window candidates. last is false if more candidates are needed.
func (j *joinClaim) pass(ctx context.Context, b *bind.LockRows, window int64, emit coordinator.BatchFunc) (last bool, err error) {
	offset, _ := b.Bounds()
	read := int64(0)
	j.reserved = maps.Clone(j.claimed)
	complete := func() bool { return j.missing == 0 && len(j.reserved) == 0 }
	err = j.c.query(ctx, b.Candidates(window), func(rows *columnar.Batch) error {
		if read += int64(rows.Rows()); complete() {
			return nil
		}
		positions, err := j.claim(ctx, rows)
		skipped := min(offset, int64(len(positions)))
		if offset -= skipped; err != nil || int(skipped) == len(positions) {
			return err
		}
		return emit(&columnar.Batch{Cols: rows.Cols[:b.Schema.NumFields()], Len: rows.Len, Sel: positions[skipped:]})
	})
	return complete() || read < window, err
}

// claim returns the positions of a batch's rows that belong to the result, in the batch's order.
func (j *joinClaim) claim(ctx context.Context, rows *columnar.Batch) (positions []int32, _ error) {
	for i := range j.tables {
		t := &j.tables[i]
		t.rows = slices.Grow(t.rows[:0], rows.Len)[:rows.Len]
		if err := txn.EachRow(rows, t.Column, func(at int, r txn.Row) { t.rows[at] = r }); err != nil {
			return nil, err
		}
	}
	var open []int32
	taken := make([]bool, rows.Len)
	_ = batchutil.EachRow(rows, func(at int) error {
		positions, taken[at] = append(positions, int32(at)), j.takeReserved(int32(at))
		if !taken[at] {
			open = append(open, int32(at))
		}
		return nil
	})
	for j.missing > 0 {
		if open = slices.DeleteFunc(open, func(at int32) bool { return taken[at] || j.isBusy(at) }); len(open) == 0 {
			break
		}
		locked, err := j.lockFirst(ctx, rows, open[:min(int64(len(open)), j.missing+spareCandidates)])
		if err != nil {
			return nil, err
		}
		j.missing -= int64(len(locked))
		for _, at := range locked {
			taken[at] = true
			if j.claimed != nil {
				j.claimed[j.lockedRows(at)]++
			}
		}
	}
	return slices.DeleteFunc(positions, func(at int32) bool { return !taken[at] }), nil
}

// lockFirst locks up to j.missing of some result rows, table by table, and returns their positions. The first position
// ends up either locked or busy. As in PostgreSQL, a row stays locked if its partner in a later table is busy.
func (j *joinClaim) lockFirst(ctx context.Context, rows *columnar.Batch, positions []int32) (_ []int32, err error) {
	for i := 0; i < len(j.tables) && len(positions) > 0 && err == nil; i++ {
		t, n := &j.tables[i], int(min(int64(len(positions)), j.missing))
		if t.SkipLocked {
			positions, err = t.lockFree(ctx, j.c, rows, positions, n)
			continue
		}
		positions = positions[:n]
		found := newFoundRows(t.LockedTable, t.keys)
		if err = found.add(&columnar.Batch{Cols: rows.Cols, Len: rows.Len, Sel: positions}); err == nil {
			err = found.lock(ctx, j.c.env.Tx)
		}
	}
	return positions, err
}

// lockFree locks the table's rows at the first n positions where they are free, and notes those that it skips.
func (t *claimedTable) lockFree(ctx context.Context, c *change, rows *columnar.Batch, positions []int32, n int) ([]int32, error) {
	candidates := make([]txn.Row, len(positions))
	for i, at := range positions {
		candidates[i] = t.rows[at]
	}
	locked, err := c.lockCandidates(ctx, t.LockedTable, t.keys, rows, candidates, slices.Clone(positions), n)
	for i, found := 0, 0; i < len(positions) && found < n; i++ {
		if found < len(locked) && locked[found] == positions[i] {
			found++
		} else {
			t.busy.Add(t.rows[positions[i]])
		}
	}
	return locked, err
}

func (j *joinClaim) isBusy(at int32) bool {
	return slices.ContainsFunc(j.tables, func(t claimedTable) bool { return t.busy.Has(t.rows[at]) })
}

// takeReserved reports whether an earlier pass has claimed a result row like this one, and uses its place up.
func (j *joinClaim) takeReserved(at int32) bool {
	if len(j.reserved) == 0 {
		return false
	}
	key := j.lockedRows(at)
	n := j.reserved[key]
	j.reserved[key]--
	if n <= 1 {
		delete(j.reserved, key)
	}
	return n > 0
}

// lockedRows encodes the rows that a result row locks.
func (j *joinClaim) lockedRows(at int32) string {
	var key []byte
	for i := range j.tables {
		row := j.tables[i].rows[at]
		key = binary.AppendUvarint(binary.AppendUvarint(key, uint64(row.Tablet)), row.ID)
	}
	return string(key)
}
