package rewrite

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner/internal/logical"
)

// This file recognises the spellings of IS NOT DISTINCT FROM, so that they become join keys.
// As in all of simplify, a result of NULL counts as false.

const notDistinct = "is not distinct from"

func predicate(function string, args ...logical.Expr) logical.Expr {
	return &logical.Call{Func: function, Args: args, DataType: catalog.Boolean}
}

// operandsOf returns the two arguments of a call of function, or nil.
func operandsOf(function string, e logical.Expr) []logical.Expr {
	if c, ok := e.(*logical.Call); ok && c.Func == function && len(c.Args) == 2 {
		return c.Args
	}
	return nil
}

// operandCase is one of the ways in which two operands can relate.
type operandCase struct {
	operands []logical.Expr
	null     [2]bool
	equal    bool // or both NULL
}

// maxSpelledTerms is the size of the largest condition whose truth table is computed.
const maxSpelledTerms = 64

// asEquality returns "x = y" or "x IS NOT DISTINCT FROM y" if e has the same truth table. Else
// it returns nil.
func asEquality(e logical.Expr) logical.Expr {
	if logical.ExprSize(e) > maxSpelledTerms {
		return nil
	}
	var operands []logical.Expr
	logical.Walk(e, func(x logical.Expr) {
		for _, op := range [...]string{"=", "<>", notDistinct, "is distinct from"} {
			if args := operandsOf(op, x); operands == nil && args != nil && isOperand(args[0]) && isOperand(args[1]) {
				operands = args
			}
		}
	})
	if operands == nil || logical.IsVolatile(e) || logical.EqualExpr(uncast(operands[0]), uncast(operands[1])) {
		return nil
	}
	var holds [5]bool
	for i, c := range [...]operandCase{{equal: true}, {null: [2]bool{true, true}, equal: true}, {}, {null: [2]bool{true, false}}, {null: [2]bool{false, true}}} {
		c.operands = operands
		value, ok := c.value(e)
		if !ok {
			return nil
		}
		holds[i] = value == true
	}
	switch {
	case !holds[0] || slices.Contains(holds[2:], true):
		return nil
	case holds[1] && operands[0].Nullable() && operands[1].Nullable():
		return predicate(notDistinct, operands...)
	}
	return logical.Equal(operands[0], operands[1])
}

// isOperand excludes tests of the operands. It also excludes structs, which count as NULL
// if all their fields are.
func isOperand(e logical.Expr) bool {
	return logical.HasColumns(e) && e.Type().ID() != arrow.STRUCT && !isCall(e, "is null") && !isCall(e, "is not null")
}

// uncast strips casts that neither make nor remove a NULL.
func uncast(e logical.Expr) logical.Expr {
	if c, ok := e.(*logical.Cast); ok && !coltype.IsJSON(c.Arg.Type()) && c.Arg.Type().ID() != arrow.STRUCT && c.DataType.ID() != arrow.STRUCT {
		return uncast(c.Arg)
	}
	return e
}

// isNull evaluates "e IS NULL".
func (c operandCase) isNull(e logical.Expr) (null, ok bool) {
	for i, operand := range c.operands {
		if logical.EqualExpr(uncast(e), uncast(operand)) {
			return c.null[i], true
		}
	}
	if args := operandsOf("coalesce", e); args != nil {
		first, known := c.isNull(args[0])
		second, also := c.isNull(args[1])
		return first && second, known && also
	}
	value, ok := c.value(e)
	return value == nil, ok
}

// value evaluates e to NULL, a boolean or an integer. ok is false if the case does not decide it.
func (c operandCase) value(e logical.Expr) (value any, ok bool) {
	switch e := e.(type) {
	case *logical.Literal:
		return e.Value, e.Value == nil || e.DataType.ID() == arrow.BOOL || arrow.IsInteger(e.DataType.ID())
	case *logical.Case:
		for _, w := range e.Whens {
			if cond, ok := c.value(w.Cond); !ok {
				return nil, false
			} else if cond == true {
				return c.value(w.Then)
			}
		}
		return c.value(e.Else)
	case *logical.Call:
		if e.Func == "is null" || e.Func == "is not null" {
			null, ok := c.isNull(e.Args[0])
			return null == (e.Func == "is null"), ok
		}
		if c.areOperands(e.Args) {
			return compared(e.Func, c.null[0] || c.null[1], c.equal)
		}
		args := make([]any, len(e.Args))
		for i, arg := range e.Args {
			args[i], ok = c.value(arg)
			if !ok {
				return nil, false
			}
		}
		return applied(e.Func, args)
	}
	return nil, false
}

func (c operandCase) areOperands(args []logical.Expr) bool {
	return slices.EqualFunc(args, c.operands, logical.EqualExpr) ||
		len(args) == 2 && logical.EqualExpr(args[0], c.operands[1]) && logical.EqualExpr(args[1], c.operands[0])
}

// compared evaluates a test for equality. null says that an operand is NULL.
func compared(function string, null, equal bool) (value any, ok bool) {
	switch function {
	case "=", "<>":
		if null {
			return nil, true
		}
		return equal == (function == "="), true
	case notDistinct, "is distinct from":
		return equal == (function == notDistinct), true
	}
	return nil, false
}

// applied evaluates a logical function.
func applied(function string, args []any) (value any, ok bool) {
	switch function {
	case "and", "or":
		decisive := function == "or"
		if found := slices.Contains(args, any(decisive)); found || !slices.Contains(args, nil) {
			return found == decisive, true
		}
		return nil, true
	case "not":
		return compared("=", args[0] == nil, args[0] == false)
	case "is true", "is not true":
		return (args[0] == true) == (function == "is true"), true
	case "is false", "is not false":
		return (args[0] == false) == (function == "is false"), true
	case "coalesce":
		return cmp.Or(args...), true
	}
	if len(args) != 2 {
		return nil, false
	}
	return compared(function, slices.Contains(args, nil), args[0] == args[1])
}

// unwrapEqualities returns the equalities that e wraps in CASE, COALESCE, IS TRUE or NOT.
// Any other condition stays as it is, because CASE also decides what is evaluated.
func unwrapEqualities(e logical.Expr) logical.Expr {
	if args := operandsOf("=", e); args != nil && !isCase(args[0]) && !isCase(args[1]) {
		return e
	}
	if same := asEquality(e); same != nil && (isCall(e, "or") || !logical.Fragile(same)) {
		return same
	}
	inner := unwrapped(e)
	if inner == nil || logical.IsVolatile(inner) {
		return e
	}
	parts := simplify([]logical.Expr{inner})
	if len(parts) == 0 || slices.ContainsFunc(parts, func(part logical.Expr) bool {
		operands := slices.Concat(operandsOf("=", part), operandsOf(notDistinct, part))
		return len(operands) == 0 || !logical.HasColumns(operands[0]) || !logical.HasColumns(operands[1]) || logical.Fragile(part)
	}) {
		return e
	}
	return logical.And(parts...)
}

func isCase(e logical.Expr) bool {
	_, ok := e.(*logical.Case)
	return ok
}

// unwrapped returns a condition that is true in the same rows as e, or nil.
func unwrapped(e logical.Expr) logical.Expr {
	if c, ok := e.(*logical.Case); ok {
		return whenResultIs(c, logical.BoolLiteral(true))
	}
	if args := operandsOf("coalesce", e); args != nil && isConstant(args[1], false) {
		return args[0]
	}
	args := operandsOf("=", e)
	for i, arg := range args {
		if value, ok := args[1-i].(*logical.Literal); ok && isCase(arg) {
			return whenResultIs(arg.(*logical.Case), value)
		}
	}
	return logical.ArgumentOf("is true", e)
}

// whenResultIs returns the OR of the conditions of a CASE whose branches all return value,
// and whose ELSE is another constant. It returns nil for any other CASE.
func whenResultIs(c *logical.Case, value *logical.Literal) logical.Expr {
	other, ok := c.Else.(*logical.Literal)
	if !ok || value.Value == nil || !logical.IdenticalIfEqual(value.DataType) ||
		other.Value != nil && (!arrow.TypeEqual(other.DataType, value.DataType) || logical.EqualExpr(other, value)) {
		return nil
	}
	var conds []logical.Expr
	for _, w := range c.Whens {
		if !logical.EqualExpr(w.Then, value) {
			return nil
		}
		conds = append(conds, w.Cond)
	}
	return logical.Or(conds...)
}
