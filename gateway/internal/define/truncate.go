package define

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/sql/bind"
)

// TruncateTables runs TRUNCATE, with the tables locked in mode Exclusive.
func (e *Executor) TruncateTables(ctx context.Context, env txn.Env, r dml.Request) (done dml.Result, err error) {
	if b := r.Statement.Bound.Statement.(*bind.Truncate); env.Tx != nil && b.RestartIdentity {
		if err := e.ddl.CheckAllKinds(env.Tx); err != nil {
			return done, err
		}
	}
	first := true
	err = e.untilLocked(ctx, env, func() (again bool, err error) {
		if !first {
			r.Statement, err = e.compiler.BindAgain(ctx, env, r.Statement)
			if err != nil {
				return false, err
			}
		}
		first = false
		err = e.truncateBound(ctx, env, r)
		return env.Tx == nil && retry.CanRerun(err) && ctx.Err() == nil, err
	})
	return done, err
}

func (e *Executor) truncateBound(ctx context.Context, env txn.Env, r dml.Request) error {
	b := r.Statement.Bound.Statement.(*bind.Truncate)
	for _, t := range b.Tables {
		if err := e.mayAlter(ctx, env, t); err != nil && b.RestartIdentity {
			return err
		}
	}
	var err error
	if referenced := func(t *catalog.Table) bool { return len(e.txns.Catalog(env.Tx).ReferencesTo(t.ID)) > 0 }; env.Tx == nil && slices.ContainsFunc(b.Tables, referenced) {
		// Parents and children commit together.
		err = e.txns.Implicit(ctx, env.State, false, func(ctx context.Context, env txn.Env) error { return e.emptyTables(ctx, env, r) })
	} else {
		err = e.emptyTables(ctx, env, r)
	}
	if err != nil || !b.RestartIdentity {
		return err
	}
	if env.Tx != nil {
		return e.restartInTransaction(ctx, env, b.Tables)
	}
	for _, t := range b.Tables {
		if err := e.sequences.RestartOwned(ctx, t); err != nil {
			return retry.AfterCommit(err)
		}
	}
	return nil
}

// emptyTables locks the tables of a TRUNCATE, and deletes their rows.
func (e *Executor) emptyTables(ctx context.Context, env txn.Env, r dml.Request) error {
	tables := slices.DeleteFunc(slices.Clone(r.Statement.Bound.Statement.(*bind.Truncate).Tables), func(t *catalog.Table) bool { return !ddl.HasWriters(t) })
	return e.ddl.Exclusively(ctx, env, txn.Exclusion{Named: tables}, func() (err error) {
		if env.Tx != nil {
			if err := env.Tx.Deferred.Settle(ctx, "truncate", r.Statement.Bound.Statement.(*bind.Truncate).Tables...); err != nil {
				return err
			}
			r.Statement, err = e.compiler.BindUnderLocks(ctx, env, r.Statement)
			if err != nil {
				return err
			}
		}
		return e.dml.Truncate(ctx, env, r)
	})
}

// restartInTransaction restarts the sequences that the columns of some tables own.
func (e *Executor) restartInTransaction(ctx context.Context, env txn.Env, tables []*catalog.Table) error {
	for _, t := range tables {
		for _, q := range metastore.SequencesOwnedBy(e.txns.Catalog(env.Tx), t.ID) {
			if err := e.ddl.DefineSequence(ctx, env.Tx, metastore.DefineSequence{Sequence: q.Sequence, Restart: &q.Start}); err != nil {
				return err
			}
		}
	}
	return nil
}
