// Package connect knows the types of Kafka Connect and Debezium, and rewrites their encoded values as SQL text.
package connect

import (
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/jsondoc"
	"skein/internal/files/avroread"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// encoding is how a JSON value stands for a SQL value.
type encoding uint8

const (
	plain           encoding = iota
	days                     // since 1970
	timestamp                // units since 1970, or like iso
	clock                    // units since midnight
	duration                 // units
	iso                      // a string with a time, whose year may have a sign
	binary                   // base64
	decimal                  // base64 of a big-endian integer
	unsureDecimal            // either that, or text
	variableDecimal          // an object with a scale and such an integer
	document                 // a string with JSON
	branch                   // an object with the name of a union's branch, and its value
	nested                   // an array or an object, some of whose members are encoded
)

// Type is the immutable type of a value. A nil Type stands for a value without a schema.
type Type struct {
	SQL     arrow.DataType // of a column that holds the values
	Aliases []string       // the former names of a field
	Wrapped bool           // a union whose values can be wrapped in objects that name their branches

	// These describe the default of a field.
	initial           []byte // as JSON, or nil
	label, sourceType string
	captured          bool // the schema is from Kafka Connect

	encoding  encoding
	perSecond int64 // 0 if the unit is unknown
	scale     int   // of a decimal, or unknownScale
	fields    map[string]*Type
	renamed   map[string]string // the names that some fields get
	element   *Type
}

// Field returns the type of a struct's field, or nil.
func (t *Type) Field(name []byte) *Type {
	if t == nil {
		return nil
	}
	return t.fields[string(name)]
}

// Element returns the type of an array's elements, or nil.
func (t *Type) Element() *Type {
	if t == nil {
		return nil
	}
	return t.element
}

// Encoded reports whether values need a Rewriter.
func (t *Type) Encoded() bool { return t != nil && t.encoding != plain }

// Decodes reports whether the type knows what a scalar encodes.
func (t *Type) Decodes(v jsondoc.Value) bool {
	switch kind := v.Kind(); {
	case !kind.Scalar() || !t.encodes(kind):
		return false
	case t.isISO(kind):
		return hasSignedYear(v.Raw())
	}
	return t.perSecond != 0 || t.encoding != timestamp && t.encoding != clock
}

var (
	localMicros = &arrow.TimestampType{Unit: arrow.Microsecond}
	localNanos  = &arrow.TimestampType{Unit: arrow.Nanosecond}
	zonedMicros = &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: "UTC"}
	anyNumber   = coltype.NumericOf(0, 0)
)

const decimalName = "org.apache.kafka.connect.data.Decimal"

var namedTypes = map[string]*Type{
	"org.apache.kafka.connect.data.Date":      {SQL: catalog.Date, encoding: days},
	"org.apache.kafka.connect.data.Time":      {SQL: catalog.Time, encoding: clock, perSecond: 1e3},
	"org.apache.kafka.connect.data.Timestamp": {SQL: localMicros, encoding: timestamp, perSecond: 1e3},

	"io.debezium.time.Date":           {SQL: catalog.Date, encoding: days},
	"io.debezium.time.Time":           {SQL: catalog.Time, encoding: clock, perSecond: 1e3},
	"io.debezium.time.MicroTime":      {SQL: catalog.Time, encoding: clock, perSecond: 1e6},
	"io.debezium.time.NanoTime":       {SQL: catalog.Time, encoding: clock, perSecond: 1e9},
	"io.debezium.time.Timestamp":      {SQL: localMicros, encoding: timestamp, perSecond: 1e3},
	"io.debezium.time.MicroTimestamp": {SQL: localMicros, encoding: timestamp, perSecond: 1e6},
	"io.debezium.time.NanoTimestamp":  {SQL: localNanos, encoding: timestamp, perSecond: 1e9},
	"io.debezium.time.MicroDuration":  {SQL: catalog.Interval, encoding: duration, perSecond: 1e6},
	"io.debezium.time.NanoDuration":   {SQL: catalog.Interval, encoding: duration, perSecond: 1e9},
	"io.debezium.time.ZonedTimestamp": {SQL: zonedMicros, encoding: iso},
	"io.debezium.time.IsoDate":        {SQL: catalog.Date},
	"io.debezium.time.IsoTime":        {SQL: catalog.Time},
	"io.debezium.time.IsoTimestamp":   {SQL: localMicros},
	"io.debezium.time.Interval":       {SQL: catalog.Interval},

	"io.debezium.data.Uuid":                 {SQL: catalog.UUID},
	"io.debezium.data.Json":                 {SQL: catalog.JSONB, encoding: document},
	"io.debezium.data.VariableScaleDecimal": {SQL: anyNumber, encoding: variableDecimal},
}

var primitiveTypes = map[string]*Type{
	"boolean": {SQL: catalog.Boolean}, "string": {SQL: catalog.Text}, "bytes": {SQL: catalog.Bytea, encoding: binary},
	"int8": {SQL: catalog.SmallInt}, "int16": {SQL: catalog.SmallInt}, "int32": {SQL: catalog.Integer}, "int64": {SQL: catalog.BigInt},
	"float": {SQL: catalog.Real}, "double": {SQL: catalog.Double},
}

func arrayOf(element *Type) *Type {
	t := &Type{SQL: catalog.JSONB, element: element}
	if !coltype.IsJSON(element.SQL) && !coltype.IsNested(element.SQL) {
		t.SQL = arrow.ListOf(element.SQL)
	}
	if element.Encoded() {
		t.encoding = nested
	}
	return t
}

func structOf(fields map[string]*Type) *Type {
	t := &Type{SQL: catalog.JSONB, fields: fields}
	for _, f := range fields {
		if f.Encoded() {
			t.encoding = nested
		}
	}
	return t
}

// FromAvro returns the type of the JSON that avroread writes.
func FromAvro(d *avroread.Description) *Type {
	switch {
	case namedTypes[d.Label] != nil:
		return namedTypes[d.Label]
	case d.Element != nil:
		return arrayOf(FromAvro(d.Element))
	case d.Fields == nil:
		return &Type{SQL: d.Type, Wrapped: d.Wrapped}
	}
	fields := make(map[string]*Type, len(d.Fields))
	for name, f := range d.Fields {
		fields[name] = avroField(d, f)
	}
	return structOf(fields)
}

// jsonSchema is a schema as Kafka Connect's JsonConverter writes it.
type jsonSchema struct {
	Type, Name, Field string
	Parameters        map[string]string
	Fields            []jsonSchema
	Items             *jsonSchema
	Default           json.RawMessage
}

// ParseSchema returns the type that the member "schema" of a JSON message describes.
func ParseSchema(text []byte) (*Type, error) {
	var s jsonSchema
	if err := json.Unmarshal(text, &s); err != nil {
		return nil, fmt.Errorf("the message's Kafka Connect schema is invalid: %w", err)
	}
	return s.resolve(), nil
}

func (s *jsonSchema) resolve() *Type {
	switch {
	case namedTypes[s.Name] != nil:
		return namedTypes[s.Name]
	case s.Name == decimalName:
		return s.decimal()
	case primitiveTypes[s.Type] != nil:
		return primitiveTypes[s.Type]
	case s.Items != nil:
		return arrayOf(s.Items.resolve())
	}
	fields := make(map[string]*Type, len(s.Fields))
	for _, f := range s.Fields {
		fields[f.Field] = jsonField(&f)
	}
	return structOf(fields)
}

func (s *jsonSchema) decimal() *Type {
	scale, err := strconv.Atoi(s.Parameters["scale"])
	t := &Type{SQL: anyNumber, encoding: decimal, scale: scale}
	if err != nil {
		t.scale = unknownScale
		return t
	}
	precision, err := strconv.Atoi(s.Parameters["connect.decimal.precision"])
	if err != nil {
		precision = catalog.MaxDecimalPrecision
	}
	switch {
	case scale < 0, precision < max(scale, 1):
	case precision <= catalog.MaxDecimalPrecision:
		t.SQL = catalog.Decimal(precision, scale)
	case precision <= numeric.MaxPrecision:
		t.SQL = coltype.NumericOf(precision, scale)
	}
	return t
}
