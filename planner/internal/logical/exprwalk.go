package logical

import (
	"bytes"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
)

// children returns the direct sub-expressions.
func children(e Expr) []Expr {
	switch e := e.(type) {
	case *Call:
		return e.Args
	case *Cast:
		return []Expr{e.Arg}
	case *Case:
		out := make([]Expr, 0, 2*len(e.Whens)+1)
		for _, w := range e.Whens {
			out = append(out, w.Cond, w.Then)
		}
		return append(out, e.Else)
	case *InList:
		return []Expr{e.Arg}
	}
	return nil
}

// Walk calls visit for e and all its subexpressions, in pre-order.
func Walk(e Expr, visit func(Expr)) {
	visit(e)
	for _, c := range children(e) {
		Walk(c, visit)
	}
}

// MapColumns returns e with each column replaced. The result shares the subexpressions
// that have no columns.
func MapColumns(e Expr, replace func(*Column) Expr) Expr {
	switch e := e.(type) {
	case *Column:
		return replace(e)
	case *Call:
		args := make([]Expr, len(e.Args))
		for i, a := range e.Args {
			args[i] = MapColumns(a, replace)
		}
		return &Call{Func: e.Func, Args: args, DataType: e.DataType, Null: e.Null}
	case *Cast:
		return &Cast{Arg: MapColumns(e.Arg, replace), DataType: e.DataType}
	case *Case:
		whens := make([]When, len(e.Whens))
		for i, w := range e.Whens {
			whens[i] = When{Cond: MapColumns(w.Cond, replace), Then: MapColumns(w.Then, replace)}
		}
		return &Case{Whens: whens, Else: MapColumns(e.Else, replace), DataType: e.DataType}
	case *InList:
		return &InList{Arg: MapColumns(e.Arg, replace), List: e.List, Negate: e.Negate}
	}
	return e
}

// Remap returns e with each column ordinal i replaced by mapping[i].
func Remap(e Expr, mapping []int) Expr {
	if e == nil {
		return nil
	}
	return MapColumns(e, func(c *Column) Expr {
		return &Column{Index: mapping[c.Index], Name: c.Name, DataType: c.DataType, Null: c.Null}
	})
}

// Substitute returns e with each column i replaced by exprs[i].
func Substitute(e Expr, exprs []Expr) Expr {
	return MapColumns(e, func(c *Column) Expr { return exprs[c.Index] })
}

// ColumnsWithin reports whether all columns of e are in [low, high).
func ColumnsWithin(e Expr, low, high int) bool {
	ok := true
	Walk(e, func(x Expr) {
		if c, is := x.(*Column); is && (c.Index < low || c.Index >= high) {
			ok = false
		}
	})
	return ok
}

// MarkColumns sets used[i] for each column i that e reads.
func MarkColumns(e Expr, used []bool) {
	if e == nil {
		return
	}
	Walk(e, func(x Expr) {
		if c, ok := x.(*Column); ok {
			used[c.Index] = true
		}
	})
}

// HasColumns reports whether e reads a column.
func HasColumns(e Expr) bool { return !ColumnsWithin(e, 0, 0) }

// Conjuncts splits a condition at its ANDs.
func Conjuncts(e Expr) []Expr { return split("and", e, nil) }

// Disjuncts splits a condition at its ORs.
func Disjuncts(e Expr) []Expr { return split("or", e, nil) }

func split(op string, e Expr, into []Expr) []Expr {
	if e == nil {
		return into
	}
	if c, ok := e.(*Call); ok && c.Func == op {
		for _, a := range c.Args {
			into = split(op, a, into)
		}
		return into
	}
	return append(into, e)
}

// EqualExpr reports whether two expressions are structurally equal.
func EqualExpr(a, b Expr) bool {
	switch a := a.(type) {
	case *Column:
		b, ok := b.(*Column)
		return ok && a.Index == b.Index
	case *Literal:
		b, ok := b.(*Literal)
		return ok && arrow.TypeEqual(a.DataType, b.DataType) && EqualValue(a.Value, b.Value)
	case *Call:
		b, ok := b.(*Call)
		return ok && a.Func == b.Func && arrow.TypeEqual(a.DataType, b.DataType) && EqualExprs(a.Args, b.Args)
	case *Cast:
		b, ok := b.(*Cast)
		return ok && arrow.TypeEqual(a.DataType, b.DataType) && EqualExpr(a.Arg, b.Arg)
	case *Case:
		b, ok := b.(*Case)
		return ok && arrow.TypeEqual(a.DataType, b.DataType) && len(a.Whens) == len(b.Whens) && EqualExprs(children(a), children(b))
	case *InList:
		b, ok := b.(*InList)
		if !ok || a.Negate != b.Negate || len(a.List) != len(b.List) || !EqualExpr(a.Arg, b.Arg) {
			return false
		}
		for i := range a.List {
			if !EqualExpr(a.List[i], b.List[i]) {
				return false
			}
		}
		return true
	case *Param:
		b, ok := b.(*Param)
		return ok && a.Ordinal == b.Ordinal
	}
	return false
}

// EqualExprs applies EqualExpr to two lists, element by element.
func EqualExprs(a, b []Expr) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if !EqualExpr(a[i], b[i]) {
			return false
		}
	}
	return true
}

// EqualValue reports whether two values of literals are identical. 0 and -0 are not.
func EqualValue(a, b any) bool {
	if x, ok := a.(float64); ok && x == 0 {
		return a == b && math.Signbit(x) == math.Signbit(b.(float64))
	}
	if x, ok := a.([]byte); ok {
		y, ok := b.([]byte)
		return ok && bytes.Equal(x, y)
	}
	if _, ok := b.([]byte); ok {
		return false
	}
	return a == b || a != a && b != b
}
