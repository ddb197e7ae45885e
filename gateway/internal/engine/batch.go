package engine

import (
	"context"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/statement"
	"skein/planner"
)

// Batch is a series of executions of one write that may run as one statement. The zero value is empty.
type Batch struct {
	stmt *compiler.Statement
	sets [][]*planner.Literal
}

// Len returns the number of executions.
func (b *Batch) Len() int { return len(b.sets) }

// CanBatch reports whether the executions of a statement may form a Batch in the caller's transaction. That must follow
// PostgreSQL's rules, under which the executions share now() and fail together.
func (e *Engine) CanBatch(ctx context.Context, st *compiler.Statement) bool {
	if st.Target == nil || len(st.Notices()) > 0 { // Each execution repeats the notices.
		return false
	}
	t, _ := e.sessions.Transaction(ctx, nil) // An ended session has no transaction.
	return t.FollowsPostgreSQL() && dml.CanCount(st)
}

// AddToBatch adds an execution with the results of BindTyped, and reports whether it fits the earlier ones.
func (e *Engine) AddToBatch(ctx context.Context, b *Batch, st *compiler.Statement, args [][]*planner.Literal) bool {
	set := st.ParameterSets(args)[0]
	if b.stmt != nil && b.stmt != st {
		if st = e.compiler.Common(ctx, b.stmt, b.sets, st, set); st == nil {
			return false
		}
	}
	b.stmt, b.sets = st, append(b.sets, set)
	return true
}

// ExecuteBatch runs a batch for which CanBatch holds, with the results that its executions would have one after the other. If
// it cannot, it changes nothing and says how to go on. The caller closes the result's Returning.
func (e *Engine) ExecuteBatch(ctx context.Context, b *Batch) (dml.Result, statement.BatchOutcome, error) {
	return statement.UpdateBatch(ctx, e.executor, b.stmt, b.sets)
}
