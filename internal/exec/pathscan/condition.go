package pathscan

import (
	"slices"

	"skein/internal/exec/eval"
	"skein/planner"
)

// This file simplifies restated expressions where only their truth matters: in filters, after WHEN, and for zone maps.

// withTruth returns a condition, and records its cheaper form.
func (r *rewriter) withTruth(exact, truth planner.Expr) planner.Expr {
	r.truths[exact] = truth
	return exact
}

// condition returns an expression that chooses the same rows as a restated one, and raises the same errors.
func (r *rewriter) condition(e planner.Expr) planner.Expr {
	conjuncts := planner.Conjuncts(e)
	for i, c := range conjuncts {
		conjuncts[i] = r.truth(c)
	}
	return planner.And(conjuncts...)
}

// truth is condition for an operand.
func (r *rewriter) truth(e planner.Expr) planner.Expr {
	if truth, ok := r.truths[e]; ok {
		return truth
	}
	c, ok := e.(*planner.Call)
	switch {
	case !ok:
	case c.Func == "and" && !planner.CanFail(c): // False keeps a row from the later operands, and NULL does not.
		return rebuilt(c, r.truth)
	case c.Func == "or", c.Func == planner.TolerateFunc:
		return rebuilt(c, r.truth)
	case c.Func == "coalesce" && len(c.Args) == 2 && neverTrue(c.Args[1]): // as in JSON_EXISTS
		return r.truth(c.Args[0])
	}
	return e
}

// neverTrue reports whether an expression only chooses among false and NULL.
func neverTrue(e planner.Expr) bool {
	if c, ok := e.(*planner.Case); ok {
		mayBeTrue := func(w planner.When) bool { return !neverTrue(w.Then) }
		return planner.Leakproof(c) && neverTrue(c.Else) && !slices.ContainsFunc(c.Whens, mayBeTrue)
	}
	l, ok := e.(*planner.Literal)
	return ok && l.Value != true
}

// bound describes a restated value for zone maps. In each row, it equals one of values, or one of the others applies.
type bound struct {
	values []planner.Expr
	others []planner.When
}

// bounded returns a usual value that some cases override, and records its bound.
func (r *rewriter) bounded(usual planner.Expr, others []planner.When, values ...planner.Expr) planner.Expr {
	e := unless(usual, others...)
	if len(others) > 0 {
		r.bounds[e] = bound{values, others}
	}
	return e
}

// skipCondition returns a condition on the typed columns that holds wherever a restated one is true.
func (r *rewriter) skipCondition(e planner.Expr) planner.Expr {
	e = r.truth(e)
	if c, ok := e.(*planner.Call); ok && (c.Func == "and" || c.Func == "or") {
		return rebuilt(c, r.skipCondition)
	}
	var value planner.Expr
	if !planner.ContainsExpr(e, func(x planner.Expr) bool { value = x; return r.bounds[x].values != nil }) {
		return e
	}
	var branches []planner.Expr
	for _, v := range r.bounds[value].values {
		if branch := replaced(e, value, v); !foldsToUntrue(branch) {
			branches = append(branches, branch)
		}
	}
	for _, other := range r.bounds[value].others {
		branches = append(branches, other.Cond)
	}
	return planner.Or(branches...)
}

func foldsToUntrue(e planner.Expr) bool {
	folded, err := eval.Fold(e)
	return err == nil && neverTrue(folded)
}

// replaced returns e with another value in the place of one subexpression.
func replaced(e, old, value planner.Expr) planner.Expr {
	if e == old {
		return value
	}
	return rebuilt(e, func(operand planner.Expr) planner.Expr { return replaced(operand, old, value) })
}
