package dml

import (
	"context"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/sql"
	"skein/sql/bind"
)

// dependsOnRows reports whether what a statement writes may depend on stored rows. Under SERIALIZABLE it then needs a
// transaction, whose commit checks those rows.
func dependsOnRows(st *compiler.Statement) bool {
	if st.HasReadRows {
		return true
	}
	switch b := st.Bound.Statement.(type) {
	case *sql.Insert:
		return scans(b.Source) > 0 || b.Conflict != nil || b.Check != nil || b.Returning != nil || st.OwnReads != nil
	case *bind.CopyIn:
		return b.Check.HasQuery()
	case *sql.Update, *sql.Delete, *bind.Merge, *bind.ModifyingWith:
		return true
	}
	return false
}

// WithCheckedReads returns the request for a transaction that has begun after the statement was bound. If the binder has read
// rows, a serializable transaction must read them again, so that its commit checks them.
func (e *Executor) WithCheckedReads(ctx context.Context, env txn.Env, r Request) (_ Request, err error) {
	switch {
	case !env.IsSerializable() || !r.Statement.HasReadRows:
	case r.Analysis != nil:
		r.Statement, err = r.BindAnalyzed(ctx, env)
	default:
		r.Statement, err = e.compiler.BindWriteAgain(ctx, env, r.Statement, r.LateSchema)
	}
	return r, err
}

// copyInOwnTransaction runs a COPY whose reads must be checked. The client sends its rows only once, so a failure is final.
func (e *Executor) copyInOwnTransaction(ctx context.Context, state stmtstate.State, r Request) (done Result, _ error) {
	err := e.txns.ImplicitAsSession(ctx, state, false, func(ctx context.Context, env txn.Env) error {
		r, err := e.WithCheckedReads(ctx, env, r)
		if err == nil {
			done, err = e.CopyIn(ctx, env, r)
		}
		return err
	})
	if err != nil {
		return Result{}, err
	}
	return done, nil
}
