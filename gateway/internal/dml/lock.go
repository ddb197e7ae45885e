package dml

import (
	"context"
	"errors"
	"math"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/txn"
	"skein/internal/proto/lockmode"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
)

const (
	// spareCandidates is how many rows beyond its LIMIT a query with SKIP LOCKED reads at first.
	spareCandidates = 64
	// candidateGrowth is the factor by which it reads more, when too few of them were free.
	candidateGrowth = 8
)

// Lock runs a SELECT with a locking clause. Its rows are the Returning of the result.
func (e *Executor) Lock(ctx context.Context, env txn.Env, r Request) (Result, error) {
	return e.changeRows(ctx, env, r, attemptLock)
}

// locksRows reports whether a statement or one of its steps has a locking clause.
func locksRows(statement sql.Bound) bool {
	if with, ok := statement.(*bind.ModifyingWith); ok {
		return slices.ContainsFunc(with.Steps, func(s bind.Step) bool { return locksRows(s.Statement) })
	}
	_, ok := statement.(*bind.LockRows)
	return ok
}

// lockedTables returns the tables of a locking query, and nil for any other statement.
func lockedTables(statement sql.Bound) (tables []*catalog.Table) {
	if lock, ok := statement.(*bind.LockRows); ok {
		for _, t := range lock.Tables() {
			tables = append(tables, t.Table)
		}
	}
	return tables
}

func attemptLock(ctx context.Context, c *change, sets [][]*planner.Literal) (Result, error) {
	result := c.newRowBuffer()
	err := c.eachSet(func(ctx context.Context, bound sql.Bound) error {
		return c.lockRows(ctx, bound.(*bind.LockRows), result.keep)
	})(ctx, sets)
	if err != nil {
		result.Close()
		return Result{}, err
	}
	c.uncounted = -result.rows
	return Result{Rows: result.rows, Returning: result}, nil
}

// lockRows runs a query in the statement's transaction, and locks the rows that it emits.
func (c *change) lockRows(ctx context.Context, b *bind.LockRows, emit coordinator.BatchFunc) error {
	switch {
	case b.SkipLocked && b.Joins:
		return lockAvailableJoined(ctx, c, b, emit)
	case b.SkipLocked:
		return c.lockAvailable(ctx, b, emit)
	}
	var tables []*foundRows
	for _, t := range b.Tables() {
		tables = append(tables, newFoundRows(t, c.referencedKeys(t)))
	}
	err := c.query(ctx, b.Source, func(rows *columnar.Batch) error {
		for _, found := range tables {
			if err := found.add(rows); err != nil {
				return err
			}
		}
		return emit(&columnar.Batch{Cols: rows.Cols[:b.Schema.NumFields()], Len: rows.Len, Sel: rows.Sel})
	})
	for i := 0; i < len(tables) && err == nil; i++ {
		err = tables[i].lock(ctx, c.env.Tx)
	}
	return err
}

// foundRows collects the rows of one table that a query must lock, with their referenced values.
type foundRows struct {
	bind.LockedTable
	keys   keyColumns
	rows   txn.RowSet
	values constraint.ReferencedKeys
}

func newFoundRows(t bind.LockedTable, keys keyColumns) *foundRows {
	return &foundRows{t, keys, txn.RowSet{}, constraint.ReferencedKeys{}}
}

func (f *foundRows) add(rows *columnar.Batch) error {
	first := &columnar.Batch{Cols: rows.Cols, Len: rows.Len} // A join repeats rows, whose values must count only once.
	err := txn.EachRow(rows, f.Column, func(at int, r txn.Row) {
		if f.rows.Add(r) && len(f.keys) > 0 {
			first.Sel = append(first.Sel, int32(at))
		}
	})
	if first.Sel != nil {
		f.keys.add(f.values, first)
	}
	return err
}

func (f *foundRows) lock(ctx context.Context, tx *txn.Transaction) error {
	return tx.Locks.LockRows(ctx, f.Table, txn.LockMode{Mode: rowMode(f.LockedTable), NoWait: f.NoWait}, f.rows, f.values)
}

func rowMode(b bind.LockedTable) lockmode.Mode {
	if b.Shared {
		return lockmode.Share
	}
	return lockmode.Update
}

// keyColumns has the columns of a locking query's Source that make up each referenced key, under its constraint.ColumnsName.
type keyColumns map[string][]int

// referencedKeys returns the keys whose values a query locks, so that their rows get no new children.
func (c *change) referencedKeys(b bind.LockedTable) keyColumns {
	if len(b.Referenced) == 0 {
		return nil
	}
	keys, first := keyColumns{}, b.Column+2
	for _, r := range c.executor.txns.Catalog(c.env.Tx).ReferencesTo(b.Table.ID) {
		var columns []int
		for _, at := range b.Table.Ordinals(r.Key.ParentColumns) {
			if i := slices.Index(b.Referenced, at); i >= 0 {
				columns = append(columns, first+i)
			}
		}
		if len(columns) == len(r.Key.ParentColumns) { // Otherwise the foreign key is new, and the query is bound again when it joins the writers.
			keys[constraint.ColumnsName(r.Key.ParentColumns)] = columns
		}
	}
	return keys
}

// add adds the values of some rows.
func (k keyColumns) add(to constraint.ReferencedKeys, rows *columnar.Batch) {
	for name, columns := range k {
		if to[name] == nil {
			to[name] = &constraint.Keys{}
		}
		to[name].Add(rows, columns)
	}
}

// lockAvailable is lockRows for SKIP LOCKED of one table. It applies OFFSET and LIMIT itself, to the rows that it
// could lock. It repeats the query with a larger limit until it has enough of them, or has seen all.
func (c *change) lockAvailable(ctx context.Context, b *bind.LockRows, emit coordinator.BatchFunc) error {
	offset, limit := b.Bounds()
	missing, window := int64(math.MaxInt64), int64(-1)
	if limit >= 0 && limit < math.MaxInt64/2-offset {
		missing, window = offset+limit, offset+limit+spareCandidates
	}
	table := b.Tables()[0]
	seen, width, keys := txn.RowSet{}, b.Schema.NumFields(), c.referencedKeys(table)
	var candidates []txn.Row
	var positions []int32
	for ; missing > 0; window = min(window, math.MaxInt64/candidateGrowth) * candidateGrowth {
		read := int64(0)
		err := c.query(ctx, b.Candidates(window), func(rows *columnar.Batch) error {
			if read += int64(rows.Rows()); missing == 0 {
				return nil
			}
			candidates, positions = candidates[:0], positions[:0]
			err := txn.EachRow(rows, width, func(at int, r txn.Row) {
				if seen.Add(r) {
					candidates, positions = append(candidates, r), append(positions, int32(at))
				}
			})
			if err != nil {
				return err
			}
			places, err := c.lockCandidates(ctx, table, keys, rows, candidates, positions, int(missing))
			skipped := min(offset, int64(len(places)))
			if missing, offset = missing-int64(len(places)), offset-skipped; err != nil || int(skipped) == len(places) {
				return err
			}
			return emit(&columnar.Batch{Cols: rows.Cols[:width], Len: rows.Len, Sel: places[skipped:]})
		})
		if err != nil || window < 0 || read < window {
			return err
		}
	}
	return nil
}

// lockCandidates locks the first n candidates whose rows and referenced values are free. positions has the index in
// rows of each candidate. The result has the positions of the locked candidates.
func (c *change) lockCandidates(ctx context.Context, b bind.LockedTable, keys keyColumns, rows *columnar.Batch, candidates []txn.Row, positions []int32, n int) ([]int32, error) {
	positionsOf := func(places []int) (selected []int32) {
		for _, place := range places {
			selected = append(selected, positions[place])
		}
		return selected
	}
	for {
		for name, columns := range keys {
			hashes, key := make([]uint64, len(positions)), constraint.Columns(rows, columns)
			var value []byte
			for i, at := range positions {
				value = catalog.AppendKey(value[:0], key, int(at))
				hashes[i] = constraint.Hash(value)
			}
			busy, err := c.env.Tx.Locks.BusyKeys(ctx, b.Table, name, hashes)
			if err != nil {
				return nil, err
			}
			free := 0
			for i := range busy {
				if !busy[i] || constraint.HasNull(key, int(positions[i])) {
					candidates[free], positions[free] = candidates[i], positions[i]
					free++
				}
			}
			candidates, positions = candidates[:free], positions[:free]
		}
		places, err := c.env.Tx.Locks.LockAvailable(ctx, b.Table, rowMode(b), candidates, n, func(places []int) constraint.ReferencedKeys {
			referenced := constraint.ReferencedKeys{}
			keys.add(referenced, &columnar.Batch{Cols: rows.Cols, Len: rows.Len, Sel: positionsOf(places)})
			return referenced
		})
		if !errors.Is(err, txn.ErrKeyBusy) {
			return positionsOf(places), err
		}
	}
}
