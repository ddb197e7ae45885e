package inline

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/typecheck"
)

// maxCopiedTerms bounds the terms that the copies of an argument may add.
const maxCopiedTerms = 64

// placeholder stands for an argument while the body is bound.
type placeholder struct {
	value planner.Expr
	null  bool
}

func (p *placeholder) Type() arrow.DataType { return p.value.Type() }

// Nullable is true if the argument is nullable, or may become so.
func (p *placeholder) Nullable() bool { return p.null }

func (p *placeholder) String() string { return p.value.String() }

// Size counts the terms of an expression, with the operands of its subqueries.
func Size(e planner.Expr) (terms int) {
	planner.ContainsExpr(e, func(planner.Expr) bool { terms++; return false })
	return terms
}

// Copyable reports whether an argument may be written at each of its uses.
func Copyable(e planner.Expr) bool {
	return Size(e) <= maxCopiedTerms && !planner.IsVolatile(e) && !typecheck.HasSet(e) && !decorrelate.HasSubquery(e)
}

// Constant reports whether a copyable argument has one value throughout the statement.
func Constant(e planner.Expr) bool {
	return typecheck.IsUntyped(e) || Copyable(e) && !planner.ContainsExpr(e, func(x planner.Expr) bool {
		switch x.(type) {
		case *planner.Literal, *planner.Param, *planner.Call, *planner.Cast, *planner.Case, *planner.InList:
			return false
		}
		return true
	})
}

// WithPlaceholders returns the call with a placeholder for each argument that is not constant.
// nullable says that such an argument may become NULL after the body is bound.
func (c Call) WithPlaceholders(nullable bool) Call {
	c.Args = slices.Clone(c.Args)
	for i, a := range c.Args {
		if !Constant(a) {
			c.Args[i] = &placeholder{a, nullable || a.Nullable()}
		}
	}
	return c
}

// SameBody reports whether two results of WithPlaceholders bind to the same body.
func (c Call) SameBody(other Call) bool {
	return c.ID == other.ID && slices.EqualFunc(c.Args, other.Args, func(a, b planner.Expr) bool {
		_, x := a.(*placeholder)
		_, y := b.(*placeholder)
		return x && y && arrow.TypeEqual(a.Type(), b.Type()) || planner.EqualExpr(a, b)
	})
}

// Guard returns the condition under which a strict function runs, or nil if it always does.
func (c Call) Guard() planner.Expr {
	var tests []planner.Expr
	for _, a := range c.Args {
		if c.Function.Strict && a.Nullable() {
			tests = append(tests, &planner.Call{Func: "is not null", Args: []planner.Expr{a}, DataType: catalog.Boolean})
		}
	}
	if tests == nil {
		return nil
	}
	return planner.And(tests...)
}

// Substitute replaces the placeholders of the call in its body. Small arguments are copied, because
// rewrites and scans recognize the plain forms. A let expression evaluates each of the others once.
func (c Call) Substitute(body planner.Expr) planner.Expr {
	uses := map[planner.Expr]int{}
	planner.ContainsExpr(body, func(x planner.Expr) bool {
		if _, ok := x.(*placeholder); ok {
			uses[x]++
		}
		return false
	})
	var shared, values []planner.Expr
	copies := map[planner.Expr]planner.Expr{}
	for _, a := range c.Args {
		p, ok := a.(*placeholder)
		switch {
		case !ok:
		case Copyable(p.value) && (Size(p.value)-1)*(uses[p]-1) <= maxCopiedTerms:
			copies[p] = p.value
		default:
			shared, values = append(shared, p), append(values, p.value)
		}
	}
	copied := func(x planner.Expr) planner.Expr { return copies[x] }
	if shared == nil {
		return ir.Replace(body, copied)
	}
	return planner.Let(values, ir.Replace(readShared(body, shared, 0), copied))
}

// readShared replaces placeholders by the values of the innermost let expression, starting at index first. A nested let
// expression hides those values, so it gets them as additional values of its own.
func readShared(e planner.Expr, shared []planner.Expr, first int) planner.Expr {
	return ir.Replace(e, func(x planner.Expr) planner.Expr {
		if at := slices.Index(shared, x); at >= 0 {
			return planner.LetValue(first+at, x)
		}
		let, ok := x.(*planner.Call)
		if !ok || let.Func != planner.LetFunc {
			return nil
		}
		own := len(let.Args) - 1
		values, body := slices.Clone(let.Args[:own]), let.Args[own]
		if planner.ContainsExpr(body, func(x planner.Expr) bool { return slices.Contains(shared, x) }) {
			values, body = append(values, shared...), readShared(body, shared, own)
		}
		for i, value := range values {
			values[i] = readShared(value, shared, first)
		}
		return planner.Let(values, body)
	})
}
