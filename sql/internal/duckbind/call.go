package duckbind

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/timefn"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// Call binds a scalar function.
func (b *Binder) Call(name string, args []planner.Expr) (planner.Expr, error) {
	return b.lower(func() planner.Expr {
		if e := b.mapFunction(name, args); e != nil || len(args) == 0 {
			return e
		}
		return b.function(name, args)
	})
}

func (b *Binder) function(name string, args []planner.Expr) planner.Expr {
	if e := b.jsonFunction(name, args); e != nil {
		return e
	}
	if e := b.added(name, args); e != nil {
		return e
	}
	if e := b.gated(name, args); e != nil {
		return e
	}
	switch x, dt, n := args[0], args[0].Type(), len(args); {
	case (name == "substr" || name == "substring") && (n == 2 || n == 3):
		return b.substring(x, args[1:])
	case (name == "json_extract" || name == "json_extract_string" || name == "json_array_length") && coltype.IsNested(dt):
		return b.call(name, append([]planner.Expr{b.toJSON(x)}, args[1:]...)...)
	case name == "regexp_extract" && n > 2:
		return b.regexpExtract(args)
	case name == "format":
		return b.format(x, args[1:])
	case (name == "concat" || name == "concat_ws") && slices.ContainsFunc(args, hasOwnText):
		texts := make([]planner.Expr, n)
		for i, a := range args {
			texts[i] = b.text(a)
		}
		return b.call(name, texts...)
	case name == "string_split_regex", name == "str_split_regex":
		return b.call("regexp_split_to_array", args...)
	case (name == "date_part" || name == "datepart" || name == "extract") && n == 2:
		return b.datePart(name, x, args[1])
	case name == "julian" && n == 1:
		return b.julianDay("date_part", x)
	case name == "date_add" && n == 2 && !typecheck.IsUntyped(x):
		return b.add(x, args[1])
	case (name == "round" || name == "trunc") && n <= 2 && sqltype.IsInteger(dt):
		return b.cast(b.call(name, append([]planner.Expr{b.cast(x, sqltype.IntegerDecimal(dt))}, args[1:]...)...), dt)
	case n != 1:
	case name == "round" && sqltype.IsFloat(dt): // With places, a half rounds away from zero.
		return b.cast(b.call(name, x, integer(0)), dt)
	case slices.Contains([]string{"sqrt", "ln", "log", "log10", "log2"}, name):
		return b.outsideDomain(name, x)
	case name == "exp":
		return b.withoutUnderflow(x)
	case name == "sign":
		return b.cast(b.call(name, x), catalog.SmallInt)
	case name == "typeof":
		return &planner.Literal{Value: typeName(b.typed(x).Type(), b.shownShape(x)), DataType: catalog.Text}
	case (name == "hex" || name == "to_hex") && sqltype.IsInteger(dt):
		return b.call("upper", b.call("to_hex", b.cast(x, catalog.BigInt)))
	case name == "sha256":
		return b.call("encode", b.call(name, b.bytes(x)), quoted("hex"))
	case name == "unnest" && dt.ID() == arrow.LIST && dt.(*arrow.ListType).Elem().ID() == arrow.LIST:
		// The caller makes a set of the result. The copy keeps it from mistaking a set of lists for that set.
		return b.call("list_slice", x, integer(1), integer(-1))
	}
	return nil
}

// outsideDomain makes a root or a logarithm of a negative number NaN, and the logarithm of 0 minus infinity.
func (b *Binder) outsideDomain(name string, x planner.Expr) planner.Expr {
	if !b.computesDouble(x) {
		return nil
	}
	shared := b.types.Let()
	x = shared.Share(b.cast(x, catalog.Double), 3)
	if name == "sqrt" {
		return shared.Around(b.call(name, b.ifNegative(x, double(math.NaN()), x)))
	}
	logarithm := b.call(name, b.choose(b.compare("<=", x, integer(0)), double(math.NaN()), x))
	return shared.Around(b.choose(b.compare("=", x, integer(0)), double(math.Inf(-1)), logarithm))
}

// withoutUnderflow makes the exponential 0 where it is too small for a double.
func (b *Binder) withoutUnderflow(x planner.Expr) planner.Expr {
	const leastExponent = -745.13
	if !b.computesDouble(x) {
		return nil
	}
	shared := b.types.Let()
	x = shared.Share(b.cast(x, catalog.Double), 2)
	return shared.Around(b.call("exp", b.choose(b.compare("<", x, double(leastExponent)), double(math.Inf(-1)), x)))
}

// computesDouble reports whether a function of x follows DuckDB's doubles. PostgreSQL's numeric rules may make it a numeric.
func (b *Binder) computesDouble(x planner.Expr) bool {
	isExact := sqltype.IsDecimalOrNumeric(x.Type()) && b.report.Semantics.Has(semantics.PostgresNumerics)
	return sqltype.IsNumber(x.Type()) && !isExact && b.report.FollowsDuckDB()
}

// substring counts a negative start from the end, and a negative length backwards from the start.
func (b *Binder) substring(text planner.Expr, bounds []planner.Expr) planner.Expr {
	if !isText(text) || !isInteger(bounds[0]) || !isInteger(bounds[len(bounds)-1]) || !slices.ContainsFunc(bounds, mayBeNegative) {
		return nil
	}
	shared := b.types.Let()
	text, start := shared.Share(b.typed(text), 2), shared.Share(b.cast(bounds[0], catalog.Integer), 3)
	start = b.ifNegative(start, b.add(b.cast(b.call("length", text), catalog.Integer), b.add(start, integer(1))), start)
	if len(bounds) == 1 {
		return shared.Around(b.call("substr", text, start))
	}
	length := shared.Share(b.cast(bounds[1], catalog.Integer), 2)
	return shared.Around(b.call("substr", text, b.add(start, b.call("least", length, integer(0))), b.call("abs", length)))
}

func mayBeNegative(e planner.Expr) bool {
	if l, ok := e.(*planner.Literal); ok {
		n, _ := l.Value.(int64)
		return n < 0
	}
	return true
}

// datePart makes the epoch a double, and all other fields but the Julian day integers. All are NULL for infinity.
func (b *Binder) datePart(function string, field, value planner.Expr) planner.Expr {
	switch name := typecheck.Keyword(field); {
	case name == "julian":
		return b.julianDay(function, value)
	case name == "", strings.HasPrefix(name, "j"):
		return nil
	case b.seesInfinity(function, name, value) && b.report.FollowsVersion(compat.InfiniteFields):
		return b.call(cmp.Or(casts.Units[name].Name, name), value)
	case name == "epoch":
		return b.call("date_part", field, value)
	case function == "extract" && !strings.Contains(name, "sec") && name != "s" && name != "ms" && name != "us":
		return nil
	}
	return b.tryCast(b.call("trunc", b.call("date_part", field, value)), catalog.BigInt)
}

// julianDay binds that field of date_part or extract so that it is NULL for infinity. It returns nil for an extract that
// follows PostgreSQL's rules.
func (b *Binder) julianDay(function string, value planner.Expr) planner.Expr {
	rules := b.report.Semantics
	isNumeric := function == "extract" && (rules.Has(semantics.PostgresNumerics) || rules.Has(semantics.FractionalJulianDays))
	if isNumeric || !timefn.CanBeInfinite("julian", value.Type()) || !b.report.FollowsVersion(compat.InfiniteFields) {
		return nil
	}
	shared := b.types.Let()
	value = shared.Share(value, 2)
	finite := b.choose(b.call("isfinite", value), value, &planner.Literal{DataType: value.Type()})
	return b.call(function, quoted("julian"), shared.Around(finite))
}

// seesInfinity reports whether datePart would give a field that is infinite, or compares as if it were. The function that
// is named after the field has the same type, and is NULL instead.
func (b *Binder) seesInfinity(function, field string, value planner.Expr) bool {
	isInteger := function == "extract" && !b.report.Semantics.Has(semantics.PostgresNumerics)
	return (field == "epoch" || isInteger) && timefn.CanBeInfinite(field, value.Type())
}

// Series returns the list that generate_series is outside FROM. set is the result of the same call in FROM.
func (b *Binder) Series(args []planner.Expr, set planner.Expr) (planner.Expr, error) {
	return b.lower(func() planner.Expr {
		if list := typecheck.SetList(set); list != nil {
			return list
		}
		if !sqltype.IsInteger(set.Type()) {
			return b.refuse("generate_series of decimals as a list", "Move the call to FROM.")
		}
		step := integer(1)
		if len(args) == 3 {
			step = b.cast(args[2], catalog.BigInt)
		}
		stop := b.add(b.cast(args[1], catalog.BigInt), b.ifNegative(step, integer(-1), integer(1)))
		return b.call("range", b.cast(args[0], catalog.BigInt), stop, step)
	})
}
