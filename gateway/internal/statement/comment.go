package statement

import (
	"context"

	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/sql/bind"
	"skein/sqlstate"
)

func init() {
	register(handler[*bind.Comment]{kind: "ddl", transactional: true, exec: setComment})
}

func setComment(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.Comment) error {
	if b.Index != nil {
		t, err := indexedTable(ctx, tx, e, *b.Index, false)
		if err != nil {
			return err
		}
		if at := t.IndexNamed(b.Index.Name); at < 0 || t.Indexes[at].Constraint {
			return sqlstate.New(sqlstate.FeatureNotSupported, "a comment on index %q, which belongs to a constraint, is not supported", b.Index.Name).
				WithHint("Use COMMENT ON CONSTRAINT.")
		}
		b = &bind.Comment{Relation: t.ID, Constraint: b.Index.Name, Text: b.Text}
	}
	if err := mayComment(ctx, tx, e, b); err != nil {
		return err
	}
	request := metastore.Comment{
		Schema: b.Schema, Relation: b.Relation, Column: b.Column,
		Constraint: b.Constraint, Sequence: b.Sequence, Text: b.Text,
	}
	if err := e.ddl.CheckAllKinds(tx); err != nil && (b.Relation == 0 || b.Sequence != 0) {
		return err
	}
	return e.ddl.Define(ctx, tx, metastore.CatalogChange{Comment: &request})
}

// mayComment checks that the caller owns the object. If the object is gone, the meta group reports that later.
func mayComment(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.Comment) error {
	if b.Schema != "" {
		return e.ownSchema(ctx, tx, b.Schema)
	}
	return e.check(ctx, tx, func(a metastore.Access) error {
		meta := e.txns.Catalog(tx)
		if t := meta.Relation(b.Relation); t != nil {
			return a.OwnTable(t)
		}
		if q := meta.SequenceByID(b.Sequence); q != nil {
			return a.Own("sequence "+q.QualifiedName(), q.ACL)
		}
		return a.Own("database skein", meta.Policy.OrInitial().Database)
	})
}
