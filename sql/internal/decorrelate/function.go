package decorrelate

import (
	"slices"

	"skein/planner"
	"skein/sql/internal/ir"
)

// Argument is Ref for the argument of an inlined function. Unlike a column, it does not make an
// aggregate belong to the enclosing query.
func (o *OuterRefs) Argument(value planner.Expr, name string) planner.Expr {
	ref := o.Ref(value, name).(*outerRef)
	ref.argument = true
	return ref
}

// origin identifies a subquery in the body of a function. Other subqueries have the zero value.
type origin struct{ body, ordinal int }

// MarkBody makes the subqueries of e equal to those of other bindings of the same body, so that
// GROUP BY and DISTINCT recognize a repeated call.
func MarkBody(e planner.Expr, body int) {
	ordinal := 0
	planner.ContainsExpr(e, func(x planner.Expr) bool {
		if s, ok := x.(*subqueryRef); ok {
			ordinal++
			s.scope.origin = origin{body, ordinal}
		}
		return false
	})
}

// Seal hides from the enclosing query the rows that the subqueries of e read. The barrier lies above the join of each
// subquery, because the correlated conditions that hide rows become conditions of that join.
func Seal(e planner.Expr) {
	planner.ContainsExpr(e, func(x planner.Expr) bool {
		if s, ok := x.(*subqueryRef); ok {
			s.scope.sealed = true
		}
		return false
	})
}

// behindBarrier returns the join of a subquery, with a barrier if the subquery is sealed.
func (s *subqueryRef) behindBarrier(joined planner.Node) planner.Node {
	if !s.scope.sealed {
		return joined
	}
	// A subquery that reads no outer value has all its conditions below the join, which the optimizer may then reorder.
	if join, ok := joined.(*planner.Join); ok && s.kind != anySubquery && !Correlated(s.plan) {
		join.Right = &planner.Barrier{Input: join.Right}
		return join
	}
	return &planner.Barrier{Input: joined}
}

// HasVolatileSubquery reports whether a subquery of e calls a volatile function.
func (d *Decorrelator) HasVolatileSubquery(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(x planner.Expr) bool {
		s, ok := x.(*subqueryRef)
		return ok && d.Volatile(s.plan)
	})
}

// Varies is planner.IsVolatile without current_setting. A custom setting that has no value yet is read at run time, and
// that must not change which statements are accepted.
func Varies(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(x planner.Expr) bool {
		call, ok := x.(*planner.Call)
		return ok && call.Func != "current_setting" && planner.IsVolatile(&planner.Call{Func: call.Func})
	})
}

// Volatile reports whether a plan, or a WITH query that it reads, calls a volatile function.
func (d *Decorrelator) Volatile(plan planner.Node) bool {
	seen := map[planner.CommonID]bool{}
	var volatile func(planner.Node) bool
	volatile = func(n planner.Node) bool {
		if scan, ok := n.(*planner.CommonScan); ok && !seen[scan.ID] {
			seen[scan.ID] = true
			return volatile(d.build.CTE(scan.ID).Input)
		}
		return slices.ContainsFunc(planner.NodeExprs(n), Varies) || slices.ContainsFunc(n.Inputs(), volatile)
	}
	return volatile(plan)
}

// sharedWithSubquery returns the parts of a let expression whose values a subquery reads, or nil. The
// join that computes the subquery cannot see those values.
func sharedWithSubquery(e planner.Expr) (values []planner.Expr, body planner.Expr) {
	let, ok := e.(*planner.Call)
	if !ok || let.Func != planner.LetFunc {
		return nil, nil
	}
	last := len(let.Args) - 1
	if !planner.ContainsExpr(let.Args[last], func(x planner.Expr) bool { _, ok := x.(*subqueryRef); return ok && planner.ContainsExpr(x, isLetValue) }) {
		return nil, nil
	}
	return slices.Clone(let.Args[:last]), let.Args[last]
}

func isLetValue(e planner.Expr) bool {
	call, ok := e.(*planner.Call)
	return ok && call.Func == planner.LetValueFunc
}

// computeOnce makes a volatile or large value a column of node. The rows that g skips have NULL there.
func computeOnce(node planner.Node, value planner.Expr, g guard) (planner.Node, planner.Expr) {
	switch {
	case g.never:
		return node, &planner.Literal{DataType: value.Type()}
	case !planner.IsVolatile(value) && planner.ExprSize(value) <= maxInlinedTerms:
		return node, value
	}
	for _, cond := range g.conditions() {
		value = &planner.Case{Whens: []planner.When{{Cond: cond, Then: value}}, Else: &planner.Literal{DataType: value.Type()}, DataType: value.Type()}
	}
	node, at := withColumn(node, value)
	return node, planner.ColumnOf(node.Schema(), at)
}

// ReadsColumns reports whether a reference reads the immediately enclosing query, and not a query further out.
func (o *OuterRefs) ReadsColumns() bool { return slices.ContainsFunc(o.args, ir.HasColumn) }
