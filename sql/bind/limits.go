package bind

import (
	"skein/planner"
	"skein/sqlstate"
)

const (
	// maxBoundExprs bounds the expressions that one statement binds. It exceeds what
	// fits in a statement's text, but stars expand and some queries are bound again.
	maxBoundExprs = 1 << 21
	// maxPlanNodes bounds the operators of one query after decorrelation.
	maxPlanNodes = 1 << 15
	// maxWindows bounds the different PARTITION BY and ORDER BY clauses of one SELECT.
	maxWindows = 2048
	// maxGroupingKeys bounds the grouping sets of one SELECT times its grouping keys.
	maxGroupingKeys = 1 << 20
	// maxOutputColumns bounds a select list. No Arrow message may have more fields.
	maxOutputColumns = 1 << 16
)

// step counts bound expressions and checks for cancellation.
func (b *binder) step(exprs int) error {
	if b.bound += exprs; b.bound > maxBoundExprs {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the statement expands to more than %d expressions", maxBoundExprs).
			WithHint("Split the statement, or remove NOT MATERIALIZED from its WITH queries.")
	}
	return b.ctx.Err()
}

// checkPlan refuses a plan with too many operators and checks for cancellation.
func (b *binder) checkPlan(n planner.Node) error {
	if countNodes(n, maxPlanNodes) > maxPlanNodes {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the query expands to more than %d operators", maxPlanNodes).
			WithHint("Rewrite nested correlated subqueries as joins, or split the statement.")
	}
	return b.ctx.Err()
}

// countNodes counts the nodes of a tree. It stops once the count exceeds limit.
func countNodes(n planner.Node, limit int) int {
	count := 1
	for _, in := range n.Inputs() {
		if count > limit {
			break
		}
		count += countNodes(in, limit-count)
	}
	return count
}
