package scalar

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// Kind is a class of SQL types, or a pattern over them in a signature.
type Kind uint8

// The kinds of types, followed by the patterns.
const (
	None Kind = iota
	Unknown
	Bool
	Int2
	Int4
	Int8
	Real
	Double
	Decimal
	Numeric
	Text
	Bytea
	Date
	Time
	TimeTZ
	Timestamp
	TimestampTZ
	Interval
	UUID
	JSON
	JSONB
	Enum
	Inet
	CIDR
	List
	Struct

	// Number takes numbers, promoted together: the widest integer, decimals
	// with their own precision, or floats.
	Number
	// Same takes values of any one type, promoted to a common type.
	Same
	// Compared is Same but decimals keep their own precision and scale.
	Compared
	// Any takes a value of any type as it is.
	Any
	// Printable takes any value that casts to text, as text.
	Printable
)

var kindNames = [...]string{
	Unknown: "unknown", Bool: "boolean", Int2: "smallint", Int4: "integer", Int8: "bigint",
	Real: "real", Double: "double precision", Decimal: "decimal", Numeric: "numeric", Text: "text", Bytea: "bytea",
	Date: "date", Time: "time", TimeTZ: "timetz", Timestamp: "timestamp", TimestampTZ: "timestamptz",
	Interval: "interval", UUID: "uuid", JSON: "json", JSONB: "jsonb", Enum: "enum", Inet: "inet", CIDR: "cidr", List: "array", Struct: "struct",
	Number: "number", Same: "any", Compared: "any", Any: "any", Printable: "any",
}

func (k Kind) String() string { return kindNames[k] }

// KindOf classifies a type, public or physical.
func KindOf(dt arrow.DataType) Kind {
	switch dt.ID() {
	case arrow.NULL:
		return Unknown
	case arrow.BOOL:
		return Bool
	case arrow.INT16:
		return Int2
	case arrow.INT32:
		return Int4
	case arrow.INT64:
		return Int8
	case arrow.FLOAT32:
		return Real
	case arrow.FLOAT64:
		return Double
	case arrow.DECIMAL64, arrow.DECIMAL128:
		return Decimal
	case arrow.STRING:
		return Text
	case arrow.BINARY:
		return Bytea
	case arrow.DATE32:
		return Date
	case arrow.TIME64:
		return Time
	case arrow.TIMESTAMP:
		if dt.(*arrow.TimestampType).TimeZone != "" {
			return TimestampTZ
		}
		return Timestamp
	case arrow.INTERVAL_MONTH_DAY_NANO:
		return Interval
	case arrow.FIXED_SIZE_BINARY:
		return UUID
	case arrow.EXTENSION:
		if coltype.IsNumeric(dt) {
			return Numeric
		}
		if coltype.IsEnum(dt) {
			return Enum
		}
		switch dt {
		case catalog.JSONB:
			return JSONB
		case coltype.Inet:
			return Inet
		case coltype.CIDR:
			return CIDR
		case coltype.TimeTZ:
			return TimeTZ
		}
		return JSON
	case arrow.LIST:
		return List
	case arrow.STRUCT:
		return Struct
	}
	return None
}

// IsInteger reports whether k is an integer type.
func (k Kind) IsInteger() bool { return k >= Int2 && k <= Int8 }

// IsNumber reports whether k is an integer, float, decimal or numeric type.
func (k Kind) IsNumber() bool { return k >= Int2 && k <= Numeric }
func (k Kind) unifies() bool  { return k == Number || k == Same || k == Compared }

// integerDigits is how many decimal digits an integer type may have.
func integerDigits(k Kind) int {
	switch k {
	case Int2:
		return 5
	case Int4:
		return 10
	}
	return 19
}

// decimalFor is the decimal type that holds every value of an integer or
// decimal type.
func decimalFor(dt arrow.DataType) arrow.DataType {
	if p, s, ok := kernel.DecimalParts(dt); ok {
		return catalog.Decimal(p, s)
	}
	return catalog.Decimal(integerDigits(KindOf(dt)), 0)
}

// TypeOfKind is the default type of a concrete kind.
func TypeOfKind(k Kind) arrow.DataType {
	switch k {
	case Bool:
		return catalog.Boolean
	case Int2:
		return catalog.SmallInt
	case Int4:
		return catalog.Integer
	case Int8:
		return catalog.BigInt
	case Real:
		return catalog.Real
	case Double:
		return catalog.Double
	case Bytea:
		return catalog.Bytea
	case Date:
		return catalog.Date
	case Time:
		return catalog.Time
	case TimeTZ:
		return coltype.TimeTZ
	case Timestamp:
		return catalog.Timestamp
	case TimestampTZ:
		return catalog.TimestampTZ
	case Interval:
		return catalog.Interval
	case JSON:
		return catalog.JSON
	case JSONB:
		return catalog.JSONB
	case Inet:
		return coltype.Inet
	case CIDR:
		return coltype.CIDR
	case UUID:
		return catalog.UUID
	case Decimal:
		return catalog.Decimal(catalog.MaxDecimalPrecision, 9)
	case Numeric:
		return coltype.Numeric
	}
	return catalog.Text
}

// unknownCost is the cost of giving an untyped literal a type: text is what it
// looks like, and double is what PostgreSQL prefers among numbers.
func unknownCost(k Kind) int {
	switch k {
	case Text:
		return 1
	case Double, TimestampTZ:
		return 2
	case Numeric, CIDR, TimeTZ:
		return 4
	}
	return 3
}

// accept converts one argument to the type a parameter takes, at a cost that is
// 0 for an exact match.
func (k Kind) accept(a arrow.DataType) (arrow.DataType, int, bool) {
	from := KindOf(a)
	switch {
	case k == Any:
		return a, 0, true
	case k == Printable:
		if from == Text {
			return a, 0, true
		}
		return catalog.Text, 2, from != None
	case from == Numeric && k == Numeric: // A result has no declared precision.
		return coltype.Numeric, 0, true
	case from == k:
		return catalog.PublicType(a), 0, true
	case from == Unknown:
		return TypeOfKind(k), unknownCost(k), true
	}
	cost, ok := ImplicitCost(from, k)
	if !ok {
		return nil, 0, false
	}
	if k == Decimal {
		return decimalFor(a), cost, true
	}
	if ts, ok := a.(*arrow.TimestampType); ok && (k == Timestamp || k == TimestampTZ) {
		digits, _ := timestampDigits(ts)
		t, err := catalog.TimestampOf(digits, k == TimestampTZ)
		return t, cost, err == nil
	}
	return TypeOfKind(k), cost, true
}

func timestampDigits(t *arrow.TimestampType) (int, bool) {
	switch t.Unit {
	case arrow.Second:
		return 0, true
	case arrow.Millisecond:
		return 3, true
	case arrow.Microsecond:
		return 6, true
	}
	return 9, true
}

// ImplicitCost is the cost of an implicit cast between two kinds.
func ImplicitCost(from, to Kind) (int, bool) {
	switch {
	case from.IsInteger() && to.IsInteger():
		return int(to) - int(from), to > from
	case from.IsInteger() && to == Double:
		return 4, true
	case from.IsInteger() && to == Decimal:
		return 5, true
	case from.IsInteger() && to == Real:
		return 6, true
	case (from.IsInteger() || from == Decimal) && to == Numeric: // The binder asks for it, where the rules do.
		return 7, true
	case (from == Decimal || from == Numeric) && to == Double:
		return 4, true
	case (from == Decimal || from == Numeric) && to == Real:
		return 6, true
	case from == Real && to == Double, from == CIDR && to == Inet:
		return 1, true
	case from == Date && to == Timestamp, from == Timestamp && to == TimestampTZ, from == Time && to == TimeTZ:
		return 2, true
	case from == Date && to == TimestampTZ:
		return 3, true
	case from == Time && to == Interval:
		return 3, true
	}
	return 0, false
}

// unify finds the types that arguments of one unifying pattern take together.
func (k Kind) unify(args []arrow.DataType) ([]arrow.DataType, bool) {
	if k == Number {
		for _, a := range args {
			if f := KindOf(a); !f.IsNumber() && f != Unknown {
				return nil, false
			}
		}
		if onlyUnknown(args) {
			return nil, false
		}
	}
	common, err := CommonType(args...)
	if err != nil {
		return nil, false
	}
	keep := k != Same && KindOf(common) == Decimal
	if k == Number && KindOf(common) == Numeric {
		common, keep = coltype.Numeric, true
	}
	types := make([]arrow.DataType, len(args))
	for i, a := range args {
		types[i] = common
		if f := KindOf(a); keep && f != Unknown && f != Numeric {
			types[i] = decimalFor(a)
		}
	}
	return types, true
}

// CommonType is the type that values of all the given types convert to
// implicitly, as for the branches of CASE, VALUES rows or IN lists: untyped
// values take the others' type and are text among themselves. It fails with
// SQLSTATE 42804.
func CommonType(types ...arrow.DataType) (arrow.DataType, error) {
	common := catalog.Null
	for _, t := range types {
		c, ok := commonPair(catalog.PublicType(common), catalog.PublicType(t))
		if !ok {
			return nil, sqlstate.New(sqlstate.DatatypeMismatch, "types %s and %s cannot be matched", catalog.TypeName(common), catalog.TypeName(t))
		}
		common = c
	}
	if common.ID() == arrow.NULL {
		return catalog.Text, nil
	}
	return common, nil
}

func commonPair(a, b arrow.DataType) (arrow.DataType, bool) {
	ka, kb := KindOf(a), KindOf(b)
	switch {
	case ka == Unknown:
		return b, true
	case kb == Unknown:
		return a, true
	case ka.IsNumber() && kb.IsNumber():
		return commonNumber(a, b, ka, kb), true
	case IsDatetime(ka) && IsDatetime(kb) && (ka != kb || ka != Date):
		return commonDatetime(a, b), true
	case arrow.TypeEqual(a, b):
		return a, true
	case coltype.IsNetwork(a) && coltype.IsNetwork(b):
		return coltype.Inet, true
	case coltype.IsTimeOfDay(a) && coltype.IsTimeOfDay(b):
		return coltype.TimeTZ, true
	}
	return coltype.CommonParts(a, b, commonPair)
}

// IsDatetime reports whether k is a date or a timestamp.
func IsDatetime(k Kind) bool { return k == Date || k == Timestamp || k == TimestampTZ }

func commonNumber(a, b arrow.DataType, ka, kb Kind) arrow.DataType {
	switch {
	case ka == Double || kb == Double:
		return catalog.Double
	case ka == Real && kb == Real:
		return catalog.Real
	case ka == Real || kb == Real:
		return catalog.Double
	case ka == Numeric && arrow.TypeEqual(a, b):
		return a
	case ka == Numeric || kb == Numeric:
		return coltype.Numeric
	case ka == Decimal || kb == Decimal:
		p1, s1, _ := kernel.DecimalParts(decimalFor(a))
		p2, s2, _ := kernel.DecimalParts(decimalFor(b))
		s := max(s1, s2)
		return catalog.Decimal(min(max(p1-s1, p2-s2)+s, catalog.MaxDecimalPrecision), s)
	}
	return TypeOfKind(max(ka, kb))
}

// commonDatetime has the finer unit and a zone when either has one.
func commonDatetime(a, b arrow.DataType) arrow.DataType {
	digits, zone := 0, false
	for _, t := range []arrow.DataType{a, b} {
		if ts, ok := t.(*arrow.TimestampType); ok {
			d, _ := timestampDigits(ts)
			digits, zone = max(digits, d), zone || ts.TimeZone != ""
		}
	}
	t, err := catalog.TimestampOf(digits, zone)
	if err != nil {
		return catalog.Timestamp
	}
	return t
}

// ResultRule computes the result type of an overload from the types of its
// arguments after casts.
type ResultRule struct {
	Name string // for documentation
	Of   func(args []arrow.DataType) (arrow.DataType, error)
}

// Returns is the rule of a fixed result type.
func Returns(dt arrow.DataType) ResultRule {
	return ResultRule{catalog.TypeName(dt), func([]arrow.DataType) (arrow.DataType, error) { return dt, nil }}
}

// ReturnsArg is the rule of a result that has the type of one argument.
func ReturnsArg(i int) ResultRule {
	return ResultRule{"same type", func(args []arrow.DataType) (arrow.DataType, error) { return args[i], nil }}
}
