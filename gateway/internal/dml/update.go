package dml

import (
	"context"

	"skein/columnar"
	"skein/gateway/internal/txn"
	"skein/internal/base/writepath"
	"skein/planner"
	"skein/sql"
)

// Update runs an UPDATE.
func (e *Executor) Update(ctx context.Context, env txn.Env, r Request) (Result, error) {
	return e.changeRows(ctx, env, r, attemptUpdate)
}

func attemptUpdate(ctx context.Context, c *change, sets [][]*planner.Literal) (Result, error) {
	b := c.st.Bound.Statement.(*sql.Update)
	return c.runSets(ctx, b.Table, sets, c.eachSet(func(ctx context.Context, bound sql.Bound) error {
		c.w.Assigned = b.Columns
		if !c.alone {
			return c.updateRows(ctx, bound)
		}
		locksOnlyRows := len(b.Referenced) == 0 && !locksValues(b) && !c.w.Assigns(b.Table.PrimaryKey)
		if locksOnlyRows && !writepath.Patch.Forced() {
			if root := c.byKey(bound.(*sql.Update).Source); root != nil {
				return c.runUpdate(ctx, bound.(*sql.Update), updatePlan{root: root})
			}
		}
		plan, err := c.executor.planUpdate(ctx, c.env, bound.(*sql.Update), c.patchInterrupted)
		if c.analysis != nil {
			c.analysis.WritePath = plan.path
		}
		if err == nil && plan.patch != nil {
			err = c.w.StartPatch(ctx, plan.patch)
		}
		if err != nil {
			return err
		}
		return c.runUpdate(ctx, bound.(*sql.Update), plan)
	}))
}

// updateRows replaces the rows that an UPDATE finds by whole new ones.
func (c *change) updateRows(ctx context.Context, bound sql.Bound) error {
	b := bound.(*sql.Update)
	root, err := c.executor.compiler.Optimize(ctx, c.env.State, b.Source)
	if err != nil {
		return err
	}
	return c.runUpdate(ctx, b, updatePlan{root: root})
}

func (c *change) runUpdate(ctx context.Context, b *sql.Update, plan updatePlan) error {
	once := c.rowSet(b.Joined)
	if err := c.returning(b.Returning, sourceFields(b.Source)); err != nil {
		return err
	}
	watch, err := c.watchKeys(b.Referenced)
	if err != nil {
		return err
	}
	policies, err := c.checker(b.Check)
	if err != nil {
		return err
	}
	return c.queryOptimized(ctx, plan.root, c.counting(plan.widened(b, func(rows *columnar.Batch) error {
		rows, err := once.first(rows)
		if err != nil {
			return err
		}
		row := rows.Cols[2:]
		if err := policies.New(ctx, &columnar.Batch{Cols: row, Len: rows.Len, Sel: rows.Sel}); err != nil {
			return err
		}
		if err := c.delete(rows); err != nil {
			return err
		}
		if plan.patch != nil {
			err = c.w.WritePatch(ctx, rows)
		} else {
			err = c.write(ctx, &columnar.Batch{Cols: row[:len(b.Table.Columns)], Len: rows.Len, Sel: rows.Sel}, rows.Cols[:2])
		}
		if err != nil {
			return err
		}
		rows = &columnar.Batch{Cols: row, Len: rows.Len, Sel: rows.Sel}
		c.replaces(rows, b.ForeignKeys, b.Referenced)
		if err := watch.updated(ctx, rows); err != nil {
			return err
		}
		return c.returnStored(ctx, rows)
	})))
}
