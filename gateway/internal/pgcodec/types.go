package pgcodec

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/notice"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/bind"
)

// The format codes of the protocol.
const (
	textFormat   = 0
	binaryFormat = 1
)

const (
	charOID        = 18
	nameOID        = 19
	int2vectorOID  = 22
	textOID        = 25
	oidOID         = 26
	oidvectorOID   = 30
	jsonOID        = 114
	nodeTreeOID    = 194
	cidrOID        = 650
	inetOID        = 869
	unknownOID     = 705
	bpcharOID      = 1042
	varcharOID     = 1043
	timestampOID   = 1114
	timestampTZOID = 1184
	timeTZOID      = 1266
	numericOID     = 1700
	recordOID      = 2249
	voidOID        = 2278
	jsonbOID       = 3802
)

// ownTypes are the types of columns. The numeric is the one without a precision.
var ownTypes = map[uint32]arrow.DataType{
	16: catalog.Boolean, 17: catalog.Bytea, 20: catalog.BigInt, 21: catalog.SmallInt, 23: catalog.Integer, textOID: catalog.Text,
	jsonOID: catalog.JSON, 700: catalog.Real, 701: catalog.Double, 1082: catalog.Date, 1083: catalog.Time,
	timestampOID: catalog.Timestamp, timestampTZOID: catalog.TimestampTZ, 1186: catalog.Interval,
	numericOID: catalog.Decimal(catalog.MaxDecimalPrecision, scalar.UnboundedScale), 2950: catalog.UUID, jsonbOID: catalog.JSONB,
	inetOID: coltype.Inet, cidrOID: coltype.CIDR, timeTZOID: coltype.TimeTZ,
}

// plainOIDs is the inverse of ownTypes, for the types that their Arrow type id determines.
var plainOIDs = func() (oids [256]uint32) {
	for oid, dt := range ownTypes {
		if id := dt.ID(); id != arrow.TIMESTAMP && id != arrow.EXTENSION {
			oids[id] = oid
		}
	}
	oids[arrow.DECIMAL64], oids[arrow.STRUCT] = numericOID, recordOID
	return oids
}()

// Type is a type as RowDescription gives it.
type Type struct {
	OID      uint32
	Size     int16 // in bytes, or -1 if values differ in size
	Modifier int32 // -1 for none
}

// TypeOf returns the type of a result column or a parameter.
func TypeOf(f arrow.Field) Type {
	t := Type{OID: oidOf(f.Type), Size: -1, Modifier: modifierOf(f.Type)}
	if oid, ok := numberIn(f.Metadata, pgtypes.TypeKey); ok {
		t.OID = oid
	}
	if modifier, ok := numberIn(f.Metadata, pgtypes.ModifierKey); ok {
		t.Modifier = int32(modifier)
	}
	if known, isArray, found := pgtypes.Find(t.OID); found && !isArray {
		t.Size = known.Length
	}
	return t
}

func numberIn(metadata arrow.Metadata, key string) (uint32, bool) {
	text, ok := metadata.GetValue(key)
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return uint32(n), err == nil
}

func oidOf(dt arrow.DataType) uint32 {
	if oid := pgtypes.OIDOf(dt); oid != 0 {
		return oid
	}
	switch t := dt.(type) {
	case *arrow.ListType:
		element, _, _ := pgtypes.Find(oidOf(t.Elem()))
		return element.ArrayOID
	case *arrow.TimestampType:
		if t.TimeZone != "" {
			return timestampTZOID
		}
		return timestampOID
	case *coltype.NumericType:
		return numericOID
	case *coltype.JSONType:
		if t == catalog.JSONB {
			return jsonbOID
		}
		return jsonOID
	}
	return cmp.Or(plainOIDs[dt.ID()], textOID)
}

// elementOID returns the type of the elements of an array that is held as dt.
func elementOID(oid uint32, dt arrow.DataType) uint32 {
	switch known, isArray, _ := pgtypes.Find(oid); {
	case isArray:
		return known.OID
	case oid == oidvectorOID:
		return oidOID
	case oid >= pgtypes.Derived:
		return oid - pgtypes.Derived
	}
	leaf, _ := coltype.Leaf(dt)
	return oidOf(leaf)
}

func modifierOf(dt arrow.DataType) int32 {
	leaf, _ := coltype.Leaf(dt)
	switch t := catalog.PublicType(leaf).(type) {
	case *arrow.Decimal128Type:
		if !isPlainNumeric(t) {
			return t.Precision<<16 | t.Scale + 4
		}
	case *coltype.NumericType:
		modifier, _ := bind.TypeModifier(&catalog.Column{Type: t})
		return modifier
	case *arrow.TimestampType:
		if t.Unit != arrow.Microsecond {
			return 3 * int32(t.Unit)
		}
	}
	return -1
}

// isPlainNumeric reports whether a decimal may stand for NUMERIC without a precision.
func isPlainNumeric(t *arrow.Decimal128Type) bool {
	return t.Precision == catalog.MaxDecimalPrecision && t.Scale >= scalar.UnboundedScale
}

// isCharacters reports whether both formats of a type are its text.
func isCharacters(oid uint32) bool {
	return oid == textOID || oid == varcharOID || oid == bpcharOID || oid == nameOID || oid == nodeTreeOID ||
		oid == unknownOID || oid == voidOID || oid >= pgtypes.FirstObject && oid < pgtypes.Derived
}

// isUnsigned reports whether a BIGINT stands for one of the catalog's unsigned 32-bit types.
func isUnsigned(oid uint32, dt arrow.DataType) bool {
	known, _, _ := pgtypes.Find(oid)
	return known.Length == 4 && dt.ID() == arrow.INT64
}

// WithOrigins adds to a result schema the type modifiers of the underlying table columns, such as the length of a
// VARCHAR. origins may be nil.
func WithOrigins(schema *arrow.Schema, origins []planner.Origin) *arrow.Schema {
	var fields []arrow.Field
	for i, from := range origins {
		if from.Table == nil {
			continue
		}
		c, f := &from.Table.Columns[from.Column], schema.Field(i)
		modifier, declared := bind.TypeModifier(c)
		// A cast between character types keeps the origin. The result's type then differs from the column's.
		if !declared || c.MaxLength > 0 && (c.TextKind() == catalog.Char || elementOID(TypeOf(f).OID, f.Type) != varcharOID && TypeOf(f).OID != varcharOID) {
			continue
		}
		if fields == nil {
			fields = schema.Fields()
		}
		fields[i].Metadata = arrow.NewMetadata(append(slices.Clone(f.Metadata.Keys()), pgtypes.ModifierKey), append(slices.Clone(f.Metadata.Values()), strconv.Itoa(int(modifier))))
	}
	if fields == nil {
		return schema
	}
	return arrow.NewSchema(fields, nil)
}

// ArrowType returns the type of a parameter that Parse declares. It reports false if the OID does not
// determine one. The digits of a numeric and the dimensions of an array follow from each value.
func ArrowType(oid uint32) (arrow.DataType, bool) {
	known, isArray, _ := pgtypes.Find(oid)
	dt := cmp.Or(ownTypes[known.OID], pgtypes.Alias(known.Name))
	if known.OID == varcharOID || known.OID == bpcharOID {
		dt = pgtypes.Varchar
	}
	if dt != nil && isArray {
		dt = arrow.ListOf(dt)
	}
	return dt, dt != nil
}

// Style holds the settings of a session that shape the text of values.
type Style struct {
	// Zone is the time zone. Nil is UTC.
	Zone *time.Location
	// FloatDigits is the number of significant digits of a double. With 0, floats have the fewest
	// digits that read back exactly.
	FloatDigits int
	// ISOIntervals selects the IntervalStyle iso_8601, and EscapeBytea the bytea_output escape.
	ISOIntervals, EscapeBytea bool
	// OwnScales says that plain NUMERIC is coltype.Numeric, and that no decimal stands for it.
	OwnScales bool
	// Now is the time that input such as 'today' refers to. The zero value stands for the clock.
	Now time.Time
	// Dates is the order of day and month in input, or "" for that of PostgreSQL. Notices gets what it guesses, and may be nil.
	Dates   dateorder.Order
	Notices *notice.List
}

// FloatDigitsOf returns the FloatDigits of a value of extra_float_digits.
func FloatDigitsOf(extra int) int {
	if extra > 0 {
		return 0
	}
	return max(15+extra, 1)
}

// trims reports whether decimals are sent without trailing zeros, as a cast to text prints them.
func (s Style) trims(t *arrow.Decimal128Type) bool { return !s.OwnScales && isPlainNumeric(t) }

func (s Style) zone() *time.Location {
	if s.Zone == nil {
		return time.UTC
	}
	return s.Zone
}
