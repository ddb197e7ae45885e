package dml

import (
	"context"
	"errors"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/sequence"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

// Insert runs an INSERT. All parameter sets share one transaction.
func (e *Executor) Insert(ctx context.Context, env txn.Env, r Request) (Result, error) {
	return e.changeRows(ctx, env, r, attemptInsert)
}

func attemptInsert(ctx context.Context, c *change, sets [][]*planner.Literal) (Result, error) {
	b := c.st.Bound.Statement.(*sql.Insert)
	if len(sets) == 1 && (worthDelegating(b.Source) || c.analysis != nil) {
		bound, err := c.st.Substitute(c.env.State, sets[0])
		if err != nil {
			return Result{}, err
		}
		if rows, delegated, err := c.delegate(ctx, bound.(*sql.Insert)); delegated || err != nil {
			return Result{Rows: rows}, err
		}
	}
	if len(sets) > 1 {
		if batch := c.st.Bound.In(c.env.Context(ctx)).InsertBatch(); batch != nil {
			return c.insertBatch(ctx, batch, sets)
		}
	}
	done, err := c.runInsert(ctx, sets, c.insertSets)
	if errors.Is(err, errSetsOverlap) && c.env.Tx != nil { // Otherwise the next attempt has a transaction.
		return c.runInOrder(ctx, sets)
	}
	return done, err
}

// runInsert is runSets for an INSERT. After errSetsOverlap, the sets may run again in the same change.
func (c *change) runInsert(ctx context.Context, sets [][]*planner.Literal, body func(context.Context, [][]*planner.Literal) error) (Result, error) {
	rewind := func() {}
	if len(sets) > 1 {
		rewind = sequence.Mark(ctx)
	}
	done, err := c.runSets(ctx, c.st.Target, sets, body)
	if errors.Is(err, errSetsOverlap) {
		c.removals.close()
		rewind()
	}
	if err == nil && c.w.OnConflict != pb.WriteHeader_ERROR {
		done.Rows = c.w.Stored()
	}
	return done, err
}

// insertSets writes the rows of an INSERT, those of all sets of parameters in
// one transaction.
func (c *change) insertSets(ctx context.Context, sets [][]*planner.Literal) error {
	var bound []*sql.Insert
	var roots []planner.Node
	for _, set := range sets {
		b, err := c.st.Substitute(c.env.State, set)
		if err != nil {
			return err
		}
		bound = append(bound, b.(*sql.Insert))
		roots = append(roots, b.(*sql.Insert).Source)
	}
	first := bound[0]
	for _, b := range bound[1:] {
		if !sameReturning(first.Returning, b.Returning) {
			return errSetsOverlap
		}
	}
	if err := c.returning(first.Returning, tableFields(first.Table)); err != nil {
		return err
	}
	if c.prepareConflicts(first) {
		if merged := mergeValues(roots); len(merged) < len(roots) && !slices.ContainsFunc(bound, func(b *sql.Insert) bool { return !sameConflict(first.Conflict, b.Conflict) }) {
			all := *first
			all.Source = merged[0]
			return c.upsertRows(ctx, &all, true)
		}
		for i, b := range bound {
			// A later set treats the keys of earlier sets like those of an earlier statement.
			if err := c.upsertRows(ctx, b, i > 0); err != nil {
				return err
			}
		}
		return nil
	}
	write := c.insertRows
	if c.w.OnConflict == pb.WriteHeader_REPLACE && len(sets) == 1 {
		once := c.withGenerated(ctx, c.onceEach(write))
		write = func(_ context.Context, b *columnar.Batch) error { return once(b) }
	}
	emit := c.checked(ctx, first.Check, write)
	for _, root := range mergeValues(roots) {
		if err := c.query(ctx, root, emit); err != nil {
			return err
		}
	}
	return nil
}

// prepareConflicts prepares the writer for an INSERT's ON CONFLICT, and reports whether the rows must pass through an upsert.
func (c *change) prepareConflicts(b *sql.Insert) (upserts bool) {
	// The store can resolve the conflicts at the commit if the result is not needed earlier.
	stores := b.Returning == nil && c.env.Tx == nil
	switch {
	case !canConflict(b):
	case stores && b.Conflict.Set == nil && b.Conflict.OnPrimaryKey():
		c.w.OnConflict = pb.WriteHeader_IGNORE
	case stores && b.Conflict.Replace && len(c.executor.changedByUpsert(c.env.Tx, b)) == 0:
		c.w.OnConflict = pb.WriteHeader_REPLACE
	default:
		c.upserts, c.affected = true, writtenKeys{}
		c.w.DisablePresplit() // the lookups read at the snapshot, which tablets made by a split cannot serve
		return true
	}
	return false
}

func (c *change) insertRows(ctx context.Context, b *columnar.Batch) error {
	if err := c.write(ctx, b, nil); err != nil {
		return err
	}
	return c.returnStored(ctx, b)
}

// onceEach refuses rows with a key that the statement has written before.
func (c *change) onceEach(write func(context.Context, *columnar.Batch) error) func(context.Context, *columnar.Batch) error {
	var seen keySet
	return func(ctx context.Context, b *columnar.Batch) error {
		key := constraint.Columns(b, c.w.Table().PrimaryKey)
		var buf []byte
		err := batchutil.EachRow(b, func(row int) error {
			buf = catalog.AppendKey(buf[:0], key, row)
			if _, added := seen.add(buf); !added {
				return errSecondTime()
			}
			return nil
		})
		if err != nil {
			return err
		}
		return write(ctx, b)
	}
}

// mergeValues turns many VALUES lists of the same shape, as repeated execution
// with parameters makes them, into one.
func mergeValues(roots []planner.Node) []planner.Node {
	if len(roots) < 2 {
		return roots
	}
	first, ok := roots[0].(*planner.Values)
	if !ok {
		return roots
	}
	all := &planner.Values{Fields: first.Fields}
	for _, root := range roots {
		v, ok := root.(*planner.Values)
		if !ok {
			return roots
		}
		all.Rows = append(all.Rows, v.Rows...)
	}
	return []planner.Node{all}
}

// errSetsOverlap ends an attempt to run several parameter sets together when a later set affects a row that an earlier
// set has written, or may otherwise depend on it.
var errSetsOverlap = sqlstate.New(sqlstate.CardinalityViolation, "sets of parameters have the same key")

// sameReturning reports whether two parameter sets give the same RETURNING clause.
func sameReturning(a, b *sql.Returning) bool {
	if a == nil || b == nil {
		return a == b
	}
	return slices.EqualFunc(a.Exprs, b.Exprs, planner.EqualExpr)
}

// sameConflict is sameReturning for ON CONFLICT.
func sameConflict(a, b *sql.OnConflict) bool {
	return slices.EqualFunc(a.Set, b.Set, planner.EqualExpr) && planner.EqualExpr(a.Where, b.Where)
}
