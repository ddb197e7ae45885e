// Package pushdown turns the filter of a scan into predicates that the store can skip rows by.
// It also gives the store the keys of partial and expression indexes.
package pushdown

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/internal/base/cmpop"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/planner"
	"skein/storage"
)

// comparisons has the store's name of each comparison operator.
var comparisons = map[string]storage.Op{
	"=": storage.OpEqual, "<>": storage.OpNotEqual, "<": storage.OpLess, "<=": storage.OpLessEqual, ">": storage.OpGreater, ">=": storage.OpGreaterEqual,
}

// Predicates extracts from a scan's filter the predicates that the store can skip rows by: comparisons of a column with
// a constant of exactly its type. Each is equivalent to one conjunct. See also Derived.
func Predicates(scan *planner.TabletScan) []storage.Predicate {
	var out []storage.Predicate
	var walk func(planner.Expr)
	walk = func(e planner.Expr) {
		if call, ok := e.(*planner.Call); ok && call.Func == "and" {
			for _, arg := range call.Args {
				walk(arg)
			}
		} else if p, ok := plainPredicate(scan, e); ok {
			out = append(out, p)
		}
	}
	walk(scan.Filter)
	return out
}

func plainPredicate(scan *planner.TabletScan, e planner.Expr) (storage.Predicate, bool) {
	switch e := e.(type) {
	case *planner.Call:
		return callPredicate(scan, e)
	case *planner.InList:
		return inPredicate(scan, e)
	}
	return storage.Predicate{}, false
}

// Whole returns the Predicates of a scan, and whether they are equivalent to its whole filter.
func Whole(scan *planner.TabletScan) ([]storage.Predicate, bool) {
	made := Predicates(scan)
	return made, len(made) == conditions(scan.Filter)
}

// ByKey reports whether a scan is a primary key lookup: the predicates in made cover its whole filter, and fix each
// column of the primary key. The store then returns at most one row.
func ByKey(scan *planner.TabletScan, made []storage.Predicate) bool {
	key := scan.Table.PrimaryKey
	return len(made) == len(key) && conditions(scan.Filter) == len(key) && fixesKey(scan.Table, made)
}

// fixesKey reports whether predicates allow only one primary key.
func fixesKey(table *catalog.Table, made []storage.Predicate) bool {
	for _, column := range table.PrimaryKey {
		at := slices.IndexFunc(made, func(p storage.Predicate) bool { return p.Column == column && p.Op == storage.OpEqual })
		if at < 0 || arrow.IsFloating(table.Columns[column].Type.ID()) { // floating zeros differ as keys
			return false
		}
	}
	return len(table.PrimaryKey) > 0
}

// conditions is how many conditions a filter joins by AND.
func conditions(e planner.Expr) (n int) {
	call, ok := e.(*planner.Call)
	if !ok || call.Func != "and" {
		return 1
	}
	for _, arg := range call.Args {
		n += conditions(arg)
	}
	return n
}

func callPredicate(scan *planner.TabletScan, e *planner.Call) (storage.Predicate, bool) {
	if len(e.Args) == 1 {
		return nullPredicate(scan, e)
	}
	op, ok := comparisons[e.Func]
	if !ok || len(e.Args) != 2 {
		return storage.Predicate{}, false
	}
	operand, constant := e.Args[0], e.Args[1]
	if _, isLiteral := operand.(*planner.Literal); isLiteral {
		operand, constant, op = constant, operand, comparisons[cmpop.Mirror(e.Func)]
	}
	literal, ok := constant.(*planner.Literal)
	if !ok {
		return storage.Predicate{}, false
	}
	column, value, ok := comparable(scan, operand, literal)
	if !ok {
		return storage.Predicate{}, false
	}
	return storage.Predicate{Column: column, Op: op, Values: []any{value.Value}}, true
}

func nullPredicate(scan *planner.TabletScan, e *planner.Call) (storage.Predicate, bool) {
	column, ok := scanColumn(scan, e.Args[0])
	switch e.Func {
	case "is null":
		return storage.Predicate{Column: column, Op: storage.OpIsNull}, ok
	case "is not null":
		return storage.Predicate{Column: column, Op: storage.OpIsNotNull}, ok
	}
	return storage.Predicate{}, false
}

func inPredicate(scan *planner.TabletScan, e *planner.InList) (storage.Predicate, bool) {
	if e.Negate {
		return storage.Predicate{}, false
	}
	p := storage.Predicate{Op: storage.OpIn}
	for _, literal := range e.List {
		if literal.Value == nil {
			continue // x IN (..., NULL) is never true because of the NULL
		}
		column, value, ok := comparable(scan, e.Arg, literal)
		if !ok {
			return storage.Predicate{}, false
		}
		p.Column, p.Values = column, append(p.Values, value.Value)
	}
	return p, len(p.Values) > 0
}

// scanColumn returns the table ordinal of an expression that is a plain column reference.
func scanColumn(scan *planner.TabletScan, e planner.Expr) (int, bool) {
	c, ok := e.(*planner.Column)
	if !ok || c.Index < 0 || c.Index >= len(scan.Projection) {
		return 0, false
	}
	ordinal := scan.Projection[c.Index]
	return ordinal, ordinal >= 0 // hidden columns are in no zone map
}

// comparable returns the column behind an operand, seen through casts that
// neither lose nor reorder values, and the constant in the column's type.
func comparable(scan *planner.TabletScan, operand planner.Expr, literal *planner.Literal) (int, *planner.Literal, bool) {
	for {
		cast, ok := operand.(*planner.Cast)
		if !ok {
			break
		}
		if !keepsOrder(cast.Arg.Type(), cast.DataType) {
			return 0, nil, false
		}
		operand = cast.Arg
	}
	column, ok := scanColumn(scan, operand)
	if !ok || literal.Value == nil {
		return 0, nil, false
	}
	dt := scan.Table.Columns[column].Type
	if !HasZoneOrder(dt) {
		return 0, nil, false
	}
	value, ok := asType(literal, dt)
	return column, value, ok
}

// HasZoneOrder reports whether zone maps can skip data by the order of a type.
func HasZoneOrder(dt arrow.DataType) bool {
	return dt.ID() != arrow.INTERVAL_MONTH_DAY_NANO && !coltype.HasJSON(dt) && !coltype.IsNested(dt) && catalog.KeyableType(catalog.PublicType(dt))
}

// keepsOrder reports whether a cast maps every value to an equal one.
func keepsOrder(from, to arrow.DataType) bool {
	if arrow.TypeEqual(from, to) || from == coltype.CIDR && to == coltype.Inet {
		return true
	}
	fromBits, fromInt := intBits(from)
	toBits, toInt := intBits(to)
	if fromInt && toInt {
		return fromBits <= toBits
	}
	f, fromDecimal := catalog.PublicType(from).(*arrow.Decimal128Type)
	t, toDecimal := catalog.PublicType(to).(*arrow.Decimal128Type)
	switch {
	case arrow.TypeEqual(to, coltype.Numeric):
		return fromInt || fromDecimal || coltype.IsNumeric(from)
	case fromDecimal && toDecimal:
		return f.Scale <= t.Scale && f.Precision-f.Scale <= t.Precision-t.Scale
	case fromInt && toDecimal:
		// The widest integer of the type has this many digits.
		digits := map[int]int32{16: 5, 32: 10, 64: 19}[fromBits]
		return t.Precision-t.Scale >= digits
	}
	return false
}

func intBits(dt arrow.DataType) (int, bool) {
	switch dt.ID() {
	case arrow.INT16:
		return 16, true
	case arrow.INT32:
		return 32, true
	case arrow.INT64:
		return 64, true
	}
	return 0, false
}

// asType converts a constant to a column's type if it has an equal value there.
func asType(l *planner.Literal, dt arrow.DataType) (*planner.Literal, bool) {
	if arrow.TypeEqual(l.DataType, dt) {
		if f, ok := l.Value.(float64); ok && math.IsNaN(f) {
			return nil, false
		}
		return l, true
	}
	if coltype.IsNetwork(dt) { // The store compares bytes, which inet and cidr share.
		return &planner.Literal{Value: l.Value, DataType: dt}, coltype.IsNetwork(l.DataType)
	}
	if coltype.IsNumeric(dt) || coltype.IsNumeric(l.DataType) {
		return numberAsType(l, dt)
	}
	bits, toInt := intBits(dt)
	decimal, toDecimal := catalog.PublicType(dt).(*arrow.Decimal128Type)
	switch v := l.Value.(type) {
	case int64:
		if _, fromInt := intBits(l.DataType); !fromInt {
			return nil, false
		}
		if toInt {
			return &planner.Literal{Value: v, DataType: dt}, v<<(64-bits)>>(64-bits) == v
		}
		if toDecimal {
			return rescaled(decimal128.FromI64(v), 0, decimal, dt)
		}
	case decimal128.Num:
		from, ok := catalog.PublicType(l.DataType).(*arrow.Decimal128Type)
		if !ok {
			return nil, false
		}
		if toDecimal {
			return rescaled(v, from.Scale, decimal, dt)
		}
		if toInt {
			whole, err := v.Rescale(from.Scale, 0)
			if err != nil || !whole.FitsInPrecision(18) {
				return nil, false
			}
			return asType(&planner.Literal{Value: int64(whole.LowBits()), DataType: catalog.BigInt}, dt)
		}
	}
	return nil, false
}

// numberAsType is asType where the constant or the column is a numeric.
func numberAsType(l *planner.Literal, dt arrow.DataType) (*planner.Literal, bool) {
	var value numeric.Value
	switch v := l.Value.(type) {
	case int64:
		value = numeric.FromInt64(v, 0)
	case decimal128.Num:
		value = numeric.FromBig(v.BigInt(), int(l.DataType.(arrow.DecimalType).GetScale()))
	case []byte:
		value = numeric.Decode(v).Trim()
	}
	switch {
	case !keepsOrder(l.DataType, coltype.Numeric):
		return nil, false
	case coltype.IsNumeric(dt):
		return &planner.Literal{Value: value.Append(nil), DataType: dt}, true
	}
	x, small := value.Small()
	if !small || value.Scale() > catalog.MaxDecimalPrecision {
		return nil, false
	}
	decimal := &arrow.Decimal128Type{Precision: catalog.MaxDecimalPrecision, Scale: int32(value.Scale())}
	return asType(&planner.Literal{Value: decimal128.New(x.Hi, x.Lo), DataType: decimal}, dt)
}

// rescaled is a decimal at the scale of a column, if that is exact.
func rescaled(v decimal128.Num, scale int32, to *arrow.Decimal128Type, dt arrow.DataType) (*planner.Literal, bool) {
	if !v.FitsInPrecision(min(to.Precision-to.Scale+scale, catalog.MaxDecimalPrecision)) {
		return nil, false // Rescale panics beyond 128 bits
	}
	out, err := v.Rescale(scale, to.Scale)
	return &planner.Literal{Value: out, DataType: dt}, err == nil
}
