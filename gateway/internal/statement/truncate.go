package statement

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.Truncate]{kind: "ddl", transactional: true, update: truncateTables})
}

// truncateTables runs TRUNCATE.
func truncateTables(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (done dml.Result, err error) {
	if b := r.Statement.Bound.Statement.(*bind.Truncate); tx != nil && b.RestartIdentity {
		if err := e.ddl.CheckAllKinds(tx); err != nil {
			return done, err
		}
		if err := lockNumbered(ctx, tx, e, b.Tables); err != nil {
			return done, err
		}
		if r.Statement, err = e.compiler.Compile(ctx, tx, r.Statement.Text); err != nil { // A lock gives its table a new version.
			return done, err
		}
	}
	err = retry.Usual.Do(ctx, e.cluster.Pause(tx), func(a retry.Attempt) (again bool, err error) {
		if a.Cause != nil {
			if r.Statement, err = e.compiler.BindAgain(ctx, tx, r.Statement); err != nil {
				return false, err
			}
		}
		done, err = truncateBound(ctx, tx, e, r)
		return retry.NeedsReplan(err) && !retry.IsPartial(err) && tx == nil && ctx.Err() == nil, err
	})
	return done, err
}

func truncateBound(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (dml.Result, error) {
	b := r.Statement.Bound.Statement.(*bind.Truncate)
	for _, t := range b.Tables {
		if err := e.mayAlter(ctx, tx, t); err != nil && b.RestartIdentity {
			return dml.Result{}, err
		}
	}
	if err := e.dml.Truncate(ctx, tx, r); err != nil || !b.RestartIdentity {
		return dml.Result{}, err
	}
	if tx != nil {
		return dml.Result{}, restartInTransaction(ctx, tx, e, b.Tables)
	}
	for _, t := range b.Tables {
		if err := e.sequences.RestartOwned(ctx, t); err != nil {
			return dml.Result{}, retry.AfterCommit(err)
		}
	}
	return dml.Result{}, nil
}

// lockNumbered locks the tables that own a sequence. A row of another session would otherwise outlast
// the TRUNCATE, with a value that the restarted sequence gives out again.
func lockNumbered(ctx context.Context, tx *txn.Transaction, e *Executor, tables []*catalog.Table) error {
	all := e.txns.Catalog(tx).Sequences
	return lockTables(ctx, tx, e, &bind.LockTables{Tables: slices.DeleteFunc(slices.Clone(tables), func(t *catalog.Table) bool {
		return !slices.ContainsFunc(all, func(q *metastore.SequenceState) bool { return q.OwnerTable == t.ID })
	})})
}

// restartInTransaction restarts the sequences that the columns of some tables own.
func restartInTransaction(ctx context.Context, tx *txn.Transaction, e *Executor, tables []*catalog.Table) error {
	for _, q := range e.txns.Catalog(tx).Sequences {
		if slices.ContainsFunc(tables, func(t *catalog.Table) bool { return t.ID == q.OwnerTable }) {
			if err := e.ddl.DefineSequence(ctx, tx, metastore.DefineSequence{Sequence: q.Sequence, Restart: &q.Start}); err != nil {
				return err
			}
		}
	}
	return nil
}
