package logical

import "slices"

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

// Walk calls visit for e and all its subexpressions, in pre-order. A composite is a leaf to it.
func Walk(e Expr, visit func(Expr)) {
	visit(e)
	for _, c := range children(e) {
		Walk(c, visit)
	}
}

// composite is an expression of the binder that has operands, such as a subquery.
type composite interface {
	Rebuild(replace func(Expr) (Expr, error)) (Expr, error)
}

// Contains reports whether test holds for e or for a subexpression. It tests in pre-order, and stops
// at the first match. It searches the operands of a composite, but not the plan of a subquery.
func Contains(e Expr, test func(Expr) bool) bool {
	if test(e) {
		return true
	}
	if c, ok := e.(composite); ok {
		return slices.ContainsFunc(operandsOf(c), func(operand Expr) bool { return Contains(operand, test) })
	}
	for _, c := range children(e) {
		if Contains(c, test) {
			return true
		}
	}
	return false
}

func operandsOf(c composite) (operands []Expr) {
	_, _ = c.Rebuild(func(operand Expr) (Expr, error) {
		operands = append(operands, operand)
		return operand, nil
	})
	return operands
}

// RebuildExpr returns a copy of e with its direct operands replaced, in the order of their
// evaluation. It returns a leaf unchanged. The copy is nullable if a new operand can make it NULL.
func RebuildExpr(e Expr, replace func(Expr) (Expr, error)) (_ Expr, err error) {
	switch e := e.(type) {
	case *Call:
		args := make([]Expr, len(e.Args))
		for i, a := range e.Args {
			args[i], err = replace(a)
			if err != nil {
				return nil, err
			}
		}
		return e.withArgs(args), nil
	case *Cast:
		out := &Cast{DataType: e.DataType}
		out.Arg, err = replace(e.Arg)
		return out, err
	case *InList:
		out := &InList{List: e.List, Negate: e.Negate}
		out.Arg, err = replace(e.Arg)
		return out, err
	case *Case:
		out := &Case{Whens: make([]When, len(e.Whens)), DataType: e.DataType}
		for i, w := range e.Whens {
			out.Whens[i].Cond, err = replace(w.Cond)
			if err != nil {
				return nil, err
			}
			out.Whens[i].Then, err = replace(w.Then)
			if err != nil {
				return nil, err
			}
		}
		out.Else, err = replace(e.Else)
		return out, err
	case composite:
		return e.Rebuild(replace)
	}
	return e, nil
}

// MapColumns returns e with each column replaced.
func MapColumns(e Expr, replace func(*Column) Expr) Expr {
	if c, ok := e.(*Column); ok {
		return replace(c)
	}
	out, _ := RebuildExpr(e, func(operand Expr) (Expr, error) { return MapColumns(operand, replace), nil })
	return out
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

// ShiftColumns returns e with by added to each column ordinal.
func ShiftColumns(e Expr, by int) Expr {
	return MapColumns(e, func(c *Column) Expr {
		return &Column{Index: c.Index + by, Name: c.Name, DataType: c.DataType, Null: c.Null}
	})
}

// ColumnsWithin reports whether all columns of e are in [low, high).
func ColumnsWithin(e Expr, low, high int) bool {
	return !Contains(e, func(x Expr) bool {
		c, ok := x.(*Column)
		return ok && (c.Index < low || c.Index >= high)
	})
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
