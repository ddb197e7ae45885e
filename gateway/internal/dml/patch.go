package dml

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/txn"
	"skein/internal/base/batchsize"
	"skein/internal/base/writepath"
	"skein/planner"
	"skein/sql"
)

// The paths that updated rows take, as EXPLAIN shows them.
const (
	pathPatch       = "changed columns only"
	pathFewRows     = "whole rows (few rows are expected)"
	pathKey         = "whole rows (the primary key or the partitioning may change)"
	pathAllColumns  = "whole rows (all columns change)"
	pathOwnRows     = "whole rows (the transaction has written rows to the table)"
	pathInterrupted = "whole rows (sending the changed columns has failed)"
)

// errPatchInterrupted means that an UPDATE has had no effect, and must be retried without a patch.
var errPatchInterrupted = errors.New("sending the changed columns has failed")

// updatePlan says how an UPDATE writes its rows.
type updatePlan struct {
	path  string
	root  planner.Node      // optimized
	patch *tablewrite.Patch // nil for whole rows
	// columns are those of the statement's Source that root returns, if there is a patch.
	columns []int
}

func (e *Executor) planUpdate(ctx context.Context, env txn.Env, b *sql.Update, interrupted bool) (plan updatePlan, err error) {
	t, large := b.Table, writepath.Patch.Forced() || e.writes.ManyRowsIn(ctx, b.Table)
	plan.root, err = e.compiler.Optimize(ctx, env.State, b.Source)
	if err != nil {
		return plan, err
	}
	switch {
	case !large || writepath.Patch.Displaced():
		plan.path = pathFewRows
	case t.MayChange(slices.Concat(t.PrimaryKey, t.Partitioning.Columns), b.Columns):
		plan.path = pathKey
	case len(b.Columns) == len(t.Columns):
		plan.path = pathAllColumns
	case env.Tx != nil && env.Tx.Writes.HasRowsIn(t.ID):
		plan.path = pathOwnRows
	case interrupted:
		plan.path = pathInterrupted
	case writepath.Patch.Forced():
		return e.planPatch(ctx, env.State, b)
	default:
		estimate, err := e.coordinator.EstimateWrite(ctx, env.State, plan.root, 1)
		if err == nil && estimate.Rows >= uint64(batchsize.PatchRows) {
			return e.planPatch(ctx, env.State, b)
		}
		plan.path = pathFewRows
		return plan, err
	}
	return plan, nil
}

// planPatch plans an UPDATE without the columns of its table that nothing reads.
func (e *Executor) planPatch(ctx context.Context, state stmtstate.State, b *sql.Update) (plan updatePlan, err error) {
	plan.patch, err = tablewrite.NewPatch(ctx, b.Table, b.Columns)
	if err != nil {
		return plan, err
	}
	fields := b.Source.Schema().Fields()
	read := slices.Concat(b.Referenced, b.Check.Columns())
	if b.Returning != nil {
		for _, expr := range b.Returning.Exprs {
			read = append(read, planner.ColumnsOf(expr, len(fields)-2)...)
		}
	}
	narrow := &planner.Project{Input: b.Source}
	for i, f := range fields {
		if at := i - 2; at < 0 || at >= len(b.Table.Columns) || plan.patch.Needed[at] || slices.Contains(read, at) {
			plan.columns, narrow.Names = append(plan.columns, i), append(narrow.Names, f.Name)
			narrow.Exprs = append(narrow.Exprs, &planner.Column{Index: i, Name: f.Name, DataType: f.Type, Null: f.Nullable})
		}
	}
	plan.path = pathPatch
	plan.root, err = e.compiler.Optimize(ctx, state, narrow)
	return plan, err
}

// widened returns a function that passes the rows of the plan to emit in the shape of the statement's
// Source. The columns that the plan omits are NULL.
func (p updatePlan) widened(b *sql.Update, emit coordinator.BatchFunc) coordinator.BatchFunc {
	if p.patch == nil {
		return emit
	}
	var columns []*columnar.Vector
	for _, f := range b.Source.Schema().Fields() {
		columns = append(columns, columnar.NewNull(catalog.PhysicalType(f.Type), 1))
	}
	nulls := slices.Clone(columns)
	return func(rows *columnar.Batch) error {
		for _, v := range nulls {
			v.Len = rows.Len
		}
		for i, at := range p.columns {
			columns[at] = rows.Cols[i]
		}
		return emit(&columnar.Batch{Cols: columns, Len: rows.Len, Sel: rows.Sel})
	}
}

// ExplainUpdate returns the path of an UPDATE's rows, and the optimized query that finds them.
// It ignores the transaction, whose writes only its running statement may read.
func (e *Executor) ExplainUpdate(ctx context.Context, state stmtstate.State, b *sql.Update) (string, planner.Node, error) {
	plan, err := e.planUpdate(ctx, txn.Env{State: state}, b, false)
	return plan.path, plan.root, err
}

// markPatchInterrupted marks the error of an attempt whose patch was interrupted.
func (c *change) markPatchInterrupted(err error) error {
	c.executor.log.Info("an UPDATE is run again with whole rows", "query_id", c.id, "err", err)
	return fmt.Errorf("%w: %w", errPatchInterrupted, err)
}
