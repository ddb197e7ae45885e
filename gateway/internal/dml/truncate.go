package dml

import (
	"context"
	"errors"
	"slices"
	"strings"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/effects"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Truncate empties tables. Outside a transaction, each table commits by itself, unless a foreign
// key references one of them. If retry.NeedsReplan holds for the error, the caller may bind the statement again.
func (e *Executor) Truncate(ctx context.Context, env txn.Env, r Request) error {
	tables := r.Statement.Bound.Statement.(*bind.Truncate).Tables
	referenced := func(t *catalog.Table) bool { return len(e.cluster.Current().Meta.ReferencesTo(t.ID)) > 0 }
	for i, t := range tables {
		byRows := false
		err := retry.Usual.Do(ctx, e.cluster.Pause(env.State, env.Tx), func(a retry.Attempt) (bool, error) {
			if now, ok := e.cluster.Current().Latest(t); ok && a.Cause != nil {
				if now.QualifiedName() != t.QualifiedName() {
					return false, retry.AsStale(sqlstate.New(sqlstate.SerializationFailure, "table %s was renamed to %s before it could be emptied",
						t.QualifiedName(), now.QualifiedName()).WithHint("Run the statement again."))
				}
				if now.Mirror != t.Mirror {
					return false, cluster.TabletsChanged(t)
				}
				t = now // its tablets or its write epoch may have changed
			}
			if byRows = env.Tx != nil || slices.ContainsFunc(tables, referenced) || referenced(t); byRows {
				return false, nil
			}
			err := e.cluster.ReportDropped(ctx, e.writes.Truncate(ctx, t), t)
			return ctx.Err() == nil && (sqlstate.CodeOf(err) == sqlstate.SerializationFailure || retry.NeedsReplan(err)), retry.Cause(ctx, err)
		})
		if err != nil {
			return afterTruncating(tables[:i], err)
		}
		if byRows {
			_, err := e.changeRows(ctx, env, r, attemptDeleteAll)
			return err
		}
		effects.Note(ctx)
	}
	e.cluster.Monitor.RequestStatus()
	return nil
}

// afterTruncating adds to an error that some tables are empty already.
func afterTruncating(emptied []*catalog.Table, err error) error {
	cause, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || len(emptied) == 0 {
		return err
	}
	names := make([]string, len(emptied))
	for i, t := range emptied {
		names[i] = t.QualifiedName()
	}
	return sqlstate.New(cause.Code, "%s", cause.Message).WithDetail("These tables were emptied: %s.", strings.Join(names, ", ")).
		WithHint("Run the statement again for the other tables.")
}

// attemptDeleteAll runs TRUNCATE as a DELETE of the rows that the transaction sees.
func attemptDeleteAll(ctx context.Context, c *change, _ [][]*planner.Literal) (Result, error) {
	for _, t := range c.st.Bound.Statement.(*bind.Truncate).Tables {
		_, err := c.runSets(ctx, t, nil, func(ctx context.Context, _ [][]*planner.Literal) error {
			for _, r := range c.executor.txns.Catalog(c.env.Tx).ReferencesTo(t.ID) {
				c.w.RemoveKeys(r, constraint.Many())
			}
			return c.query(ctx, &planner.Scan{Table: t, Alias: t.Name, Projection: []int{planner.TabletColumn, planner.RowIDColumn}}, c.w.Delete)
		})
		if err != nil {
			return Result{}, err
		}
	}
	return Result{}, nil
}
