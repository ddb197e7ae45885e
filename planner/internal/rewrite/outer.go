package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/rules"
	"skein/planner/internal/logical"
)

// throughJoin pushes conditions into a join of any kind.
func (p *pushdown) throughJoin(n *logical.Join, conds []logical.Expr) (logical.Node, error) {
	switch n.Kind {
	case logical.InnerJoin, logical.CrossJoin:
		if lifted := raisedAfter(n); lifted != nil {
			return p.push(lifted, conds)
		}
		if reorderable(n) {
			return p.throughJoins(n, conds)
		}
	case logical.RightJoin:
		return p.push(commuted(n), conds)
	}
	if !isExistenceJoin(n.Kind) {
		conds = p.normalized(conds, sidesOf(n).relates)
	}
	if simpler := simplifyOuterJoin(n, conds); simpler != nil && p.on(rules.SimplifyOuterJoins) {
		return p.push(simpler, conds)
	}
	if anti, rest := asAntiJoin(n, conds); anti != nil && p.on(rules.LeftToAntiJoin) {
		return p.push(anti, rest)
	}
	if sunk, rest := sinkScalar(n, conds); sunk != nil && p.on(rules.ScalarPushdown) {
		return p.push(sunk, rest)
	}
	return p.throughNonInnerJoin(n, conds)
}

// asAntiJoin recognises a left join under an IS NULL test of a right key, which keeps only the unmatched rows. It also
// returns the other conditions.
func asAntiJoin(n *logical.Join, conds []logical.Expr) (logical.Node, []logical.Expr) {
	width := logical.OutputWidth(n.Left)
	unmatched, rest := partition(conds, func(e logical.Expr) bool {
		test, ok := e.(*logical.Call)
		if !ok || test.Func != "is null" {
			return false
		}
		c, ok := test.Args[0].(*logical.Column)
		return ok && slices.ContainsFunc(n.On, func(k logical.JoinKey) bool { return !k.NullSafe && width+k.Right == c.Index })
	})
	if n.Kind != logical.LeftJoin || len(unmatched) == 0 {
		return nil, nil
	}
	return nullExtended(n, &logical.Join{Kind: logical.AntiJoin, Left: n.Left, Right: n.Right, On: n.On, Residual: n.Residual}, 0), rest
}

// nullExtendedByJoin reports whether a column of n comes from the nullable side of an outer join.
func nullExtendedByJoin(n logical.Node, column int) bool {
	join, ok := n.(*logical.Join)
	if !ok {
		return false
	}
	if column >= logical.OutputWidth(join.Left) {
		return join.Kind == logical.LeftJoin || join.Kind == logical.FullJoin
	}
	return join.Kind == logical.RightJoin || join.Kind == logical.FullJoin || nullExtendedByJoin(join.Left, column)
}

// commuted returns a right join as the left join of the swapped inputs.
func commuted(n *logical.Join) logical.Node {
	left, right := logical.OutputFields(n.Left), logical.OutputFields(n.Right)
	swapped := make([]int, len(left)+len(right))
	for i := range swapped {
		swapped[i] = i + len(right)
		if i >= len(left) {
			swapped[i] = i - len(left)
		}
	}
	on := make([]logical.JoinKey, len(n.On))
	for i, k := range n.On {
		on[i] = logical.JoinKey{Left: k.Right, Right: k.Left, NullSafe: k.NullSafe}
	}
	join := &logical.Join{Kind: logical.LeftJoin, Left: n.Right, Right: n.Left, On: on, Residual: logical.Remap(n.Residual, swapped)}
	return logical.SelectColumns(join, swapped)
}

// simplifyOuterJoin strengthens a join whose NULL-extended rows the conditions above reject: a left join becomes inner,
// and a full join left, right or inner. It returns nil if they reject none.
func simplifyOuterJoin(n *logical.Join, conds []logical.Expr) logical.Node {
	width := logical.OutputWidth(n.Left)
	total := width + logical.OutputWidth(n.Right)
	kind := n.Kind
	switch n.Kind {
	case logical.LeftJoin:
		if logical.RejectsNulls(conds, width, total) {
			kind = logical.InnerJoin
		}
	case logical.FullJoin:
		noLeft, noRight := logical.RejectsNulls(conds, 0, width), logical.RejectsNulls(conds, width, total)
		switch {
		case noLeft && noRight:
			kind = logical.InnerJoin
		case noLeft:
			kind = logical.LeftJoin
		case noRight:
			kind = logical.RightJoin
		}
	}
	if kind == n.Kind {
		return nil
	}
	if kind == logical.InnerJoin && len(n.On) == 0 && n.Residual == nil {
		kind = logical.CrossJoin
	}
	return withNullability(&logical.Join{Kind: kind, Left: n.Left, Right: n.Right, On: n.On, Residual: n.Residual}, logical.OutputFields(n))
}

// withNullability returns n with its columns marked nullable where the fields are.
func withNullability(n logical.Node, fields []arrow.Field) logical.Node {
	exprs, names := make([]logical.Expr, len(fields)), make([]string, len(fields))
	for i := range fields {
		exprs[i], names[i] = logical.ColumnAt(fields, i), fields[i].Name
	}
	return logical.NewProject(n, exprs, names)
}

// throughNonInnerJoin pushes conditions into a join that is not an inner one. A condition on left columns alone moves
// to the left input, unless the join NULL-extends that side. The join's own condition may filter the right input, and
// for a semi join the left one too.
func (p *pushdown) throughNonInnerJoin(n *logical.Join, conds []logical.Expr) (logical.Node, error) {
	width := logical.OutputWidth(n.Left)
	total := width + logical.OutputWidth(n.Right)
	keepsLeft := n.Kind == logical.LeftJoin || n.Kind == logical.SingleJoin || n.Kind == logical.MarkJoin
	passes := n.Kind != logical.FullJoin && p.on(rules.FilterBelowJoin)
	moved, kept := divide(conds, !keepsLeft, func(e logical.Expr) bool {
		return passes && logical.HasColumns(e) && logical.ColumnsWithin(e, 0, width) && !logical.IsVolatile(e)
	})
	residual := p.normalized(logical.Conjuncts(n.Residual), sidesOf(n).relates)
	on := slices.Clone(n.On)
	var rightConds []logical.Expr
	if passes {
		own, rest := divide(residual, true, func(e logical.Expr) bool {
			return logical.HasColumns(e) && logical.ColumnsWithin(e, width, total) && !logical.IsVolatile(e)
		})
		for _, e := range own {
			rightConds = append(rightConds, logical.ShiftColumns(e, -width))
		}
		residual = rest
		for _, e := range slices.Concat(knownComparisons(n.Left), moved) {
			if p.on(rules.ImpliedConditions) {
				rightConds = append(rightConds, impliedRight(n, e)...)
			}
		}
	}
	if n.Kind == logical.SemiJoin && passes {
		own, rest := divide(residual, true, func(e logical.Expr) bool { return logical.ColumnsWithin(e, 0, width) && !logical.IsVolatile(e) })
		moved, residual = append(moved, own...), rest
	}
	if n.Kind == logical.SemiJoin || n.Kind == logical.AntiJoin {
		sunk, err := p.sink(n, on, residual, rightConds, moved)
		if sunk != nil || err != nil {
			if err != nil {
				return nil, err
			}
			return filterBy(sunk, kept), nil
		}
	}
	left, err := p.push(n.Left, moved)
	if err != nil {
		return nil, err
	}
	right, err := p.push(n.Right, rightConds)
	if err != nil {
		return nil, err
	}
	out := &logical.Join{Kind: n.Kind, Left: left, Right: right, On: on}
	if len(residual) > 0 {
		out.Residual = logical.And(residual...)
	}
	return filterBy(out, kept), nil
}

// impliedRight copies a comparison of a left key with constants to the right key, since other right rows cannot match.
// For a mark join it also keeps the right rows with a NULL key.
func impliedRight(n *logical.Join, e logical.Expr) []logical.Expr {
	column, ok := comparedWithConstant(e)
	if !ok {
		return nil
	}
	fields := logical.OutputFields(n.Right)
	var out []logical.Expr
	for _, k := range n.On {
		f := fields[k.Right]
		if k.Left != column || n.Kind == logical.MarkJoin && f.Nullable {
			continue
		}
		same := true
		implied := logical.MapColumns(e, func(c *logical.Column) logical.Expr {
			same = same && arrow.TypeEqual(c.DataType, f.Type)
			return &logical.Column{Index: k.Right, Name: f.Name, DataType: f.Type, Null: f.Nullable}
		})
		if same {
			out = append(out, implied)
		}
	}
	return out
}
