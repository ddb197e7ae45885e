package ir

import (
	"bytes"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/exec"
	"skein/planner"
	"skein/sqlstate"
)

// placeholder is an expression that exists only during binding, such as a subquery.
type placeholder interface {
	Equal(other planner.Expr) bool
}

// composite is a placeholder with operands.
type composite interface {
	Rebuild(replace func(planner.Expr) (planner.Expr, error)) (planner.Expr, error)
}

// Rebuild returns a copy of e with its direct operands replaced. It returns a leaf
// unchanged.
func Rebuild(e planner.Expr, replace func(planner.Expr) (planner.Expr, error)) (planner.Expr, error) {
	switch e := e.(type) {
	case *planner.Call:
		args := make([]planner.Expr, len(e.Args))
		for i, a := range e.Args {
			var err error
			if args[i], err = replace(a); err != nil {
				return nil, err
			}
		}
		return &planner.Call{Func: e.Func, Args: args, DataType: e.DataType, Null: e.Null}, nil
	case *planner.Cast:
		arg, err := replace(e.Arg)
		if err != nil {
			return nil, err
		}
		return &planner.Cast{Arg: arg, DataType: e.DataType}, nil
	case *planner.InList:
		arg, err := replace(e.Arg)
		if err != nil {
			return nil, err
		}
		return &planner.InList{Arg: arg, List: e.List, Negate: e.Negate}, nil
	case *planner.Case:
		return rebuildCase(e, replace)
	case composite:
		return e.Rebuild(replace)
	}
	return e, nil
}

// RebuildList returns a copy of list with each expression replaced.
func RebuildList(list []planner.Expr, replace func(planner.Expr) (planner.Expr, error)) ([]planner.Expr, error) {
	out := make([]planner.Expr, len(list))
	for i, e := range list {
		var err error
		if out[i], err = replace(e); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func rebuildCase(e *planner.Case, replace func(planner.Expr) (planner.Expr, error)) (planner.Expr, error) {
	out := &planner.Case{Whens: make([]planner.When, len(e.Whens)), DataType: e.DataType}
	var err error
	for i, w := range e.Whens {
		if out.Whens[i].Cond, err = replace(w.Cond); err != nil {
			return nil, err
		}
		if out.Whens[i].Then, err = replace(w.Then); err != nil {
			return nil, err
		}
	}
	if out.Else, err = replace(e.Else); err != nil {
		return nil, err
	}
	return out, nil
}

// MapColumns returns a copy of e with each column replaced.
func MapColumns(e planner.Expr, replace func(*planner.Column) planner.Expr) planner.Expr {
	if c, ok := e.(*planner.Column); ok {
		return replace(c)
	}
	out, _ := Rebuild(e, func(a planner.Expr) (planner.Expr, error) { return MapColumns(a, replace), nil })
	return out
}

// ShiftColumn returns a copy of c with by added to its ordinal.
func ShiftColumn(c *planner.Column, by int) *planner.Column {
	return &planner.Column{Index: c.Index + by, Name: c.Name, DataType: c.DataType, Null: c.Null}
}

// ShiftColumns applies ShiftColumn to every column of e.
func ShiftColumns(e planner.Expr, by int) planner.Expr {
	return MapColumns(e, func(c *planner.Column) planner.Expr { return ShiftColumn(c, by) })
}

// Equal reports whether two expressions are structurally equal.
func Equal(a, b planner.Expr) bool {
	if a == b {
		return true
	}
	if x, y := a.Type(), b.Type(); x != y && !arrow.TypeEqual(x, y) {
		return false
	}
	switch x := a.(type) {
	case *planner.Column:
		y, ok := b.(*planner.Column)
		return ok && x.Index == y.Index
	case *planner.Literal:
		y, ok := b.(*planner.Literal)
		return ok && equalValues(x.Value, y.Value)
	case *planner.Param:
		y, ok := b.(*planner.Param)
		return ok && x.Ordinal == y.Ordinal
	case *planner.Call:
		y, ok := b.(*planner.Call)
		return ok && x.Func == y.Func && slices.EqualFunc(x.Args, y.Args, Equal)
	case *planner.Cast:
		y, ok := b.(*planner.Cast)
		return ok && Equal(x.Arg, y.Arg)
	case *planner.InList:
		y, ok := b.(*planner.InList)
		return ok && x.Negate == y.Negate && Equal(x.Arg, y.Arg) &&
			slices.EqualFunc(x.List, y.List, func(m, n *planner.Literal) bool { return Equal(m, n) })
	case *planner.Case:
		y, ok := b.(*planner.Case)
		return ok && Equal(x.Else, y.Else) && slices.EqualFunc(x.Whens, y.Whens, func(m, n planner.When) bool {
			return Equal(m.Cond, n.Cond) && Equal(m.Then, n.Then)
		})
	case placeholder:
		return x.Equal(b)
	}
	return false
}

func equalValues(a, b any) bool {
	if x, ok := a.(float64); ok && x == 0 { // 0 and -0 differ
		return a == b && math.Signbit(x) == math.Signbit(b.(float64))
	}
	x, isBytes := a.([]byte)
	if y, ok := b.([]byte); ok && isBytes {
		return bytes.Equal(x, y)
	}
	return !isBytes && a == b
}

// Contains reports whether test holds for e or for a subexpression. It searches the
// operands of a subquery, but not its plan.
func Contains(e planner.Expr, test func(planner.Expr) bool) bool {
	if test(e) {
		return true
	}
	if c, ok := e.(*planner.Call); ok { // the common case, without a copy
		return slices.ContainsFunc(c.Args, func(a planner.Expr) bool { return Contains(a, test) })
	}
	found := false
	_, _ = Rebuild(e, func(a planner.Expr) (planner.Expr, error) {
		found = found || Contains(a, test)
		return a, nil
	})
	return found
}

// Replace returns a copy of e with subexpressions replaced, top down. replace returns
// nil to descend.
func Replace(e planner.Expr, replace func(planner.Expr) planner.Expr) planner.Expr {
	if r := replace(e); r != nil {
		return r
	}
	out, _ := Rebuild(e, func(a planner.Expr) (planner.Expr, error) { return Replace(a, replace), nil })
	return out
}

// HasColumn reports whether e reads a column.
func HasColumn(e planner.Expr) bool {
	return Contains(e, func(x planner.Expr) bool { _, ok := x.(*planner.Column); return ok })
}

// HasParam reports whether e contains a parameter.
func HasParam(e planner.Expr) bool {
	if _, ok := e.(*planner.Param); ok {
		return true
	}
	found := false
	_, _ = Rebuild(e, func(a planner.Expr) (planner.Expr, error) {
		found = found || HasParam(a)
		return a, nil
	})
	return found
}

// ReadsOnly reports whether all columns of e are in [low, high).
func ReadsOnly(e planner.Expr, low, high int) bool {
	return !Contains(e, func(x planner.Expr) bool {
		c, ok := x.(*planner.Column)
		return ok && (c.Index < low || c.Index >= high)
	})
}

// Volatile reports whether e calls a volatile function.
func Volatile(e planner.Expr) bool {
	return Contains(e, func(x planner.Expr) bool {
		call, ok := x.(*planner.Call)
		return ok && planner.Volatile(call.Func)
	})
}

// Conjuncts splits a condition at its ANDs.
func Conjuncts(e planner.Expr) []planner.Expr {
	call, ok := e.(*planner.Call)
	if !ok || call.Func != "and" {
		return []planner.Expr{e}
	}
	var out []planner.Expr
	for _, a := range call.Args {
		out = append(out, Conjuncts(a)...)
	}
	return out
}

// Evaluate computes a constant expression. It refuses a volatile one.
func Evaluate(e planner.Expr) (*planner.Literal, error) {
	if Volatile(e) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a random value where a constant is needed is not supported")
	}
	return exec.EvalConst(e)
}

// Substitute replaces the parameters of e by their values, and folds what has become constant.
func Substitute(e planner.Expr, value func(*planner.Param) (planner.Expr, error)) (planner.Expr, error) {
	if !HasParam(e) {
		return e, nil
	}
	var replace func(planner.Expr) (planner.Expr, error)
	replace = func(e planner.Expr) (planner.Expr, error) {
		if p, ok := e.(*planner.Param); ok {
			return value(p)
		}
		return Rebuild(e, replace)
	}
	replaced, err := replace(e)
	if err != nil {
		return nil, err
	}
	return exec.Fold(replaced)
}
