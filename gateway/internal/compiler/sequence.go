package compiler

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/sessionctx"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Sequence reads fresh metadata, because a definition is derived from its result.
func (c relationCatalog) Sequence(ctx context.Context, schema, name string) (*catalog.Sequence, error) {
	if _, err := c.compiler.cluster.Fresh(ctx); err != nil {
		return nil, err
	}
	q, err := c.compiler.LookupSequence(ctx, c.in, schema, name)
	if err != nil {
		return nil, err
	}
	return &q.Sequence, nil
}

// LookupSequence finds a sequence that a session sees.
func (c *Compiler) LookupSequence(ctx context.Context, in *sessionctx.Scope, schema, name string) (*metastore.SequenceState, error) {
	t, err := c.lookup(ctx, in, schema, name)
	if err != nil {
		return nil, err
	}
	q := in.Catalog(c.cluster.Current()).SequenceNamed(t.Schema, t.Name)
	if q == nil {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is not a sequence", t.QualifiedName())
	}
	return q, nil
}

// LookupAny finds a relation of any kind that a session sees.
func (c *Compiler) LookupAny(ctx context.Context, in *sessionctx.Scope, schema, name string) (*catalog.Table, error) {
	return c.lookup(ctx, in, schema, name)
}
