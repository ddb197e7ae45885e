package dml

import (
	"context"

	"skein/columnar"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
)

// Lock runs a SELECT FOR UPDATE. Its rows are the Returning of the result.
func (e *Executor) Lock(ctx context.Context, r Request) (Result, error) {
	if txn.From(ctx) != nil {
		return e.changeRows(ctx, r, attemptLock)
	}
	return e.inOwnTransaction(ctx, false, r, attemptLock)
}

func attemptLock(ctx context.Context, c *change, sets [][]*planner.Literal) (Result, error) {
	c.result = c.newRowBuffer()
	done, err := c.together(ctx, c.st.Target, sets, c.eachSet(func(ctx context.Context, bound sql.Bound) error {
		b := bound.(*bind.LockRows)
		c.w.OnlyLock, c.w.NoWait = true, b.NoWait
		return c.query(ctx, b.Source, func(rows *columnar.Batch) error {
			n := b.Schema.NumFields()
			if err := c.w.Delete(&columnar.Batch{Cols: rows.Cols[n:], Len: rows.Len, Sel: rows.Sel}); err != nil {
				return err
			}
			return c.result.keep(&columnar.Batch{Cols: rows.Cols[:n], Len: rows.Len, Sel: rows.Sel})
		})
	}))
	done.Rows, c.uncounted = c.result.rows, -c.result.rows
	return done, err
}
