package ddl

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// NotInTransaction returns the error for a definition that a transaction could not undo.
func NotInTransaction() error {
	return sqlstate.New(sqlstate.ActiveTransaction, "this statement cannot run inside a transaction").
		WithDetail("A transaction could not undo it.").
		WithHint("Commit or roll back first, or turn autocommit on, and send the statement by itself.")
}

// CheckAllKinds fails in a transaction that cannot change schemas, sequences and roles. Tx may be nil.
func (e *Executor) CheckAllKinds(tx *txn.Transaction) error {
	switch {
	case tx == nil:
	case !tx.FollowsPostgreSQL() && !tx.Catalog.IsRestore():
		return NotInTransaction() // Released Flight clients answer this error by running the statement alone.
	case !e.cluster.Current().Meta.Compatibility.Open(compat.TransactionalDefinitions):
		return sqlstate.New(sqlstate.ObjectNotInState, "this statement cannot run inside a transaction while the cluster's upgrade is not finalized").
			WithHint("Send it by itself, or run skein admin upgrade finalize.")
	}
	return nil
}

// DefineSequence creates a sequence, or replaces the definition of one.
func (e *Executor) DefineSequence(ctx context.Context, tx *txn.Transaction, request metastore.DefineSequence) error {
	change := metastore.CatalogChange{Sequence: &request}
	// Another session may have changed the sequence since the statement was bound.
	if old := e.txns.Catalog(tx).SequenceByID(request.Sequence.ID); old != nil && old.Version == request.Sequence.Version {
		change.FormerSequence = &old.Sequence
	}
	return e.Define(ctx, tx, change)
}

// withSequences creates the sequences that the columns of a transaction's new table ask for, and returns
// the table that uses them. It owns them once it is published.
func (e *Executor) withSequences(ctx context.Context, tx *txn.Transaction, t *catalog.Table) (*catalog.Table, error) {
	t = new(*t)
	t.Columns = slices.Clone(t.Columns)
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.Sequence == nil || c.Sequence.ID != 0 {
			continue
		}
		meta, q := e.txns.Catalog(tx), *c.Sequence
		q.Schema, q.Temporary = t.Schema, t.Temporary
		q.Name = cmp.Or(q.Name, catalog.DerivedName(t.Name+"_"+c.Name, "seq", func(name string) bool {
			_, table := meta.TableNamed(t.Schema, name)
			_, view := meta.ViewNamed(t.Schema, name)
			return table || view || name == t.Name || meta.SequenceNamed(t.Schema, name) != nil
		}))
		if err := e.DefineSequence(ctx, tx, metastore.DefineSequence{Sequence: q, Owner: t.ACL.OwnerName()}); err != nil {
			return nil, err
		}
		preview, _ := tx.Preview()
		q.ID = catalog.SequenceID(preview.ViewID)
		c.SetDefault(q.NextValue())
		c.Sequence = &q
	}
	return t, nil
}
