package rewrite

import (
	"context"

	"skein/internal/base/rules"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

const (
	// minGrowthBudget is how many terms pushdown may add to the smallest tree.
	minGrowthBudget = 1 << 13
	// freeCopyTerms is the size up to which copies of a condition for the branches of
	// a union are not charged to the growth budget.
	freeCopyTerms = 256
)

// pushdown moves conditions towards the scans. Joins are handed to
// joinRegion, which also orders them.
type pushdown struct {
	ctx       context.Context
	estimator *cost.Estimator
	cluster   *cluster
	on        func(rules.Rule) bool
	// budget is how many terms conditions may still gain by inlining and copying.
	// A condition that exceeds it stays where it is.
	budget int
}

// newPushdown prepares the pushdown for a tree of the given planSize.
func newPushdown(ctx context.Context, estimator *cost.Estimator, c *cluster, size int) *pushdown {
	return &pushdown{ctx: ctx, estimator: estimator, cluster: c, on: rules.From(ctx).On, budget: minGrowthBudget + 8*size}
}

// grow takes terms from the budget and reports whether it had enough.
func (p *pushdown) grow(terms int) bool {
	if terms > p.budget {
		return false
	}
	p.budget -= terms
	return true
}

// push returns a node with n's output, filtered by conds over it.
func (p *pushdown) push(n logical.Node, conds []logical.Expr) (logical.Node, error) {
	if err := p.ctx.Err(); err != nil {
		return nil, err
	}
	conds = p.simplify(conds)
	if neverTrue(conds) {
		return emptyOf(n), nil
	}
	if r, ok := filterRule(n); ok && len(conds) > 0 && !p.on(r) {
		in, err := p.push(n, nil)
		if err != nil {
			return nil, err
		}
		return filterBy(in, conds), nil
	}
	switch n := n.(type) {
	case *logical.Scan:
		return p.intoScan(n, conds), nil
	case *logical.Filter:
		return p.throughFilter(n, conds)
	case *logical.Project:
		return p.throughProject(n, conds)
	case *logical.Aggregate:
		return p.throughAggregate(n, conds)
	case *logical.Join:
		return p.throughJoin(n, conds)
	case *logical.NearestJoin:
		return p.throughNearest(n, conds)
	case *logical.Union:
		return p.throughUnion(n, conds)
	case *logical.Unnest:
		return p.throughUnnest(n, conds)
	case *logical.Window:
		return p.throughWindow(n, conds)
	case *logical.Sort:
		if n.Limit < 0 {
			moved, kept := divide(conds, false, func(e logical.Expr) bool { return !logical.IsVolatile(e) })
			return p.around(n, n.Input, moved, kept)
		}
		return p.around(n, n.Input, nil, conds)
	case *logical.Limit:
		if n.Limit < 0 && n.Offset == 0 { // OFFSET 0 blocks only conditions that can fail
			moved, kept := partition(conds, func(e logical.Expr) bool { return !logical.IsVolatile(e) && !logical.CanFail(e) && !isTolerant(e) })
			return p.around(n, n.Input, moved, kept)
		}
		return p.around(n, n.Input, nil, conds)
	case *logical.Barrier:
		return p.throughBarrier(n, conds)
	case *logical.With:
		return p.throughWith(n, conds)
	case *logical.Recursive:
		return p.aroundRecursive(n, conds)
	}
	var err error
	n = logical.MapInputs(n, func(in logical.Node) logical.Node { // no condition passes any other node
		pushed, failed := p.push(in, nil)
		if failed != nil {
			err = failed
			return in
		}
		return pushed
	})
	return filterBy(n, conds), err
}

// filterRule returns the rule that lets conditions pass a node with one kind of pushdown.
func filterRule(n logical.Node) (rules.Rule, bool) {
	switch n.(type) {
	case *logical.Scan:
		return rules.FilterIntoScan, true
	case *logical.Project:
		return rules.FilterBelowProjection, true
	case *logical.Aggregate:
		return rules.FilterBelowAggregate, true
	case *logical.Union:
		return rules.FilterBelowUnion, true
	case *logical.Window:
		return rules.FilterBelowWindow, true
	case *logical.Sort, *logical.Limit:
		return rules.FilterBelowSort, true
	case *logical.Unnest:
		return rules.FilterBelowUnnest, true
	}
	return 0, false
}

// simplify splits conditions at ANDs, and simplifies them.
func (p *pushdown) simplify(conds []logical.Expr) []logical.Expr {
	if p.on(rules.SimplifyConditions) {
		return simplify(conds)
	}
	return logical.Conjuncts(logical.And(conds...))
}

// around pushes moved below n and filters n by kept.
func (p *pushdown) around(n, input logical.Node, moved, kept []logical.Expr) (logical.Node, error) {
	in, err := p.push(input, moved)
	if err != nil {
		return nil, err
	}
	return filterBy(logical.WithInput(n, in), kept), nil
}

func (p *pushdown) intoScan(n *logical.Scan, conds []logical.Expr) logical.Node {
	if n.Filter != nil {
		conds = p.simplify(append([]logical.Expr{n.Filter}, conds...))
	}
	switch {
	case neverTrue(conds):
		return emptyOf(n)
	case len(conds) == 0:
		return &logical.Scan{Table: n.Table, Alias: n.Alias, Files: n.Files, Projection: n.Projection}
	}
	return &logical.Scan{Table: n.Table, Alias: n.Alias, Files: n.Files, Projection: n.Projection, Filter: logical.And(conds...)}
}

// throughFilter pushes a filter's conditions into its input. Volatile conditions stay, and run once per row that passes
// the others.
func (p *pushdown) throughFilter(n *logical.Filter, conds []logical.Expr) (logical.Node, error) {
	moved, kept := divide(p.simplify(append(logical.Conjuncts(n.Predicate), conds...)), false, func(e logical.Expr) bool { return !logical.IsVolatile(e) })
	in, err := p.push(n.Input, moved)
	if err != nil {
		return nil, err
	}
	return filterBy(in, kept), nil
}

// throughProject restates conditions over the projection's input.
func (p *pushdown) throughProject(n *logical.Project, conds []logical.Expr) (logical.Node, error) {
	moved, kept := divide(conds, false, func(e logical.Expr) bool {
		growth, ok := logical.Inlining(e, n.Exprs)
		if !ok {
			return false
		}
		stays := logical.IsVolatile(e)
		logical.Walk(e, func(x logical.Expr) {
			if c, ok := x.(*logical.Column); ok && logical.IsVolatile(n.Exprs[c.Index]) {
				stays = true
			}
		})
		return !stays && p.grow(growth)
	})
	for i, e := range moved {
		moved[i] = logical.Substitute(e, n.Exprs)
	}
	return p.around(n, n.Input, moved, kept)
}

// throughNearest pushes conditions on the left input, unless the join returns the right rows that no left row has
// chosen. A condition on the right input would make another row the nearest.
func (p *pushdown) throughNearest(n *logical.NearestJoin, conds []logical.Expr) (_ logical.Node, err error) {
	out, width := *n, logical.OutputWidth(n.Left)
	passes := n.Kind == logical.InnerJoin || n.Kind == logical.LeftJoin && p.on(rules.FilterBelowJoin)
	moved, kept := divide(conds, n.Kind == logical.InnerJoin, func(e logical.Expr) bool {
		return passes && logical.ColumnsWithin(e, 0, width) && !logical.IsVolatile(e)
	})
	out.Left, err = p.push(n.Left, moved)
	if err != nil {
		return nil, err
	}
	out.Right, err = p.push(n.Right, nil)
	if err != nil {
		return nil, err
	}
	return filterBy(&out, kept), nil
}

// throughAggregate pushes conditions on group columns. Without groups none may
// move: the aggregate has a row even when its input is empty.
func (p *pushdown) throughAggregate(n *logical.Aggregate, conds []logical.Expr) (logical.Node, error) {
	fields := logical.OutputFields(n.Input)
	onGroups := func(e logical.Expr) bool {
		return logical.HasColumns(e) && logical.ColumnsWithin(e, 0, len(n.GroupBy)) && !logical.IsVolatile(e) && sameForEquals(e)
	}
	moved, kept := divide(conds, false, onGroups)
	for _, e := range kept {
		implied := impliedByOr(e, func(x logical.Expr) bool { return onGroups(x) && !logical.CanFail(x) })
		if implied != nil && p.on(rules.ImpliedConditions) && p.grow(logical.ExprSize(implied)) {
			moved = append(moved, implied)
		}
	}
	groups := make([]logical.Expr, len(n.GroupBy))
	for i, g := range n.GroupBy {
		groups[i] = logical.ColumnAt(fields, g)
	}
	for i, e := range moved {
		moved[i] = logical.Substitute(e, groups)
	}
	return p.around(n, n.Input, moved, kept)
}

// throughUnion pushes conditions into every branch.
func (p *pushdown) throughUnion(n *logical.Union, conds []logical.Expr) (logical.Node, error) {
	moved, kept := divide(conds, false, func(e logical.Expr) bool {
		size := logical.ExprSize(e)
		return !logical.IsVolatile(e) && (size <= freeCopyTerms || p.grow(size*(len(n.Branches)-1)))
	})
	branches := make([]logical.Node, len(n.Branches))
	for i, b := range n.Branches {
		var err error
		branches[i], err = p.push(b, moved)
		if err != nil {
			return nil, err
		}
	}
	return filterBy(&logical.Union{Branches: branches}, kept), nil
}

// throughWindow pushes conditions on the columns that rows are partitioned by:
// they drop partitions as a whole.
func (p *pushdown) throughWindow(n *logical.Window, conds []logical.Expr) (logical.Node, error) {
	whole := make([]bool, logical.OutputWidth(n))
	for _, c := range n.PartitionBy {
		whole[c] = true
	}
	moved, kept := divide(conds, false, func(e logical.Expr) bool {
		drops := logical.HasColumns(e) && !logical.IsVolatile(e) && sameForEquals(e)
		logical.Walk(e, func(x logical.Expr) {
			if c, ok := x.(*logical.Column); ok && !whole[c.Index] {
				drops = false
			}
		})
		return drops
	})
	return p.around(n, n.Input, moved, kept)
}

// partition splits conditions by a test, keeping their order.
func partition(conds []logical.Expr, test func(logical.Expr) bool) (yes, no []logical.Expr) {
	for _, c := range conds {
		if test(c) {
			yes = append(yes, c)
		} else {
			no = append(no, c)
		}
	}
	return yes, no
}
