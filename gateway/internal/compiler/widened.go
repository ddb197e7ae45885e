package compiler

import (
	"context"
	"slices"

	"skein/gateway/internal/txn"
	"skein/internal/shapefit"
)

// Any write may widen a column whose type was inferred from a JSON file (see package shapefit), and so change the result types of
// the statements that use it. That is no error for a client which learns those types only with the result.

type lateSchemaKey struct{}

// WithLateSchema marks a call whose client takes the schema of a write's result from the reply, or ignores that result.
func WithLateSchema(ctx context.Context) context.Context {
	return context.WithValue(ctx, lateSchemaKey{}, true)
}

// UsesInferredColumns reports whether a relation of the statement has a column that a write may widen.
func (st *Statement) UsesInferredColumns() bool {
	return slices.ContainsFunc(st.reads.relations, func(r resolution) bool { return r.relation != nil && shapefit.HasInferred(r.relation) })
}

// BindWriteAgain is BindAgain for a write. Its result types may follow a widened column in a call with WithLateSchema.
func (c *Compiler) BindWriteAgain(ctx context.Context, env txn.Env, st *Statement) (*Statement, error) {
	return c.bindAgainIn(ctx, env, st.Scope, st, followsWidening(ctx, st))
}

// BindAfterChange is BindWriteAgain for a statement that has itself changed a table, in env.Tx if that is not nil.
func (c *Compiler) BindAfterChange(ctx context.Context, env txn.Env, st *Statement) (*Statement, error) {
	return c.bindAgainIn(ctx, env, st.Scope.WithChangesOf(env.Tx), st, followsWidening(ctx, st))
}

func followsWidening(ctx context.Context, st *Statement) bool {
	return ctx.Value(lateSchemaKey{}) != nil && st.UsesInferredColumns()
}
