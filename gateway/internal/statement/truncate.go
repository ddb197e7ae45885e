package statement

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

func init() {
	register(handler[*bind.Truncate]{kind: "ddl", transactional: true, update: truncateTables})
}

// truncateTables runs TRUNCATE, with the tables locked in mode Exclusive.
func truncateTables(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (done dml.Result, err error) {
	if b := r.Statement.Bound.Statement.(*bind.Truncate); tx != nil && b.RestartIdentity {
		if err := e.ddl.CheckAllKinds(tx); err != nil {
			return done, err
		}
	}
	first := true
	err = untilLocked(ctx, tx, e, func() (again bool, err error) {
		if !first {
			if r.Statement, err = e.compiler.BindAgain(ctx, e.state, tx, r.Statement); err != nil {
				return false, err
			}
		}
		first = false
		err = truncateBound(ctx, tx, e, r)
		return tx == nil && retry.CanRerun(err) && ctx.Err() == nil, err
	})
	return done, err
}

func truncateBound(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) error {
	b := r.Statement.Bound.Statement.(*bind.Truncate)
	for _, t := range b.Tables {
		if err := e.mayAlter(ctx, tx, t); err != nil && b.RestartIdentity {
			return err
		}
	}
	var err error
	if referenced := func(t *catalog.Table) bool { return len(e.txns.Catalog(tx).ReferencesTo(t.ID)) > 0 }; tx == nil && slices.ContainsFunc(b.Tables, referenced) {
		// Parents and children commit together.
		err = e.txns.Implicit(ctx, e.state, false, func(ctx context.Context, tx *txn.Transaction) error { return emptyTables(ctx, tx, e, r) })
	} else {
		err = emptyTables(ctx, tx, e, r)
	}
	if err != nil || !b.RestartIdentity {
		return err
	}
	if tx != nil {
		return restartInTransaction(ctx, tx, e, b.Tables)
	}
	for _, t := range b.Tables {
		if err := e.sequences.RestartOwned(ctx, t); err != nil {
			return retry.AfterCommit(err)
		}
	}
	return nil
}

// emptyTables locks the tables of a TRUNCATE, and deletes their rows.
func emptyTables(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) error {
	tables := slices.DeleteFunc(slices.Clone(r.Statement.Bound.Statement.(*bind.Truncate).Tables), func(t *catalog.Table) bool { return !ddl.HasWriters(t) })
	return e.ddl.Exclusively(ctx, e.state, tx, txn.Exclusion{Named: tables}, func() (err error) {
		if tx != nil {
			if err := tx.Deferred.Settle(ctx, "truncate", r.Statement.Bound.Statement.(*bind.Truncate).Tables...); err != nil {
				return err
			}
			if r.Statement, err = e.compiler.BindUnderLocks(ctx, e.state, tx, r.Statement); err != nil {
				return err
			}
		}
		return e.dml.Truncate(ctx, e.state, tx, r)
	})
}

// restartInTransaction restarts the sequences that the columns of some tables own.
func restartInTransaction(ctx context.Context, tx *txn.Transaction, e *Executor, tables []*catalog.Table) error {
	for _, t := range tables {
		for _, q := range metastore.SequencesOwnedBy(e.txns.Catalog(tx), t.ID) {
			if err := e.ddl.DefineSequence(ctx, tx, metastore.DefineSequence{Sequence: q.Sequence, Restart: &q.Start}); err != nil {
				return err
			}
		}
	}
	return nil
}
