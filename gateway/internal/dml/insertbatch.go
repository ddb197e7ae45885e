package dml

import (
	"context"
	"errors"
	"slices"

	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/planner"
	"skein/sql/bind"
)

// maxArgumentBytes is the size from which the parameter sets that have been converted to columns are evaluated.
const maxArgumentBytes = 1 << 20

// insertBatch runs an INSERT that makes one row of each parameter set.
func (c *change) insertBatch(ctx context.Context, batch *bind.InsertBatch, sets [][]*planner.Literal) (Result, error) {
	done, err := c.runInsert(ctx, sets, func(ctx context.Context, sets [][]*planner.Literal) error { return c.writeBatch(ctx, batch, sets) })
	switch {
	case errors.Is(err, errSetsOverlap) && c.env.Tx != nil && !c.counted: // Without a transaction, the next attempt has one.
		return c.runInHalves(ctx, sets)
	case err == nil && c.upserts: // Several sets may have affected one written row.
		done.Rows = 0
		for _, n := range c.counts {
			done.Rows += n
		}
	}
	return done, err
}

// writeBatch is insertSets for a bind.InsertBatch. It sets counts.
func (c *change) writeBatch(ctx context.Context, batch *bind.InsertBatch, sets [][]*planner.Literal) error {
	b := batch.Insert
	if err := c.returning(b.Returning, tableFields(b.Table)); err != nil {
		return err
	}
	if !c.prepareConflicts(b) {
		c.counts = slices.Repeat([]int64{1}, len(sets))
		return c.proposeRows(ctx, batch, sets, false, c.checked(ctx, b.Check, c.insertRows))
	}
	c.counts = make([]int64, len(sets))
	needsArguments := b.Conflict.Set != nil && readsArguments(b)
	u, err := c.newUpsert(ctx, b, true, batch.Arguments.Fields()...)
	if err != nil {
		return err
	}
	u.takeSets(b, c.counts)
	return u.run(ctx, b.Check, func(emit coordinator.BatchFunc) error { return c.proposeRows(ctx, batch, sets, needsArguments, emit) })
}

// takeSets prepares an upsert for incoming rows that are each a parameter set.
func (u *upsert) takeSets(b *bind.Insert, counts []int64) {
	unique, assigned := uniqueColumns(b.Table), assignedByUpsert(b)
	u.counts, u.chains = counts, !policiesReadTable(b)
	u.keptInChains = changingKeys(b.Table, slices.Concat(unique, constraint.KeyColumns(b.Table)), assigned)
	u.reads = append(u.reads, u.keptInChains...)
	if u.c.counted {
		u.kept = changingKeys(b.Table, unique, assigned)
	}
}

// readsArguments reports whether the DO UPDATE of a bind.InsertBatch reads a parameter.
func readsArguments(b *bind.Insert) bool {
	isArgument := func(e planner.Expr) bool {
		column, ok := e.(*planner.Column)
		return ok && column.Index >= 2*len(b.Table.Columns)
	}
	reads := func(e planner.Expr) bool { return e != nil && planner.ContainsExpr(e, isArgument) }
	return reads(b.Conflict.Where) || slices.ContainsFunc(b.Conflict.Set, reads)
}

// proposeRows passes the row of each parameter set to emit, in order. If withArguments is set, the columns of
// batch.Arguments follow those of the table.
func (c *change) proposeRows(ctx context.Context, batch *bind.InsertBatch, sets [][]*planner.Literal, withArguments bool, emit coordinator.BatchFunc) error {
	bound := c.st.Bound.In(c.env.Context(ctx))
	budget := c.newBudget()
	for len(sets) > 0 {
		arguments, err := argumentColumns(bound, batch, sets)
		if err != nil {
			return err
		}
		err = exec.EvalInPieces(ctx, budget, batch.Row, arguments, func(rows *columnar.Batch) error {
			if withArguments {
				rows = &columnar.Batch{Cols: slices.Concat(rows.Cols, arguments.Cols), Len: rows.Len, Sel: rows.Sel}
			}
			return emit(rows)
		})
		if err != nil {
			return err
		}
		sets = sets[arguments.Len:]
	}
	return nil
}

// argumentColumns converts as many leading parameter sets as fill one batch, and at least one.
func argumentColumns(bound *bind.Bound, batch *bind.InsertBatch, sets [][]*planner.Literal) (*columnar.Batch, error) {
	columns, err := newColumnBuilders(batch.Arguments.Fields())
	if err != nil {
		return nil, err
	}
	for _, set := range sets[:min(len(sets), columnar.BatchRows)] {
		values, err := bound.Arguments(set)
		if err != nil {
			return nil, err
		}
		for i, value := range values {
			if err := appendLiteral(columns[i], value); err != nil {
				return nil, err
			}
		}
		if columns.size() >= maxArgumentBytes {
			break
		}
	}
	return columns.batch(), nil
}

// appendLiteral appends a literal of the builder's type. The most common values need no vector of their own.
func appendLiteral(to *columnar.Builder, l *planner.Literal) error {
	if l.Value == nil {
		to.AppendNull()
		return nil
	}
	if n, ok := l.Value.(int64); ok && columnar.Width(to.Type()) == 8 {
		columnar.AppendFixed(to, n)
		return nil
	}
	if text, ok := l.Value.(string); ok {
		return to.AppendBytes([]byte(text))
	}
	v, err := exec.ConstVector(l, 1)
	if err != nil {
		return err
	}
	return to.AppendRow(v, 0)
}
