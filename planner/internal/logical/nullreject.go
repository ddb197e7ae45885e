package logical

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/scalar"
)

// strictOver reports whether e is NULL in a row whose columns in [low, high)
// are all NULL.
func strictOver(e Expr, low, high int) bool {
	switch e := e.(type) {
	case *Column:
		return e.Index >= low && e.Index < high
	case *Cast:
		return strictOver(e.Arg, low, high)
	case *InList:
		return strictOver(e.Arg, low, high)
	case *Call:
		if e.Func == UnlessErrorFunc {
			return strictOver(e.Args[0], low, high) && strictOver(e.Args[1], low, high)
		}
		joinsArrays := e.Func == "||" && e.DataType.ID() == arrow.LIST // An array may gain a NULL.
		if joinsArrays || !propertiesOf(e.Func).Has(scalar.PropagatesNulls) {
			return false
		}
		for _, a := range e.Args {
			if strictOver(a, low, high) {
				return true
			}
		}
	}
	return false
}

// rejectsNulls reports whether a condition rejects every row whose columns in [low, high) are all NULL, such as a
// NULL-extended row of an outer join.
func rejectsNulls(e Expr, low, high int) bool {
	c, ok := e.(*Call)
	if !ok {
		return strictOver(e, low, high)
	}
	switch c.Func {
	case "and", TolerateFunc:
		return RejectsNulls(c.Args, low, high)
	case "or":
		for _, a := range c.Args {
			if !rejectsNulls(a, low, high) {
				return false
			}
		}
		return len(c.Args) > 0
	case "is not null", "is true", "is false":
		return len(c.Args) == 1 && strictOver(c.Args[0], low, high)
	}
	return strictOver(e, low, high)
}

// RejectsNulls reports whether one of conds fails for every row whose columns in [low,
// high) are all NULL.
func RejectsNulls(conds []Expr, low, high int) bool {
	for _, c := range conds {
		if rejectsNulls(c, low, high) {
			return true
		}
	}
	return false
}

// NullForNulls reports whether e is NULL in a row whose columns are all NULL.
func NullForNulls(e Expr) bool { return strictOver(e, 0, math.MaxInt) }
