package compiler

import (
	"context"

	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/planner"
)

// Searcher runs f as a query, listed under text and subject to the limits of the caller's session. It passes f the
// query's state, the transaction to read in, which is tx or else the session's, and an id for the query.
type Searcher func(ctx context.Context, env txn.Env, text string, f func(ctx context.Context, env txn.Env, id string) error) error

// Search runs a query whose rows decide the columns of the statement, or a default. The binder has checked the privileges.
func (c historyCatalog) Search(ctx context.Context, query planner.Node, emit func(string) error) error {
	c.sources.shapedByRows = true
	return c.Survey(ctx, query, emit)
}

// SharedArgument has withTimes bind the statement again with its arguments.
func (c historyCatalog) SharedArgument(ordinal int) *planner.Literal {
	c.sources.wantsArguments = true
	return c.argument(ordinal)
}

// Survey runs a query for the binder.
func (c historyCatalog) Survey(ctx context.Context, query planner.Node, emit func(string) error) error {
	c.Now() // No cache may keep the statement.
	root, err := c.compiler.Optimize(ctx, c.sources.env.State.WithRules(c.in.Rules), query)
	if err != nil {
		return err
	}
	return c.compiler.Searcher(ctx, c.sources.env, c.sources.text, func(ctx context.Context, env txn.Env, id string) error {
		if c.sources.searchedAt == 0 {
			c.sources.searchedAt = c.compiler.cluster.Clock.Now()
		}
		to := coordinator.Sink{Snapshot: c.sources.searchedAt, Batch: func(b *columnar.Batch) error {
			return batchutil.EachRow(b, func(row int) error {
				if b.Cols[0].IsNull(row) {
					return nil
				}
				return emit(string(b.Cols[0].BytesAt(row)))
			})
		}}
		return c.compiler.coordinator.Run(ctx, env, id, &coordinator.Job{Root: root, Needs: c.sources.needs}, to)
	})
}

// WithSurvey binds a statement that has bind.Bound.DefersSurvey again, and reads the columns that it casts. sets are its
// arguments. metAmbiguousText says that it has failed with sqlstate.AmbiguousText.
func (c *Compiler) WithSurvey(ctx context.Context, env txn.Env, st *Statement, sets [][]*planner.Literal, metAmbiguousText bool) (*Statement, error) {
	return c.bindAgainIn(ctx, env, surveyScope(st, sets, metAmbiguousText), st, false)
}

// WriteWithSurvey is WithSurvey for a write that has met ambiguous text. Before that it may have widened a column, so
// lateSchema is as for BindAfterChange.
func (c *Compiler) WriteWithSurvey(ctx context.Context, env txn.Env, st *Statement, sets [][]*planner.Literal, lateSchema bool) (*Statement, error) {
	in := surveyScope(st, sets, true)
	if !st.UsesInferredColumns() {
		return c.bindAgainIn(ctx, env, in, st, false)
	}
	return c.bindAgainIn(ctx, env, in.WithChangesOf(env.Tx), st, lateSchema)
}

func surveyScope(st *Statement, sets [][]*planner.Literal, metAmbiguousText bool) *sessionctx.Scope {
	in := st.Scope.WithSurvey(metAmbiguousText)
	if len(sets) > 0 {
		in = in.WithArguments(sharedArguments(sets))
	}
	return in
}

// Snapshot returns the timestamp at which a query must read outside a transaction, or 0 for the time of its execution.
// A query whose columns were derived from rows, as in PIVOT, must read those same rows.
func (st *Statement) Snapshot() uint64 { return st.reads.searchedAt }
