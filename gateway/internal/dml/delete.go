package dml

import (
	"context"

	"skein/columnar"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql"
)

// Delete runs a DELETE. The parameter sets share one snapshot if their order cannot matter.
func (e *Executor) Delete(ctx context.Context, env txn.Env, r Request) (Result, error) {
	return e.changeRows(ctx, env, r, attemptDelete)
}

func attemptDelete(ctx context.Context, c *change, sets [][]*planner.Literal) (Result, error) {
	b := c.st.Bound.Statement.(*sql.Delete)
	done, err := c.runSets(ctx, b.Table, sets, c.eachSet(c.deleteRows))
	if err == nil {
		done.Rows = c.w.Deleted()
	}
	return done, err
}

// deleteRows deletes the rows that a DELETE finds.
func (c *change) deleteRows(ctx context.Context, bound sql.Bound) error {
	b := bound.(*sql.Delete)
	once := c.rowSet(b.Joined && b.Returning != nil)
	if err := c.returning(b.Returning, sourceFields(b.Source)); err != nil {
		return err
	}
	watch, err := c.watchKeys(b.ReferencedColumns())
	if err != nil {
		return err
	}
	query, root := c.query, b.Source
	if len(b.ReferencedColumns()) == 0 {
		if found := c.byKey(root); found != nil {
			query, root = c.queryOptimized, found
		}
	}
	return query(ctx, root, c.counting(func(rows *columnar.Batch) error {
		rows, err := once.first(rows)
		if err != nil {
			return err
		}
		if err := c.delete(rows); err != nil {
			return err
		}
		if err := watch.deleted(ctx, rows); err != nil {
			return err
		}
		c.removed += int64(rows.Rows())
		return c.result.add(ctx, &columnar.Batch{Cols: rows.Cols[2:], Len: rows.Len, Sel: rows.Sel})
	}))
}

// scans counts the table scans of a plan.
func scans(n planner.Node) int {
	if _, ok := n.(*planner.Scan); ok {
		return 1
	}
	count := 0
	for _, in := range n.Inputs() {
		count += scans(in)
	}
	return count
}
