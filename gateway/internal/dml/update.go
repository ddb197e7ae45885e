package dml

import (
	"context"

	"skein/columnar"
	"skein/planner"
	"skein/sql"
)

// Update runs an UPDATE.
func (e *Executor) Update(ctx context.Context, r Request) (Result, error) {
	return e.changeRows(ctx, r, attemptUpdate)
}

func attemptUpdate(ctx context.Context, c *change, sets [][]*planner.Literal) (Result, error) {
	b := c.st.Bound.Statement.(*sql.Update)
	if len(sets) > 1 {
		return c.inTurn(ctx, sets)
	}
	return c.together(ctx, b.Table, sets, c.eachSet(func(ctx context.Context, bound sql.Bound) error {
		c.w.Assigned = b.Columns
		return c.updateRows(ctx, bound)
	}))
}

// updateRows replaces the rows that an UPDATE finds by new ones.
func (c *change) updateRows(ctx context.Context, bound sql.Bound) error {
	b := bound.(*sql.Update)
	once := c.rowSet(b.Joined)
	if err := c.returning(b.Returning, b.Source.Schema().Fields()[2:]); err != nil {
		return err
	}
	watch, err := c.watchKeys(ctx, b.Referenced)
	if err != nil {
		return err
	}
	return c.query(ctx, b.Source, func(rows *columnar.Batch) error {
		rows, err := once.first(rows)
		if err != nil {
			return err
		}
		if err := c.w.Delete(rows); err != nil {
			return err
		}
		row := rows.Cols[2:]
		if err := c.write(ctx, &columnar.Batch{Cols: row[:len(b.Table.Columns)], Len: rows.Len, Sel: rows.Sel}); err != nil {
			return err
		}
		rows = &columnar.Batch{Cols: row, Len: rows.Len, Sel: rows.Sel}
		if err := watch.updated(ctx, rows); err != nil {
			return err
		}
		return c.returnStored(ctx, rows)
	})
}
