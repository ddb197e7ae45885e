package logical

import (
	"bytes"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// placeholder is an expression that exists only during binding, such as a subquery.
type placeholder interface {
	Equal(other Expr) bool
}

// EqualExpr reports whether two expressions are structurally equal. Either may be nil.
func EqualExpr(a, b Expr) bool {
	if a == b || a == nil || b == nil {
		return a == b
	}
	if x, ok := a.(*Column); ok {
		y, ok := b.(*Column)
		return ok && x.Index == y.Index
	}
	return sameStructure(a, b) && (a.Type() == b.Type() || arrow.TypeEqual(a.Type(), b.Type()))
}

func sameStructure(a, b Expr) bool {
	switch a := a.(type) {
	case *Literal:
		b, ok := b.(*Literal)
		return ok && EqualValue(a.Value, b.Value)
	case *Param:
		b, ok := b.(*Param)
		return ok && a.Ordinal == b.Ordinal
	case *Call:
		b, ok := b.(*Call)
		return ok && a.Func == b.Func && EqualExprs(a.Args, b.Args)
	case *Cast:
		b, ok := b.(*Cast)
		return ok && EqualExpr(a.Arg, b.Arg)
	case *Case:
		b, ok := b.(*Case)
		return ok && EqualExpr(a.Else, b.Else) &&
			slices.EqualFunc(a.Whens, b.Whens, func(x, y When) bool { return EqualExpr(x.Cond, y.Cond) && EqualExpr(x.Then, y.Then) })
	case *InList:
		b, ok := b.(*InList)
		return ok && a.Negate == b.Negate && EqualExpr(a.Arg, b.Arg) &&
			slices.EqualFunc(a.List, b.List, func(x, y *Literal) bool { return EqualExpr(x, y) })
	case placeholder:
		return a.Equal(b)
	}
	return false
}

// EqualExprs applies EqualExpr to two lists, element by element.
func EqualExprs(a, b []Expr) bool { return slices.EqualFunc(a, b, EqualExpr) }

// EqualValue reports whether two values of literals are identical. NaN is identical to NaN.
// Values that only compare as equal are not, such as 0 and -0, or 1 month and 30 days.
func EqualValue(a, b any) bool {
	switch x := a.(type) {
	case float64:
		y, ok := b.(float64)
		return ok && (math.Float64bits(x) == math.Float64bits(y) || math.IsNaN(x) && math.IsNaN(y))
	case []byte:
		y, ok := b.([]byte)
		return ok && bytes.Equal(x, y)
	case LazyText:
		y, ok := b.(LazyText)
		return ok && x.Identity() == y.Identity()
	}
	return a == b
}
