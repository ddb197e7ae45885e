package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner/internal/logical"
)

// maxCompared bounds the conditions among which repetitions are looked for.
const maxCompared = 64

// simplify returns the conditions that a WHERE, HAVING or ON condition
// requires, where NULL counts as false: split at ANDs, with constants folded,
// repetitions dropped and factors common to all branches of an OR taken out.
// A condition that cannot hold comes back as the one literal FALSE.
func simplify(conds []logical.Expr) []logical.Expr {
	var out []logical.Expr
	for _, c := range conds {
		for _, part := range logical.Conjuncts(c) {
			for _, s := range logical.Conjuncts(simplifyCondition(part)) {
				switch {
				case isConstant(s, true):
				case neverTrue([]logical.Expr{s}):
					return []logical.Expr{logical.BoolLiteral(false)}
				case len(out) > maxCompared || logical.IsVolatile(s) || !slices.ContainsFunc(out, func(o logical.Expr) bool { return logical.EqualExpr(o, s) }):
					out = append(out, s)
				}
			}
		}
	}
	return out
}

// neverTrue reports whether a condition among conds is the constant FALSE or
// NULL.
func neverTrue(conds []logical.Expr) bool {
	return slices.ContainsFunc(conds, func(e logical.Expr) bool {
		l, ok := e.(*logical.Literal)
		return ok && l.Value != true
	})
}

func isConstant(e logical.Expr, value bool) bool {
	l, ok := e.(*logical.Literal)
	return ok && l.Value == value
}

// simplifyCondition simplifies one condition for which NULL counts as false.
func simplifyCondition(e logical.Expr) logical.Expr {
	e = unwrapEqualities(e)
	c, ok := e.(*logical.Call)
	if !ok {
		return e
	}
	switch c.Func {
	case "and":
		parts := simplify(c.Args)
		if len(parts) == 0 {
			return logical.BoolLiteral(true)
		}
		return logical.And(parts...)
	case "or":
		return simplifyOr(c)
	case "=", "<>":
		// A condition that moves into a branch of a union may meet the branch's constants.
		a, _ := c.Args[0].(*logical.Literal)
		b, _ := c.Args[len(c.Args)-1].(*logical.Literal)
		if a != nil && b != nil && arrow.TypeEqual(a.DataType, b.DataType) && logical.IdenticalIfEqual(a.DataType) {
			return logical.BoolLiteral(a.Value != nil && b.Value != nil && logical.EqualValue(a.Value, b.Value) == (c.Func == "="))
		}
	case "not":
		// Below NOT, NULL and FALSE differ: only literals are folded.
		if l, ok := c.Args[0].(*logical.Literal); ok {
			b, known := l.Value.(bool)
			return logical.BoolLiteral(known && !b)
		}
	}
	return e
}

// simplifyOr turns (a and x) or (a and y) into a and (x or y).
func simplifyOr(e *logical.Call) logical.Expr {
	var branches [][]logical.Expr
	for _, d := range logical.Disjuncts(e) {
		parts := simplify([]logical.Expr{d})
		if len(parts) == 0 {
			return logical.BoolLiteral(true)
		}
		if !neverTrue(parts) {
			branches = append(branches, parts)
		}
	}
	if len(branches) == 0 {
		return logical.BoolLiteral(false)
	}
	var common []logical.Expr
	for _, factor := range branches[0][:min(len(branches[0]), maxCompared)] {
		inAll := !logical.IsVolatile(factor)
		for _, b := range branches[1:] {
			inAll = inAll && slices.ContainsFunc(b, func(x logical.Expr) bool { return logical.EqualExpr(x, factor) })
		}
		if inAll {
			common = append(common, factor)
		}
	}
	var alternatives []logical.Expr
	for _, b := range branches {
		rest := slices.DeleteFunc(slices.Clone(b), func(x logical.Expr) bool {
			return slices.ContainsFunc(common, func(f logical.Expr) bool { return logical.EqualExpr(f, x) })
		})
		if len(rest) == 0 { // this branch adds nothing to the common factors
			return logical.And(common...)
		}
		alternatives = append(alternatives, logical.And(rest...))
	}
	return logical.And(append(common, unwrapEqualities(logical.Or(alternatives...)))...)
}

// impliedByOr returns a weaker condition than an OR, made of the conjuncts of its branches
// that usable accepts. It returns nil if a branch has none.
func impliedByOr(e logical.Expr, usable func(logical.Expr) bool) logical.Expr {
	branches := logical.Disjuncts(e)
	if len(branches) < 2 {
		return nil
	}
	for i, b := range branches {
		own, _ := partition(logical.Conjuncts(b), usable)
		if len(own) == 0 {
			return nil
		}
		branches[i] = logical.And(own...)
	}
	return logical.Or(branches...)
}

// sameForEquals reports whether e has equal results for rows whose columns are equal.
func sameForEquals(e logical.Expr) bool {
	return !logical.TellsEqualsApart(e, func(x logical.Expr) bool { _, ok := x.(*logical.Column); return ok })
}

// divide splits conditions into those that move below an operator and those that stay. dropsRows says that the operator
// removes rows. A condition must not raise an error for those rows, nor for rows that the conditions above reject. So
// if it can fail, a logical.Tolerate copy moves down and a logical.Recheck stays.
func divide(conds []logical.Expr, dropsRows bool, movable func(logical.Expr) bool) (moved, kept []logical.Expr) {
	moved, kept = partition(conds, movable)
	if !dropsRows && !slices.ContainsFunc(kept, func(e logical.Expr) bool { return !isRecheck(e) }) {
		return moved, kept
	}
	moved, rechecks := tolerated(moved)
	return moved, append(kept, rechecks...)
}

// tolerated returns conditions that cannot fail, and the rechecks that complete them.
func tolerated(conds []logical.Expr) (safe, rechecks []logical.Expr) {
	for _, c := range conds {
		switch {
		case isRecheck(c):
			rechecks = append(rechecks, c)
		case logical.CanFail(c):
			safe, rechecks = append(safe, logical.Tolerate(c)), append(rechecks, logical.Recheck(c))
		default:
			safe = append(safe, c)
		}
	}
	return safe, rechecks
}

func isRecheck(e logical.Expr) bool { return logical.ArgumentOf(logical.RecheckFunc, e) != nil }

func isTolerant(e logical.Expr) bool { return logical.ArgumentOf(logical.TolerateFunc, e) != nil }
