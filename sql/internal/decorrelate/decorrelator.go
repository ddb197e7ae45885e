package decorrelate

import (
	"context"
	"slices"

	"skein/internal/base/rules"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

const (
	// maxPlanNodes bounds the operators of one query after decorrelation.
	maxPlanNodes = 1 << 15
	// maxCopiedNodes is the size of the largest subplan that is copied.
	maxCopiedNodes = 24
)

// Decorrelator rewrites the subqueries of one statement as joins.
type Decorrelator struct {
	ctx           context.Context
	report        *syntax.Reporter
	build         *ir.Builder
	parameterized func(*planner.Limit) bool
	ctes          map[planner.CommonID]*deferred // the results of deferCTE
	steps         map[planner.Node]*fromStep
	// evaluatedOnce has the uncorrelated subqueries, which run once even inside a correlated one.
	evaluatedOnce map[planner.Node]bool
}

// New returns a Decorrelator. parameterized reports whether a Limit takes a count from a
// parameter.
func New(ctx context.Context, report *syntax.Reporter, build *ir.Builder, parameterized func(*planner.Limit) bool) *Decorrelator {
	return &Decorrelator{
		ctx: ctx, report: report, build: build, parameterized: parameterized,
		ctes: make(map[planner.CommonID]*deferred), steps: make(map[planner.Node]*fromStep), evaluatedOnce: make(map[planner.Node]bool),
	}
}

func (d *Decorrelator) on(r rules.Rule) bool { return rules.From(d.ctx).On(r) }

// Share prepares n for several uses. An uncorrelated node that is large or volatile becomes
// a shared subplan. Any other node is returned unchanged.
func (d *Decorrelator) Share(n planner.Node) planner.Node {
	if countNodes(n, maxCopiedNodes) <= maxCopiedNodes && !planner.IsVolatileNode(n) || !Shareable(n) {
		return n
	}
	return d.build.NewCTE("", n).Scan()
}

// EvaluateOnce marks an uncorrelated node to be evaluated only once, even if it is volatile and lies inside a correlated
// subquery.
func (d *Decorrelator) EvaluateOnce(n planner.Node) { d.evaluatedOnce[n] = true }

// Shareable reports whether n can be a shared subplan: it depends on no outer row and no recursion.
func Shareable(n planner.Node) bool { return !Correlated(n) && !readsWorkingTable(n) }

func readsWorkingTable(n planner.Node) bool {
	_, ok := n.(*planner.WorkingScan)
	return ok || slices.ContainsFunc(n.Inputs(), readsWorkingTable)
}

// CheckSize fails if n has too many operators, or if the statement is canceled.
func (d *Decorrelator) CheckSize(n planner.Node) error {
	if countNodes(n, maxPlanNodes) > maxPlanNodes {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the query expands to more than %d operators", maxPlanNodes).
			WithHint("Rewrite nested correlated subqueries as joins, or split the statement.")
	}
	return d.ctx.Err()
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
