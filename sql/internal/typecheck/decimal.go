package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/exec"
	"skein/internal/base/i128"
	"skein/internal/exec/scalar"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/internal/types/fixednumeric"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
)

// Decimals chooses the precision and scale of decimals. It remembers the digits that each result of
// arithmetic needs, because its type may have more.
type Decimals struct {
	// Available says that expressions may have the type numeric. See OwnScales.
	Available bool
	// Used says that some expression may differ from what it is under fixed scales.
	Used bool

	types  *Checker
	report *syntax.Reporter
	build  *ir.Builder
	digits map[planner.Expr]scalar.Digits
}

// Rules returns the numeric rules of the text that is being bound.
func (ds *Decimals) Rules() catalog.NumericRules { return ds.report.Semantics.Numerics() }

// digitsOf describes the values of an integer or decimal expression.
func (ds *Decimals) digitsOf(e planner.Expr) scalar.Digits {
	d, computed := ds.digits[e]
	if !computed {
		d = scalar.DigitsOf(e.Type())
	}
	switch x := e.(type) {
	case *planner.Literal:
		if sqltype.IsInteger(x.DataType) {
			return ds.digitsOf(sqltype.MinimalDecimal(x))
		}
		if n, ok := x.Value.(decimal128.Num); ok {
			return d.WithValue(i128.FromNum(n))
		}
	case *planner.Cast:
		if sqltype.IsDecimal(x.DataType) && isExact(x.Arg.Type()) {
			return ds.digitsOf(x.Arg).As(x.DataType)
		}
	case *planner.Call:
		if len(x.Args) == 1 && (x.Func == "-" || x.Func == "+" || x.Func == "abs") {
			return ds.digitsOf(x.Args[0])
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

// arithmetic applies an arithmetic operator to two decimals.
func (ds *Decimals) arithmetic(op string, left, right planner.Expr, location int32) (e planner.Expr, err error) {
	if !fitsDecimal(op, left, right) && ds.OwnScales() {
		return ds.build.Call(op, NumericResult(op, left, right), left.Nullable() || right.Nullable(), location, left, right)
	}
	d := scalar.ArithmeticDigits(op, ds.digitsOf(left), ds.digitsOf(right), ds.Rules())
	if op == "*" {
		if e, err = ds.types.DuckDB.smallProduct(left, right, d, location); e != nil || err != nil {
			return e, err
		}
	}
	e = ds.report.At(&planner.Call{Func: op, Args: []planner.Expr{left, right}, DataType: d.Type(), Null: left.Nullable() || right.Nullable()}, location)
	_, leftConstant := left.(*planner.Literal)
	if _, rightConstant := right.(*planner.Literal); leftConstant && rightConstant {
		if e, err = ds.build.Fold(e); err != nil {
			return nil, err
		}
	}
	if ds.digits == nil {
		ds.digits = make(map[planner.Expr]scalar.Digits)
	}
	ds.digits[e] = d
	return e, nil
}

// UnboundedScale returns the scale of plain NUMERIC.
func (ds *Decimals) UnboundedScale() int {
	if ds.Rules() == catalog.PostgreSQLNumerics {
		return scalar.UnboundedScale
	}
	return sqltype.DefaultScale
}

// Declared gives plain NUMERIC, and an array of it, the scale of the numeric rules.
func (ds *Decimals) Declared(t sqltype.Type) sqltype.Type {
	if !t.Unbounded || coltype.HasNumeric(t.DataType) {
		return t
	}
	leaf := catalog.Decimal(catalog.MaxDecimalPrecision, ds.UnboundedScale())
	if ds.OwnScales() {
		leaf = coltype.Numeric
	}
	_, dims := coltype.Leaf(t.DataType)
	t.DataType = coltype.ArrayOf(leaf, dims)
	return t
}

// castTarget is Declared for the cast of e. Only exact numbers and constants keep their own digits.
func (ds *Decimals) castTarget(e planner.Expr, t sqltype.Type) sqltype.Type {
	leaf, _ := coltype.Leaf(e.Type())
	if t.Unbounded && coltype.IsNumeric(leaf) {
		_, dims := coltype.Leaf(t.DataType)
		t.DataType = coltype.ArrayOf(sqltype.WithoutPrecision(leaf), dims)
	}
	if t = ds.Declared(t); coltype.HasNumeric(t.DataType) {
		t.Unbounded = t.Unbounded && isExact(leaf) && !ds.types.Traits[e].Trimmed
		return t
	}
	t.Unbounded = t.Unbounded && (ds.Rules() == catalog.SkeinNumerics || IsUntyped(e) || isExact(leaf))
	return t
}

// printsTrimmed reports whether the text of e has no trailing zeros. Under PostgreSQL's rules, that holds for the
// decimals that emulate plain NUMERIC.
func (ds *Decimals) printsTrimmed(e planner.Expr) bool {
	return fixednumeric.Trims(e.Type()) && ds.report.Semantics.Has(semantics.PostgresNumerics) && (ds.types.Traits[e].Trimmed || !ds.OwnScales())
}

// NeededPlaces returns the decimal places that e must keep.
func (ds *Decimals) NeededPlaces(e planner.Expr) int {
	if e == nil || IsUntyped(e) || !sqltype.IsDecimal(e.Type()) {
		return 0
	}
	scale, places := int(sqltype.AsDecimal(e.Type()).Scale), 0
	if scale <= scalar.UnboundedScale { // no branch is rounded below this scale
		return scale
	}
	switch x := e.(type) {
	case *planner.Literal:
		if n, ok := x.Value.(decimal128.Num); !ok || n.Sign() == 0 { // NULL or zero
			return 0
		}
	case *planner.Cast:
		if isExact(x.Arg.Type()) {
			return min(scale, ds.NeededPlaces(x.Arg))
		}
	case *planner.Case:
		for _, w := range x.Whens {
			places = max(places, ds.NeededPlaces(w.Then))
		}
		return max(places, ds.NeededPlaces(x.Else))
	case *planner.Call:
		switch x.Func {
		case "coalesce", "greatest", "least":
			for _, arg := range x.Args {
				places = max(places, ds.NeededPlaces(arg))
			}
			return places
		}
	}
	return min(scale, ds.digitsOf(e).NeededPlaces(ds.Rules()))
}
