package monotonic

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/scalar"
	"skein/planner"
)

// span is a range of values, in the forms of literals. Both ends belong to it, and nil is an open end.
type span struct{ low, high any }

// step is a function of one argument, with what is known about the order of its results.
type step struct {
	arg planner.Expr
	// falls says that the result decreases as the argument grows.
	falls bool
	// inexact says that the last digits of the results may be out of order.
	inexact bool
	// accepts, if not nil, reports whether the other fields are true for a range without an open end. They are not true
	// for any other range.
	accepts func(span) bool
	// turns, if not nil, returns the points inside a range at which the result may lie beyond those of the ends.
	turns func(span) []any

	formulas []formula // whose results bound the function's
}

// maxSteps bounds the work for one range.
const maxSteps = 24

// chainOf returns the column that e is a function of, and the steps from there. The column is nil if a step is not known.
func chainOf(e planner.Expr) (*planner.Column, []*step) {
	var steps []*step
	for len(steps) < maxSteps {
		if isCoalesce(e) {
			e = e.(*planner.Call).Args[0]
		}
		if column, ok := e.(*planner.Column); ok && (isNumber(e) || isInstant(e)) {
			slices.Reverse(steps)
			return column, steps
		}
		e = inLocalTime(e)
		s := stepOf(e)
		if s == nil {
			break
		}
		s.define(e)
		steps, e = append(steps, s), s.arg
	}
	return nil, nil
}

// isCoalesce recognises a column whose NULLs are replaced. The ranges of a column are those of its other values.
func isCoalesce(e planner.Expr) bool {
	c, ok := e.(*planner.Call)
	if ok = ok && c.Func == "coalesce"; ok {
		_, ok = c.Args[0].(*planner.Column)
	}
	return ok && arrow.TypeEqual(c.DataType, c.Args[0].Type())
}

// stepOf describes the outermost operation of e, or returns nil.
func stepOf(e planner.Expr) *step {
	switch e := e.(type) {
	case *planner.Cast:
		if isNumber(e.Arg) && isNumber(e) {
			return &step{arg: e.Arg}
		}
		return timeCast(e)
	case *planner.Call:
		switch at := varying(e); {
		case at < 0:
		case isNumber(e.Args[at]):
			return numberStep(e, at)
		case isInstant(e.Args[at]):
			return timeStep(e, at)
		default:
			return intervalStep(e, at)
		}
	}
	return nil
}

// increases reports whether the result of a call never decreases as the argument at a position grows.
func increases(c *planner.Call, at int, properties scalar.Properties) bool {
	return properties.Has(scalar.Increasing) && len(c.Args) == 1 || properties.Has(scalar.IncreasingInFirst) && at == 0
}

// varying returns the position of a call's only argument that is no literal, or -1.
func varying(c *planner.Call) int {
	varies := func(e planner.Expr) bool { _, isLiteral := e.(*planner.Literal); return !isLiteral }
	at := slices.IndexFunc(c.Args, varies)
	if slices.ContainsFunc(c.Args[at+1:], varies) {
		return -1
	}
	return at
}

// define sets the formulas of the step, which computes e.
func (s *step) define(e planner.Expr) {
	x := variable(0, s.arg.Type())
	var replace func(planner.Expr) (planner.Expr, error)
	replace = func(e planner.Expr) (planner.Expr, error) {
		if e == s.arg {
			return x, nil
		}
		return planner.RebuildExpr(e, replace)
	}
	e, _ = replace(e)
	bounds := []planner.Expr{e}
	if s.inexact {
		bounds = withMargins(e)
	}
	for _, bound := range bounds {
		s.formulas = append(s.formulas, newFormula(bound, x))
	}
}

// apply returns a range that has the results for all arguments in a range, if one is known.
func (s *step) apply(in span) (out span, known bool) {
	isOpen := in.low == nil || in.high == nil
	// NaN sorts above all numbers, and stays there when the others change their order.
	reversesNaN := s.falls && in.high == nil && hasNaN(s.arg.Type())
	refused := s.accepts != nil && (isOpen || !s.accepts(in))
	if refused || reversesNaN || isSpecial(in.low) || isSpecial(in.high) {
		return out, false
	}
	points := []any{in.low, in.high}
	if s.turns != nil {
		points = append(points, s.turns(in)...)
	}
	for _, point := range points {
		for i := 0; i < len(s.formulas) && point != nil; i++ {
			f := &s.formulas[i]
			result := f.of(point)
			if result == nil || isSpecial(result) {
				return out, false
			}
			out.extend(f.expr.Type(), result)
		}
	}
	if s.falls {
		in.low, in.high = in.high, in.low
	}
	if in.low == nil {
		out.low = nil
	}
	if in.high == nil {
		out.high = nil
	}
	return out, true
}

// extend adds a value to a range, which is empty at first.
func (s *span) extend(dt arrow.DataType, value any) {
	switch {
	case s.low == nil:
		s.low, s.high = value, value
	case compare(dt, value, s.high) > 0:
		s.high = value
	case compare(dt, value, s.low) < 0:
		s.low = value
	}
}
