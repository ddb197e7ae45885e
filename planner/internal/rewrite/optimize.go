package rewrite

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// Optimize rewrites a tree into an equivalent, cheaper one. The output schema
// stays exactly the same: names, order, types and nullability. Statements may
// still hold unbound parameters. A nil Metadata means that nothing is known of
// the tables.
//
// In order: common tables that are cheap or read once are merged into what reads
// them; aggregates of distinct values are split; projections that can fail move up;
// conditions are simplified; predicates move down to the scans and joins are ordered;
// totals of the same rows are merged; outer joins move above selective joins, and
// aggregates below joins; windows over whole partitions become aggregates; joins
// that would compare all pairs get keys or aggregated
// inputs; limits move down and into sorts; subtrees without rows collapse; columns that
// nobody reads are dropped; and equal subexpressions and subtrees are computed once.
func Optimize(root logical.Node, metadata logical.Metadata) (logical.Node, error) {
	return OptimizeContext(context.Background(), root, metadata)
}

// OptimizeContext is Optimize with cancellation: it returns the error of a
// context that has ended.
func OptimizeContext(ctx context.Context, root logical.Node, metadata logical.Metadata) (logical.Node, error) {
	before, err := logical.Validate(root, true)
	if err != nil {
		return nil, err
	}
	estimator := cost.NewEstimator(metadata)
	n := postponeFailures(splitDistinct(inlineCommons(root, nil)))
	size, err := planSize(n)
	if err != nil {
		return nil, err
	}
	if err := estimator.AddCTEs(n); err != nil {
		return nil, err
	}
	if n, err = newPushdown(ctx, estimator, size).push(n, nil); err != nil {
		return nil, err
	}
	sizes := &estimates{ctx: ctx, estimator: estimator}
	for _, rewrite := range []func(*estimates, logical.Node) logical.Node{mergeTotals, liftOuterJoins, aggregatePartitions, aggregateEagerly, avoidAllPairs} {
		if n = rewrite(sizes, n); sizes.err != nil {
			return nil, sizes.err
		}
	}
	inline := func(n logical.Node) logical.Node { return inlineCommons(n, estimator) }
	reduceKeys := func(n logical.Node) logical.Node { return reduceGroupKeys(ctx, n) }
	for _, rewrite := range []func(logical.Node) logical.Node{pushLimits, collapseEmpty, inline, reduceKeys, pruneColumns, shareSubexpressions} {
		n = rewrite(n)
		if err := ctx.Err(); err != nil {
			return nil, err
		}
	}
	if err := checkColumns(n); err != nil {
		return nil, err
	}
	if n, err = shareEqual(ctx, estimator, n); err != nil {
		return nil, err
	}
	if err := sameOutput(before, logical.OutputFields(n)); err != nil {
		return nil, err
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
