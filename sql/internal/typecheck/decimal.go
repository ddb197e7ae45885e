package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/exec"
	"skein/internal/base/coltype"
	"skein/internal/exec/i128"
	"skein/internal/exec/scalar"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// digitsOf describes the values of an integer or decimal expression.
func (c *Checker) digitsOf(e planner.Expr) scalar.Digits {
	d, computed := c.digits[e]
	if !computed {
		d = scalar.DigitsOf(e.Type())
	}
	switch x := e.(type) {
	case *planner.Literal:
		if sqltype.IsInteger(x.DataType) {
			return c.digitsOf(sqltype.MinimalDecimal(x))
		}
		if n, ok := x.Value.(decimal128.Num); ok {
			return d.WithValue(i128.FromNum(n))
		}
	case *planner.Cast:
		if sqltype.IsDecimal(x.DataType) && isExact(x.Arg.Type()) {
			return c.digitsOf(x.Arg).As(x.DataType)
		}
	case *planner.Call:
		if len(x.Args) == 1 && (x.Func == "-" || x.Func == "+" || x.Func == "abs") {
			return c.digitsOf(x.Args[0])
		}
	}
	return d
}

func isExact(dt arrow.DataType) bool { return sqltype.IsDecimal(dt) || sqltype.IsInteger(dt) }

func isDecimalArithmetic(s exec.Signature) bool {
	switch s.Name {
	case "+", "-", "*", "/", "%":
		return len(s.Args) == 2 && sqltype.IsDecimal(s.Args[0]) && sqltype.IsDecimal(s.Args[1])
	}
	return false
}

// decimalArithmetic applies an arithmetic operator to two decimals.
func (c *Checker) decimalArithmetic(op string, left, right planner.Expr, location int32) (e planner.Expr, err error) {
	d := scalar.ArithmeticDigits(op, c.digitsOf(left), c.digitsOf(right), c.Rules)
	e = c.report.At(&planner.Call{Func: op, Args: []planner.Expr{left, right}, DataType: d.Type(), Null: left.Nullable() || right.Nullable()}, location)
	_, leftConstant := left.(*planner.Literal)
	if _, rightConstant := right.(*planner.Literal); leftConstant && rightConstant {
		if e, err = c.build.Fold(e); err != nil {
			return nil, err
		}
	}
	if c.digits == nil {
		c.digits = make(map[planner.Expr]scalar.Digits)
	}
	c.digits[e] = d
	return e, nil
}

// UnboundedScale returns the scale of plain NUMERIC.
func (c *Checker) UnboundedScale() int {
	if c.Rules == catalog.PostgreSQLNumerics {
		return scalar.UnboundedScale
	}
	return sqltype.DefaultScale
}

// Declared gives plain NUMERIC, and an array of it, the scale of the numeric rules.
func (c *Checker) Declared(t sqltype.Type) sqltype.Type {
	if t.Unbounded {
		_, dims := coltype.Leaf(t.DataType)
		t.DataType = coltype.ArrayOf(catalog.Decimal(catalog.MaxDecimalPrecision, c.UnboundedScale()), dims)
	}
	return t
}

// castTarget is Declared for the cast of e. Only exact numbers and constants keep their own digits.
func (c *Checker) castTarget(e planner.Expr, t sqltype.Type) sqltype.Type {
	leaf, _ := coltype.Leaf(e.Type())
	t = c.Declared(t)
	t.Unbounded = t.Unbounded && (c.Rules == catalog.SkeinNumerics || IsUntyped(e) || isExact(leaf))
	return t
}

// printsTrimmed reports whether the text of a type has no trailing zeros. Under PostgreSQL's
// rules that holds for the decimals that stand for values with a scale of their own.
func (c *Checker) printsTrimmed(dt arrow.DataType) bool {
	d, ok := dt.(*arrow.Decimal128Type)
	return ok && c.Rules == catalog.PostgreSQLNumerics && d.Precision == catalog.MaxDecimalPrecision && d.Scale >= scalar.UnboundedScale
}
