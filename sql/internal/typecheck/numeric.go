package typecheck

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/exec"
	"skein/internal/base/compat"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/timefn"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/internal/types/fixednumeric"
	"skein/internal/types/numeric"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
)

// This file decides which expressions have the type numeric.
//
// Under PostgreSQL's numeric rules, each value has its own scale. An expression is then a decimal only if its type shows
// that scale and it cannot overflow. Under fixed scales, only columns and stored SQL yield numerics. Those are compared and
// copied exactly, and become their Fixed type where something computes with them.

// OwnScales reports whether values have their own scales. Call it only where the answer changes the meaning, because it sets Used.
func (ds *Decimals) OwnScales() bool {
	own := ds.Available && ds.report.Semantics.Has(semantics.PostgresNumerics)
	ds.Used = ds.Used || own
	return own
}

// AsNumeric returns dt with plain NUMERIC in place of each decimal.
func AsNumeric(dt arrow.DataType) arrow.DataType {
	switch {
	case sqltype.IsDecimal(dt):
		return coltype.Numeric
	case !hasDecimal(dt):
		return dt
	}
	return coltype.MapParts(dt, func(_ int, part arrow.DataType) arrow.DataType { return AsNumeric(part) })
}

func hasDecimal(dt arrow.DataType) bool {
	return sqltype.IsDecimal(dt) || slices.ContainsFunc(coltype.Parts(dt), hasDecimal)
}

// keepsScale reports whether every exact number in a type has the same text after a conversion to another one.
func keepsScale(from, to arrow.DataType) bool {
	if coltype.IsNested(from) && from.ID() == to.ID() {
		return coltype.PartsMatch(from, to, keepsScale)
	}
	return !sqltype.IsDecimal(to) || !isExact(from) || sqltype.AsDecimal(from).Scale == sqltype.AsDecimal(to).Scale
}

// losesScale reports whether a conversion of e to a type with decimals may change how it prints.
func (ds *Decimals) losesScale(e planner.Expr, dt arrow.DataType) bool {
	if u, ok := e.(*untyped); ok {
		return !u.null
	}
	return !keepsScale(e.Type(), dt) || ds.types.Traits[e].Trimmed
}

// commonType returns the type that some expressions share, given their common type under fixed scales.
func (ds *Decimals) commonType(exprs []planner.Expr, fixed arrow.DataType) arrow.DataType {
	if fixed == nil || !hasDecimal(fixed) && !coltype.HasNumeric(fixed) {
		return fixed
	}
	if !slices.ContainsFunc(exprs, func(e planner.Expr) bool { return ds.losesScale(e, fixed) }) {
		return fixed
	}
	if fixed = sqltype.WithoutPrecision(fixed); ds.OwnScales() {
		return AsNumeric(fixed)
	}
	return fixed
}

// Constant returns the value of a number's text. It is a decimal if one holds it, because those are faster.
func (ds *Decimals) Constant(text string, location int32) (planner.Expr, error) {
	v, err := numeric.Parse([]byte(text))
	if err != nil {
		return nil, ds.report.WithLocation(err, location)
	}
	l := &planner.Literal{Value: v.Append(nil), DataType: coltype.Numeric}
	if x, small := v.Small(); small && v.Scale() <= catalog.MaxDecimalPrecision {
		l = &planner.Literal{Value: x.Num(), DataType: catalog.Decimal(max(v.Digits(), v.Scale(), 1), v.Scale())}
	}
	return ds.report.At(l, location), nil
}

// Operand returns e with the type in which an aggregate or a function computes with it.
func (ds *Decimals) Operand(e planner.Expr) (planner.Expr, error) {
	switch dt := e.Type(); {
	case coltype.HasNumeric(dt) && !ds.OwnScales():
		return ds.types.Convert(e, coltype.FixedType(dt))
	case ds.types.Traits[e].Trimmed && ds.OwnScales():
		return ds.types.Convert(e, AsNumeric(dt))
	}
	return e, nil
}

// comparedWith rounds a numeric under fixed scales if the other operand has been computed from rounded ones, so that x = x + 0.
func (ds *Decimals) comparedWith(e, other planner.Expr) planner.Expr {
	rounds := func(x planner.Expr) bool {
		cast, ok := x.(*planner.Cast)
		return ok && coltype.IsNumeric(cast.Arg.Type()) && sqltype.IsDecimal(cast.DataType)
	}
	if coltype.IsNumeric(e.Type()) && sqltype.IsDecimal(other.Type()) && planner.ContainsExpr(other, rounds) && !ds.OwnScales() {
		return ds.types.Cast(e, coltype.FixedType(e.Type()), ds.report.LocationOf(e))
	}
	return e
}

// NumericResult returns the type of a function's numeric result. That of whole numbers has a Fixed type without places, on
// which the operator // depends.
func NumericResult(function string, args ...planner.Expr) arrow.DataType {
	hasPlaces := func(e planner.Expr) bool {
		fixed := coltype.FixedType(e.Type())
		return !isExact(fixed) || sqltype.AsDecimal(fixed).Scale > 0
	}
	keepsWhole := slices.Contains([]string{"+", "-", "*", "%", "abs", "sum", "gcd", "lcm", "trim_scale"}, function) && !slices.ContainsFunc(args, hasPlaces)
	makesWhole := function == "div" || len(args) == 1 && slices.Contains([]string{"round", "trunc", "floor", "ceil", "sign", "factorial"}, function)
	isYear := function == "extract" && Keyword(args[0]) != "julian" && args[1].Type().ID() != arrow.INTERVAL_MONTH_DAY_NANO
	if keepsWhole || makesWhole || isYear {
		return sqltype.WithFixed(coltype.Numeric, catalog.Decimal(catalog.MaxDecimalPrecision, 0))
	}
	return coltype.Numeric
}

// movesValues reports whether a function only tests, selects or rearranges its arguments.
func movesValues(s exec.Signature) bool {
	if s.Result.ID() == arrow.BOOL || choosesArgument(s.Name) || s.Name == "nullif" || s.Name == "value_digest" {
		return true
	}
	name, ofList := strings.CutPrefix(s.Name, "list_")
	fn, known := aggregate.Resolve(name)
	computes, prints := ofList && known && fn.Decimal != nil, coltype.IsUTF8(s.Result)
	return !computes && !prints && (coltype.IsNested(s.Result) || slices.ContainsFunc(s.Args, coltype.IsNested))
}

// operands returns the arguments with which a call must be resolved again, or nil if the signature stands.
func (ds *Decimals) operands(s exec.Signature, args []planner.Expr) (out []planner.Expr, err error) {
	scaleVaries := hasVaryingScale(s, args)
	for i, e := range args {
		dt := e.Type()
		// The places of round and the count of width_bucket remain integers.
		number := (isExact(dt) || IsUntyped(e)) && (sqltype.IsDecimal(s.Args[i]) || sqltype.IsFloat(s.Args[i]))
		rescaled := hasDecimal(s.Args[i]) && ds.losesScale(e, s.Args[i]) && (s.Result.ID() != arrow.BOOL || coltype.IsNested(dt))
		switch {
		case scaleVaries && number && ds.OwnScales():
			e, err = ds.types.Convert(e, coltype.Numeric)
		case rescaled && ds.OwnScales():
			e, err = ds.types.Convert(e, AsNumeric(s.Args[i]))
		case IsUntyped(e) && coltype.HasNumeric(s.Args[i]):
			e, err = ds.types.Infer(e, s.Args[i])
		case coltype.HasNumeric(dt) && !movesValues(s):
			e, err = ds.Operand(e)
		}
		if err != nil {
			return nil, err
		}
		if e != args[i] && out == nil {
			out = slices.Clone(args)
		}
		if out != nil {
			out[i] = e
		}
	}
	return out, nil
}

// hasVaryingScale reports whether PostgreSQL computes a call on exact numbers with digits that no decimal type shows.
func hasVaryingScale(s exec.Signature, args []planner.Expr) bool {
	if slices.ContainsFunc(args, func(e planner.Expr) bool { return sqltype.IsFloat(e.Type()) }) {
		return false
	}
	switch s.Name {
	case "sqrt", "exp", "ln", "log10", "power", "^", "gcd", "lcm", "width_bucket":
		return anyDecimal(args)
	case "log": // Only numeric has a logarithm to any base.
		return anyDecimal(args) || len(args) == 2
	case "trim_scale", "div":
		return true
	case "round", "trunc", "ceil", "floor":
		d, ok := s.Args[0].(*arrow.Decimal128Type)
		if !ok {
			return false
		}
		places := int64(0)
		if len(args) == 2 {
			l, constant := args[1].(*planner.Literal)
			if !constant {
				return true
			}
			places, _ = l.Value.(int64)
		}
		return int64(d.Precision-d.Scale)+max(places, -places, int64(d.Scale)) >= catalog.MaxDecimalPrecision
	}
	return false
}

// needsNumericResult reports whether no decimal type shows the results of a call that has no numeric argument.
func (ds *Decimals) needsNumericResult(name string, args []planner.Expr) bool {
	switch name {
	case "to_number", "factorial":
		return true
	case "extract_fraction":
		return Keyword(args[0]) != "second"
	case "extract":
		if Keyword(args[0]) == "julian" {
			return args[1].Type().ID() == arrow.DATE32 || ds.report.Semantics.Has(semantics.FractionalJulianDays)
		}
		if _, constant := args[1].(*planner.Literal); constant {
			return isInfinite(args[1])
		}
		if args[1].Type().ID() == arrow.INTERVAL_MONTH_DAY_NANO {
			return true
		}
		hasNumerics := ds.Available && ds.report.Semantics.Has(semantics.PostgresNumerics)
		return hasNumerics && timefn.CanBeInfinite(Keyword(args[0]), args[1].Type()) && ds.types.WidensTypes(compat.InfiniteFields)
	}
	return false
}

// isInfinite tests a constant date, timestamp or interval.
func isInfinite(constant planner.Expr) bool {
	finite, err := ir.Evaluate(&planner.Call{Func: "isfinite", Args: []planner.Expr{constant}, DataType: catalog.Boolean, Null: true})
	return err == nil && finite.Value == false
}

// fitsDecimal reports whether a decimal holds each result of an arithmetic operator on two decimals, with PostgreSQL's scale.
func fitsDecimal(op string, left, right planner.Expr) bool {
	a, b := sqltype.AsDecimal(left.Type()), sqltype.AsDecimal(right.Type())
	digits := max(a.Precision-a.Scale, b.Precision-b.Scale) + max(a.Scale, b.Scale) + 1
	if op == "*" {
		digits = a.Precision + b.Precision
	}
	return op != "/" && digits <= catalog.MaxDecimalPrecision
}

// beforeCast adapts the trailing zeros of a value that becomes a text or a numeric.
func (ds *Decimals) beforeCast(e planner.Expr, to arrow.DataType) planner.Expr {
	from, dims := coltype.Leaf(e.Type())
	if leaf, _ := coltype.Leaf(to); coltype.IsNumeric(leaf) && fixednumeric.Trims(from) && (ds.types.Traits[e].Trimmed || !ds.OwnScales()) {
		return WithoutZeros(e)
	}
	if !coltype.HasNumeric(from) || !coltype.IsUTF8(to) || ds.OwnScales() {
		return e
	}
	fixed, ok := coltype.FixedType(from).(*arrow.Decimal128Type)
	switch {
	case !ok || dims > 0:
		return &planner.Cast{Arg: e, DataType: coltype.FixedType(e.Type())}
	case fixednumeric.Trims(fixed) && ds.report.Semantics.Has(semantics.PostgresNumerics):
		return WithoutZeros(e)
	}
	// Adding a zero pads the value to the fixed scale, and loses no digit.
	zero := &planner.Literal{Value: decimal128.Num{}, DataType: fixed}
	return &planner.Call{Func: "+", Args: []planner.Expr{WithoutZeros(e), zero}, DataType: coltype.Numeric, Null: e.Nullable()}
}

// WithoutZeros converts an exact number, or an array of those, to numerics without trailing zeros.
func WithoutZeros(e planner.Expr) planner.Expr {
	if e.Type().ID() == arrow.LIST {
		return mapElements(e, WithoutZeros(elementOf(e)))
	}
	return &planner.Call{Func: "trim_scale", Args: []planner.Expr{CastIfNeeded(e, coltype.Numeric)}, DataType: coltype.Numeric, Null: e.Nullable()}
}

// InFixedRange returns e with a check that the Fixed type of dt holds it. dt is the type of e.
func InFixedRange(e planner.Expr, dt arrow.DataType) planner.Expr {
	switch fixed := coltype.FixedType(dt); {
	case dt.ID() == arrow.LIST && coltype.HasNumeric(dt):
		return mapElements(e, InFixedRange(elementOf(e), coltype.Parts(dt)[0]))
	case arrow.TypeEqual(dt, coltype.Numeric) && sqltype.IsDecimal(fixed):
		zero := &planner.Literal{Value: decimal128.Num{}, DataType: fixed}
		return &planner.Call{Func: casts.CheckedRange, Args: []planner.Expr{e, zero}, DataType: dt, Null: e.Nullable()}
	}
	return e
}
