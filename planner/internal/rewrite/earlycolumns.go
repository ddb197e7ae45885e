package rewrite

import (
	"slices"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner/internal/logical"
)

// An expression that computeEarly moves travels through the joins as adjacent columns:
//
//	value     speculate(e)
//	known     true if that value is right, also where it is NULL
//	operands  the text that e reads, but only in the other rows, because copying text is slow
const (
	earlyValue = iota
	earlyKnown
	earlyOperands
)

// maxEarlyOperands bounds those operands. An expression with more reads the original columns.
const maxEarlyOperands = 4

// wideOperands lists the occurrences of columns in e that get such a copy.
func wideOperands(e logical.Expr) (operands []logical.Expr) {
	logical.Walk(e, func(x logical.Expr) {
		if isWideColumn(x) {
			operands = append(operands, x)
		}
	})
	if len(operands) > maxEarlyOperands {
		return nil
	}
	return operands
}

func isWideColumn(e logical.Expr) bool {
	_, isColumn := e.(*logical.Column)
	return isColumn && (e.Type() == catalog.Text || coltype.IsNumeric(e.Type()))
}

// earlyWidth counts the columns of some moved expressions.
func earlyWidth(exprs ...logical.Expr) (width int) {
	for _, e := range exprs {
		width += earlyOperands + len(wideOperands(e))
	}
	return width
}

// withEarlyColumns appends the columns of an expression to n.
func withEarlyColumns(n logical.Node, e logical.Expr) logical.Node {
	first := logical.OutputWidth(n)
	n = appendEarly(n, logical.Speculate(e))
	hasValue := predicate("is not null", earlyColumn(first+earlyValue, e))
	isNull := &logical.Call{Func: "is null", Args: []logical.Expr{e}, DataType: catalog.Boolean}
	n = appendEarly(n, either(hasValue, logical.BoolLiteral(true), logical.Speculate(isNull)))
	known := earlyColumn(first+earlyKnown, isNull)
	var copies []logical.Expr
	for _, operand := range wideOperands(e) {
		copies = append(copies, either(known, &logical.Literal{DataType: operand.Type()}, operand))
	}
	if copies == nil {
		return n
	}
	return appendEarly(n, copies...)
}

// fromEarlyColumns returns what takes the place of an expression whose columns start at some position.
func fromEarlyColumns(e logical.Expr, first int) logical.Expr {
	value, again := earlyColumn(first+earlyValue, e), e
	if wideOperands(e) != nil {
		next := first + earlyOperands
		again = logical.MapColumns(e, func(c *logical.Column) logical.Expr {
			if !isWideColumn(c) {
				return c
			}
			next++
			return &logical.Column{Index: next - 1, Name: c.Name, DataType: c.DataType, Null: true}
		})
	}
	if !e.Nullable() {
		return &logical.Call{Func: "coalesce", Args: []logical.Expr{value, again}, DataType: e.Type()}
	}
	return either(earlyColumn(first+earlyKnown, logical.BoolLiteral(true)), value, again)
}

// earlyColumn returns a nullable column with the type of an expression.
func earlyColumn(index int, like logical.Expr) logical.Expr {
	return &logical.Column{Index: index, Name: earlyName, DataType: like.Type(), Null: true}
}

func either(cond, then, otherwise logical.Expr) logical.Expr {
	return &logical.Case{Whens: []logical.When{{Cond: cond, Then: then}}, Else: otherwise, DataType: then.Type()}
}

func appendEarly(n logical.Node, exprs ...logical.Expr) logical.Node {
	fields := logical.OutputFields(n)
	names := append(fieldNames(fields), slices.Repeat([]string{earlyName}, len(exprs))...)
	return &logical.Project{Input: n, Exprs: append(columnExprs(fields), exprs...), Names: names}
}
