package compiler

import (
	"context"
	"slices"

	"skein/gateway/internal/txn"
	"skein/internal/exec/shapefit"
)

// Any write may widen a column whose type was inferred from a JSON file (see package shapefit), and so change the result types of
// the statements that use it. That is no error for a client which learns those types only with the result.

// UsesInferredColumns reports whether a relation of the statement has a column that a write may widen.
func (st *Statement) UsesInferredColumns() bool {
	return slices.ContainsFunc(st.reads.relations, func(r resolution) bool { return r.relation != nil && shapefit.HasInferred(r.relation) })
}

// BindWriteAgain is BindAgain for a write. Its result types may follow a widened column if lateSchema is set.
func (c *Compiler) BindWriteAgain(ctx context.Context, env txn.Env, st *Statement, lateSchema bool) (*Statement, error) {
	return c.bindAgainIn(ctx, env, st.Scope, st, lateSchema && st.UsesInferredColumns())
}

// BindAfterChange is BindWriteAgain for a statement that has itself changed a table, in env.Tx if that is not nil.
func (c *Compiler) BindAfterChange(ctx context.Context, env txn.Env, st *Statement, lateSchema bool) (*Statement, error) {
	return c.bindAgainIn(ctx, env, st.Scope.WithChangesOf(env.Tx), st, lateSchema && st.UsesInferredColumns())
}
