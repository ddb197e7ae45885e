package compiler

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/fileset"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/semantics"
	"skein/sql"
	"skein/sqlstate"
)

// bindFailure returns the error of a statement that does not bind. If the statement binds to the definitions of its
// transaction's snapshot, a concurrent change is the cause, and the error is 40001. A dropped table keeps its 42P01,
// which clients use to test whether a table exists.
func (c *Compiler) bindFailure(ctx context.Context, env txn.Env, in *sessionctx.Scope, s *sql.Statement, declared []arrow.DataType, cause error) error {
	t, _ := c.sessions.Transaction(ctx, env.Tx) // The call has reported an ended session already.
	_, then := t.FixedSnapshot()
	if then == nil || then.Version == c.cluster.Current().Version() || !blamesStatement(cause) {
		return cause
	}
	meta, now := *then, c.cluster.Current().Meta
	meta.Hidden = now.Hidden // Hidden has the tables that the transaction has created since its snapshot.
	if sqlstate.CodeOf(cause) == sqlstate.UndefinedTable {
		dropped := func(t *catalog.Table) bool { return now.Relation(t.ID) == nil }
		meta.Tables, meta.Views = slices.DeleteFunc(slices.Clone(meta.Tables), dropped), slices.DeleteFunc(slices.Clone(meta.Views), dropped)
	}
	former := &sources{env: env, lakes: new(fileset.Lakes), former: &cluster.Snapshot{Meta: &meta}}
	if _, err := sql.BindIn(env.Context(ctx), s, in.Session, c.catalog(in, former), declared); err != nil {
		return cause
	}
	return t.Outdated(cause)
}

// blamesStatement reports whether an error says that a statement does not fit the definitions. A missing privilege does
// not count, because a revocation takes effect at once.
func blamesStatement(err error) bool {
	code := sqlstate.CodeOf(err)
	return code != sqlstate.InsufficientPrivilege && slices.Contains([]sqlstate.Code{"0A", "22", "3F", "42"}, code[:2])
}

// fitsResult reports whether a client that has the statement's schema can take rows of another one. A column may have
// become NOT NULL. PostgreSQL's protocol does not describe nullability, so there it may also have become nullable.
func (st *Statement) fitsResult(now *arrow.Schema) bool {
	return slices.EqualFunc(st.Schema().Fields(), now.Fields(), func(told, f arrow.Field) bool {
		if told.Nullable || st.Scope.Has(semantics.PostgresResults) {
			f.Nullable = told.Nullable
		}
		return told.Equal(f)
	})
}

// ResultChanged returns the error for a statement whose result or parameter types differ from those that its client
// received. The code is 40001 if one of its relations changed after the transaction's snapshot.
func (c *Compiler) ResultChanged(ctx context.Context, tx *txn.Transaction, now *Statement, hint string) error {
	cause := sqlstate.New(sqlstate.FeatureNotSupported, "cached plan must not change result type").WithHint("%s", hint).
		Because(sqlstate.ResultChanged, sqlstate.Object{})
	t, _ := c.sessions.Transaction(ctx, tx) // The call has reported an ended session already.
	at, then := t.FixedSnapshot()
	changed := func(r resolution) bool {
		if r.object != nil {
			was := now.Scope.Catalog(&cluster.Snapshot{Meta: then}).Object(r.object.ID)
			return was == nil || was.Revision != r.object.Revision
		}
		return r.relation.Defined > at || slices.ContainsFunc(r.relation.Columns, func(c catalog.Column) bool { return c.Added > at })
	}
	if then != nil && slices.ContainsFunc(now.reads.relations, changed) {
		return t.Outdated(cause)
	}
	return cause
}
