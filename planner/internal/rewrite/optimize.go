package rewrite

import (
	"cmp"
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// Optimize rewrites a tree into an equivalent, cheaper one. The output schema stays exactly the same: names, order,
// types and nullability. The tree may hold unbound parameters. metadata may be nil if there are no statistics. If it is
// a planner.WorkerCounter, the rules count the cost of exchanges. They use the functions of a new release only if its
// method Open(compat.Gate) allows that.
//
// The rules, in order: inline common tables that are cheap or read once; pull up projections that can fail; simplify
// conditions; push down predicates and order joins; split DISTINCT aggregates; merge totals of the same rows; move
// outer joins above selective joins, and aggregates below joins; turn whole-partition windows into aggregates; give
// nested-loop joins keys or aggregated inputs; push down limits; collapse empty subtrees; drop dependent keys and
// unused columns; materialize wide columns after a top-k; number text keys; choose the groups for a limit; compute
// expressions before joins; share equal subexpressions; move reads of JSON to their scans; and share equal subtrees.
func Optimize(root logical.Node, metadata logical.Metadata) (logical.Node, error) {
	return OptimizeContext(context.Background(), root, metadata)
}

// OptimizeContext is Optimize with cancellation: it returns the error of a
// context that has ended. It leaves out the rules that the context turns off.
func OptimizeContext(ctx context.Context, root logical.Node, metadata logical.Metadata) (logical.Node, error) {
	before, err := logical.Validate(root, true)
	if err != nil {
		return nil, err
	}
	if root, err = measureFiles(ctx, root); err != nil {
		return nil, err
	}
	estimator, on := cost.NewEstimator(metadata), rules.From(ctx).On
	sizes := &estimates{ctx: ctx, estimator: estimator, cluster: newCluster(metadata, root), on: on}
	n, err := sizes.apply(inlineCommons(root, sizes.inlinesFreely), beforePushdown)
	if err != nil {
		return nil, err
	}
	size, err := planSize(n)
	if err != nil {
		return nil, err
	}
	if err := estimator.AddCTEs(n); err != nil {
		return nil, err
	}
	if n, err = newPushdown(ctx, estimator, sizes.cluster, size).push(n, nil); err != nil {
		return nil, err
	}
	if n, err = sizes.apply(n, afterPushdown); err != nil {
		return nil, err
	}
	if err := checkColumns(n); err != nil {
		return nil, err
	}
	if on(rules.ShareSubplans) {
		if n, err = shareEqual(ctx, estimator, n); err != nil {
			return nil, err
		}
	}
	if err := sameOutput(before, logical.OutputFields(n)); err != nil {
		return nil, err
	}
	return n, nil
}

// pass rewrites a whole tree. One with several rules asks which of them are on.
type pass struct {
	rewrite func(*estimates, logical.Node) logical.Node
	rules   []rules.Rule
}

// passOf is the pass of one rule that needs no estimates.
func passOf(r rules.Rule, rewrite func(logical.Node) logical.Node) pass {
	return pass{func(_ *estimates, n logical.Node) logical.Node { return rewrite(n) }, []rules.Rule{r}}
}

var (
	beforePushdown = []pass{passOf(rules.PostponeErrors, postponeFailures)}
	afterPushdown  = []pass{
		{splitDistinct, []rules.Rule{rules.SplitDistinct}},
		{mergeTotals, []rules.Rule{rules.MergeTotals}},
		{liftOuterJoins, []rules.Rule{rules.LiftOuterJoins}},
		{aggregatePartitions, []rules.Rule{rules.WholePartitions}},
		{sortTopValues, []rules.Rule{rules.SortTopValues}},
		passOf(rules.SumsOfOffsets, deriveSums),
		{aggregateEagerly, []rules.Rule{rules.RedundantDistinct, rules.EagerAggregation}},
		{avoidAllPairs, []rules.Rule{rules.ExistsOneRow, rules.ResidualKeys, rules.JoinExtremes, rules.JoinExpansion}},
		passOf(rules.LimitPushdown, pushLimits),
		passOf(rules.CollapseEmpty, collapseEmpty),
		{inlineAgain, []rules.Rule{rules.InlineCTEs, rules.CopyJoinCTEs}},
		passOf(rules.DerivedKeys, dropDerivedKeys),
		{reduceGroupKeys, []rules.Rule{rules.ReduceGroupKeys}},
		passOf(rules.PruneColumns, pruneColumns),
		passOf(rules.PruneColumns, prunePivots),
		{fetchLate, []rules.Rule{rules.LateColumns}},
		{useSurrogateKeys, []rules.Rule{rules.SurrogateKeys}},
		{limitGroups, []rules.Rule{rules.LimitGroups}},
		{computeEarly, []rules.Rule{rules.EarlyExpressions}},
		passOf(rules.ShareSubexpressions, shareSubexpressions),
		passOf(rules.EarlyJSONPaths, readJSONEarly),
	}
)

// apply runs the passes that have a rule which is on.
func (e *estimates) apply(n logical.Node, passes []pass) (logical.Node, error) {
	for _, p := range passes {
		if slices.ContainsFunc(p.rules, e.on) {
			n = p.rewrite(e, n)
		}
		if err := cmp.Or(e.err, e.ctx.Err()); err != nil {
			return nil, err
		}
	}
	return n, nil
}

// sameOutput guards the contract of Optimize.
func sameOutput(before, after []arrow.Field) error {
	if len(before) != len(after) {
		return logical.Invalidf("rewriting changed the output from %d to %d columns", len(before), len(after))
	}
	for i := range before {
		b, a := &before[i], &after[i]
		if b.Name != a.Name || b.Nullable != a.Nullable || !arrow.TypeEqual(b.Type, a.Type) {
			return logical.Invalidf("rewriting changed output column %q from %s (nullable %t) to %q %s (nullable %t)",
				b.Name, catalog.TypeName(b.Type), b.Nullable, a.Name, catalog.TypeName(a.Type), a.Nullable)
		}
	}
	return nil
}

// filterBy filters a node by conditions that hold together, if any.
func filterBy(n logical.Node, conds []logical.Expr) logical.Node {
	if len(conds) == 0 {
		return n
	}
	if neverTrue(conds) {
		return emptyOf(n)
	}
	return &logical.Filter{Input: n, Predicate: logical.And(conds...)}
}

// emptyOf is a table without rows in place of a node.
func emptyOf(n logical.Node) logical.Node { return &logical.Values{Fields: n.Schema()} }

func isEmpty(n logical.Node) bool {
	v, ok := n.(*logical.Values)
	return ok && len(v.Rows) == 0
}

// underProjection returns the input of a projection and its expressions. It returns any
// other node with its columns.
func underProjection(n logical.Node) (logical.Node, []logical.Expr) {
	if p, ok := n.(*logical.Project); ok {
		return p.Input, p.Exprs
	}
	return n, columnExprs(logical.OutputFields(n))
}

func columnExprs(fields []arrow.Field) []logical.Expr {
	exprs := make([]logical.Expr, len(fields))
	for i := range fields {
		exprs[i] = logical.ColumnAt(fields, i)
	}
	return exprs
}
